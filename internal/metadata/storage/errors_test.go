package storage_test

import (
	"os"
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
