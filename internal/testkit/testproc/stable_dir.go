package testproc

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// StableDir is like tb.TempDir, but usually returns the same path on every run of the test. Go's
// build cache keys include the path, so unchanged code in the directory is compiled only once.
func StableDir(tb testing.TB) string {
	tb.Helper()
	test, _, _ := strings.Cut(tb.Name(), "/")
	for i := 0; ; i++ {
		dir := filepath.Join(os.TempDir(), fmt.Sprintf("onceberg-%s-%d", test, i))
		if err := os.Mkdir(dir, 0o700); errors.Is(err, fs.ErrExist) {
			continue
		} else if err != nil {
			tb.Fatal(err)
		}
		tb.Cleanup(func() {
			if err := os.RemoveAll(dir); err != nil {
				tb.Error(err)
			}
		})
		return dir
	}
}
