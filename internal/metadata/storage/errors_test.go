package storage_test

import (
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/storage"
)

// os.Root doesn't export the error for a path that escapes it, so we match its text.
func TestEscapeFromRootIsNotAnOutage(t *testing.T) {
	root, err := os.OpenRoot(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	_, err = root.Stat("../outside")
	if got := storage.ReadError("outside", err); !fault.Is(got, fault.Invalid) {
		t.Errorf("%v became %v", err, got)
	}
}

func TestLinkErrorsNameTheCause(t *testing.T) {
	for code, want := range map[syscall.Errno]string{
		syscall.EPERM:   "the file system does not support hard links",
		syscall.ENOTSUP: "the file system does not support hard links",
		syscall.EACCES:  "the server was denied access",
	} {
		got := storage.WriteError("file", &os.LinkError{Op: "link", Err: code})
		if !fault.Is(got, fault.Denied) || !strings.Contains(got.Error(), want) {
			t.Errorf("WriteError(%v) = %v, want %q", code, got, want)
		}
	}
}
