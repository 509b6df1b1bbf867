package fault_test

import (
	"errors"
	"fmt"
	"io/fs"
	"testing"

	"github.com/onceberg/onceberg/internal/metadata/fault"
)

func TestKinds(t *testing.T) {
	t.Parallel()
	for kind := fault.Invalid; kind <= fault.Forbidden; kind++ {
		if kind.Status() < 400 || kind.Type() == "" {
			t.Errorf("kind %d has the status %d and the type %q", kind, kind.Status(), kind.Type())
		}
	}
	if fault.CommitFailed.Status() != 409 || fault.CommitFailed.Type() != "CommitFailedException" {
		t.Error("clients retry a commit only after 409 CommitFailedException")
	}
}

func TestWrappedErrors(t *testing.T) {
	t.Parallel()
	err := fmt.Errorf("commit: %w", fault.New(fault.NotFound, "no file %s: %w", "f", fs.ErrNotExist))
	if !fault.Is(err, fault.NotFound) || fault.Is(err, fault.Invalid) || !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("kind or cause of %v not found", err)
	}
	hidden := fault.Wrap(fs.ErrNotExist, fault.Unavailable, "no file %s", "f")
	if !fault.Is(hidden, fault.Unavailable) || !errors.Is(hidden, fs.ErrNotExist) || hidden.Error() != "no file f" {
		t.Errorf(`Wrap() = %v, want an Unavailable fault with message "no file f" that wraps fs.ErrNotExist`, hidden)
	}
	if fault.Is(fs.ErrNotExist, fault.NotFound) {
		t.Error("an error without a kind has one")
	}
}
