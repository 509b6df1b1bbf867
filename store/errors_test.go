package store_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/store"
)

// TestErrorsDiffer checks that no error of the package matches another one.
func TestErrorsDiffer(t *testing.T) {
	t.Parallel()
	all := []error{
		store.ErrNotFound, store.ErrLeaseLost, store.ErrFull,
		store.ErrCorrupt, store.ErrUnknownOutcome, store.ErrClosed, store.ErrBusy, store.ErrRefused,
	}
	for i, a := range all {
		if !strings.HasPrefix(a.Error(), "store: ") {
			t.Errorf(`error %q lacks the "store: " prefix`, a)
		}
		for j, b := range all {
			if wrapped := fmt.Errorf("sqlstore: load: %w", a); errors.Is(wrapped, b) != (i == j) {
				t.Errorf("errors.Is(%q, %q) = %t, want %t", a, b, i != j, i == j)
			}
		}
	}
}
