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

// prepareTimeout bounds the downloads on the first run.
const prepareTimeout = 15 * time.Minute

// prepare calls install while holding a file lock for the named client, so that parallel tests,
// including those in other packages, don't write the same files at once.
func prepare(name string, install func(context.Context) (string, error)) (string, error) {
	if err := os.MkdirAll(*out, 0o755); err != nil {
		return "", err
	}
	lock, err := os.Create(filepath.Join(*out, name+".lock"))
	if err != nil {
		return "", err
	}
	defer lock.Close() // releases the lock
	// The wait is bounded by the lock holder's prepareTimeout.
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		return "", fmt.Errorf("lock %s: %w", lock.Name(), err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), prepareTimeout)
	defer cancel()
	return install(ctx)
}
