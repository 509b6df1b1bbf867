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

// StableDir is like tb.TempDir, but the new folder usually has the same path in each run of the test. The path is part
// of the keys in Go's build cache, so unchanged code in this folder is compiled only once.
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
