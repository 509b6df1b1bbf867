package metadata_test

import (
	"context"
	"errors"
	"io/fs"
	"strings"
	"syscall"
	"testing"

	"github.com/onceberg/onceberg/metadata"
	"github.com/onceberg/onceberg/runtime"
)

// The tests in cmd/server/tests/attacks cause the other failures on a real disk.
func TestStorageFailures(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		cause     error
		status    int
		errorType string
	}{
		{errors.New("dial secret@10.0.0.1: refused"), 503, "ServiceUnavailableException"},
		{&fs.PathError{Op: "write", Path: "secret", Err: syscall.ENOSPC}, 503, "ServiceUnavailableException"},
		{&fs.PathError{Op: "open", Path: "secret", Err: fs.ErrPermission}, 500, "InternalServerException"},
	} {
		reader := metadata.NewReader(func(context.Context, string) (fs.File, error) { return nil, c.cause })
		_, load := reader.LoadTable(t.Context(), "/w/file")
		_, commit := reader.LoadTableForCommit(t.Context(), "/w/file")
		_, view := reader.LoadView(t.Context(), "/w/file")
		_, register := reader.ParseTable(t.Context(), "/w/file")
		for _, err := range []error{load, commit, view, register, metadata.WriteError("/w/file", c.cause)} {
			got, ok := errors.AsType[*runtime.Error](err)
			if !ok || got.Status != c.status || got.Type != c.errorType || !got.NotApplied || (got.RetryAfter > 0) != (c.status == 503) ||
				!strings.Contains(got.Message, "/w/file") || strings.Contains(got.Message, "secret") || !errors.Is(err, c.cause) {
				t.Errorf("%v: got %+v", c.cause, err)
			}
		}
	}
}
