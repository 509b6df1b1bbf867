package files_test

import (
	"context"
	"errors"
	"io/fs"
	"net/url"
	"strings"
	"testing"

	iceio "github.com/apache/iceberg-go/io"

	"github.com/onceberg/onceberg/cmd/server/catalog/metadata/files"
	"github.com/onceberg/onceberg/internal/metadata/fault"
)

// failing is an object store that returns errors.
type failing struct {
	*iceio.MemFS
	open, write error
}

func (f failing) Open(string) (iceio.File, error) { return nil, f.open }
func (f failing) WriteFile(string, []byte) error  { return f.write }

// coded is an error with a code, like those of S3 clients.
type coded string

func (c coded) Error() string     { return "AKIA-SECRET: " + string(c) }
func (c coded) ErrorCode() string { return string(c) }

var failures = map[string]failing{
	"unreached":  {open: errors.New("dial AKIA-SECRET@10.0.0.1: refused")},
	"denied":     {open: fs.ErrNotExist, write: coded("AccessDenied")},
	"forbidden":  {open: coded("Forbidden")},
	"unowned":    {open: &fs.PathError{Op: "open", Path: "x", Err: fs.ErrPermission}},
	"bucketless": {open: fs.ErrNotExist, write: coded("NoSuchBucket")},
	"nameless":   {open: &fs.PathError{Op: "open", Path: "x", Err: fs.ErrInvalid}},
}

// Errors of the storage have different kinds. Their messages for the client do not contain the error of the storage.
func TestStorageErrors(t *testing.T) {
	t.Parallel()
	for scheme, f := range failures {
		iceio.Register(scheme, func(context.Context, *url.URL, map[string]string) (iceio.IO, error) { return f, nil })
		t.Cleanup(func() { iceio.Unregister(scheme) })
	}
	store := files.NewStore(nil)
	for scheme, want := range map[string]fault.Kind{
		"unreached": fault.Unavailable, "denied": fault.Denied, "forbidden": fault.Denied, "unowned": fault.Denied,
		"bucketless": fault.Invalid, "nameless": fault.Invalid,
	} {
		location := scheme + "://bucket/t/x.metadata.json"
		err := store.Write(t.Context(), location, []byte(text))
		if !fault.Is(err, want) || !strings.Contains(err.Error(), location) || strings.Contains(err.Error(), "SECRET") {
			t.Errorf("%s: %v", scheme, err)
		}
		if cause := errors.Unwrap(err); cause == nil || !strings.Contains(cause.Error(), location) {
			t.Errorf("%s: the cause lacks the location: %v", scheme, cause)
		}
	}
	if _, err := store.Read(t.Context(), "unreached://bucket/t/x"); !fault.Is(err, fault.Unavailable) || strings.Contains(err.Error(), "SECRET") {
		t.Errorf("read: %v", err)
	}
	for _, scheme := range []string{"forbidden", "unowned"} {
		if _, err := store.Read(t.Context(), scheme+"://bucket/t/x"); !fault.Is(err, fault.Denied) || strings.Contains(err.Error(), "SECRET") {
			t.Errorf("read from %s: %v", scheme, err)
		}
	}
	if _, err := store.Read(t.Context(), "denied://bucket/t/x"); !fault.Is(err, fault.NotFound) {
		t.Errorf("read a missing file: %v", err)
	}
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	if err := store.Write(canceled, "unreached://bucket/t/x", nil); !errors.Is(err, context.Canceled) || fault.Is(err, fault.Unavailable) {
		t.Errorf("with a canceled context: %v", err)
	}
}
