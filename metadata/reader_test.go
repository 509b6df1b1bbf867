package metadata_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"net/http"
	"net/http/httptest"
	"strings"
	"syscall"
	"testing"
	"testing/fstest"
	"testing/synctest"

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
				t.Errorf("storage error %v became %+v, want %d %s with NotApplied, naming the file but no secret",
					c.cause, err, c.status, c.errorType)
			}
		}
	}
}

// An operator can remove a stored table's directory from the allowed ones. After a 400, a client would delete its files.
func TestRejectedLocation(t *testing.T) {
	t.Parallel()
	reader := metadata.NewReader(func(context.Context, string) (fs.File, error) {
		return nil, runtime.Errorf(400, "", "A location must be below /w")
	})
	_, err := reader.LoadTableForCommit(t.Context(), "/other/file")
	if got, ok := errors.AsType[*runtime.Error](err); !ok || got.Status != 500 || got.Type != "InternalServerException" ||
		!strings.Contains(got.Message, "must be below /w") {
		t.Errorf("a commit: got %+v", err)
	}
	if got := status(reader.ParseTable(t.Context(), "/other/file")); got != 400 {
		t.Errorf("a registration: got %d", got)
	}
}

func TestLoadAfterDeadline(t *testing.T) {
	t.Parallel()
	reader := metadata.NewReader(func(_ context.Context, name string) (fs.File, error) { return fstest.MapFS{name: {}}.Open(name) })
	ctx, cancel := context.WithTimeout(t.Context(), 0)
	defer cancel()
	if got := status(reader.LoadTableForCommit(ctx, "file")); got != 503 {
		t.Errorf("LoadTableForCommit() returned status %d, want 503", got)
	}
}

// A short property needs much more memory than its text, in a cache and in each commit.
func TestManyShortProperties(t *testing.T) {
	t.Parallel()
	const count = 10_000
	request := []byte(`{"name": "t", ` + schema + `, "properties": {"p": ""`)
	for i := range count {
		request = fmt.Appendf(request, `,"%d":""`, i)
	}
	created := must(metadata.CreateTable(append(request, "}}"...), "/w/t"))
	table := must(readerOf(created.Content()).LoadTable(t.Context(), "file"))
	if size := min(created.Size(), table.Size()); size < 100*count {
		t.Errorf("the estimate is %d bytes", size)
	}
	for limit, wantStatuses := range map[int64][]int{
		4 << 20:       {200, 200, 503}, // has room for two such commits
		math.MaxInt64: {200, 200, 200},
	} {
		synctest.Test(t, func(t *testing.T) {
			statuses, end := make(chan int, 3), make(chan struct{})
			defer close(end)
			server := metadata.LimitRequests(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
				statuses <- status(appendSnapshot(1).Apply(r.Context(), table))
				<-end
			}), limit)
			for _, want := range wantStatuses {
				go server.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "/", nil))
				if got := <-statuses; got != want {
					t.Errorf("limit %d: got %d, want %d", limit, got, want)
				}
			}
		})
	}
}
