//go:build unix

// Package minioproc runs MinIO on a loopback address. It links no SDK. scripts/deps minio installs the program.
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

// The region and the keys of the administrator.
const (
	Region    = "eu-test-1"
	AccessKey = "test-access-key"
	SecretKey = "test-secret-key"
)

// Start starts a server that ends with the test, and returns its URL.
func Start(tb testing.TB) string {
	tb.Helper()
	binary, err := findBinary()
	if err != nil {
		tb.Fatal(err)
	}
	address := "127.0.0.1:" + testkit.FreePort(tb)
	home := tb.TempDir()
	cmd := exec.Command(binary, "server", "--quiet", "--address", address, filepath.Join(home, "data"))
	cmd.Env = []string{
		"HOME=" + home, "MINIO_ROOT_USER=" + AccessKey, "MINIO_ROOT_PASSWORD=" + SecretKey, "MINIO_SITE_REGION=" + Region,
		"MINIO_UPDATE=off",  // it would contact its vendor
		"MINIO_BROWSER=off", // the console would listen on all addresses
	}
	testproc.ServeAt(tb, cmd, "http://"+address+"/minio/health/cluster") // this check includes the buckets and the users
	return "http://" + address
}

func findBinary() (string, error) {
	cache := cmp.Or(os.Getenv("XDG_CACHE_HOME"), filepath.Join(os.Getenv("HOME"), ".cache"))
	for _, name := range []string{filepath.Join(cache, "onceberg", "minio", "bin", "minio"), "minio"} {
		if path, err := exec.LookPath(name); err == nil {
			return path, nil
		}
	}
	return "", errors.New("MinIO is not installed: run scripts/deps minio")
}
