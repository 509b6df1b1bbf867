//go:build interop

package interop

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"time"
)

// prepareTimeout limits the downloads of the first run.
const prepareTimeout = 15 * time.Minute

// prepare calls install with a lock on the name of a client. Parallel tests, also those of other packages, would
// otherwise write the same files.
func prepare(name string, install func(context.Context) (string, error)) (string, error) {
	if err := os.MkdirAll(*out, 0o755); err != nil {
		return "", err
	}
	lock, err := os.Create(filepath.Join(*out, name+".lock"))
	if err != nil {
		return "", err
	}
	defer lock.Close() // releases the lock
	// The wait ends with the prepareTimeout of the test that has the lock.
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		return "", fmt.Errorf("lock %s: %w", lock.Name(), err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), prepareTimeout)
	defer cancel()
	return install(ctx)
}
