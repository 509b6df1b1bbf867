//go:build unix

// Package minioproc runs MinIO on loopback without linking an SDK. Install the binary with
// "scripts/deps minio".
package minioproc

import (
	"cmp"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

// The region and the root credentials.
const (
	Region    = "eu-test-1"
	AccessKey = "test-access-key"
	SecretKey = "test-secret-key"
)

// Start runs a server until the test ends, and returns its URL.
func Start(tb testing.TB) string {
	tb.Helper()
	binary, err := findBinary()
	if err != nil {
		testkit.Missing(tb, err)
	}
	address := "127.0.0.1:" + testkit.FreePort(tb)
	home := tb.TempDir()
	cmd := exec.Command(binary, "server", "--quiet", "--address", address, filepath.Join(home, "data"))
	cmd.Env = []string{
		"HOME=" + home, "MINIO_ROOT_USER=" + AccessKey, "MINIO_ROOT_PASSWORD=" + SecretKey, "MINIO_SITE_REGION=" + Region,
		"MINIO_UPDATE=off",  // don't phone home
		"MINIO_BROWSER=off", // the console would listen on all addresses
	}
	// The cluster health check also waits for buckets and users to load.
	testproc.ServeAt(tb, cmd, "http://"+address+"/minio/health/cluster")
	return "http://" + address
}

func findBinary() (string, error) {
	cache := cmp.Or(os.Getenv("XDG_CACHE_HOME"), filepath.Join(os.Getenv("HOME"), ".cache"))
	for _, name := range []string{filepath.Join(cache, "onceberg", "minio", "bin", "minio"), "minio"} {
		if path, err := exec.LookPath(name); err == nil {
			return path, nil
		}
	}
	return "", errors.New("MinIO is not installed; run `scripts/deps minio`")
}
