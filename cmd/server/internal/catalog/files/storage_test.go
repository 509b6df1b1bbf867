package files_test

import (
	"context"
	"errors"
	"io/fs"
	"net/url"
	"strings"
	"testing"

	iceio "github.com/apache/iceberg-go/io"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/files"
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
			t.Errorf("%s: got error %v, want kind %v with the location and without the secret", scheme, err, want)
		}
		if cause := errors.Unwrap(err); cause == nil || !strings.Contains(cause.Error(), location) {
			t.Errorf("%s: the cause lacks the location: %v", scheme, cause)
		}
	}
	if _, err := store.Read(t.Context(), "unreached://bucket/t/x"); !fault.Is(err, fault.Unavailable) || strings.Contains(err.Error(), "SECRET") {
		t.Errorf("Read = %v, want Unavailable without the secret", err)
	}
	for _, scheme := range []string{"forbidden", "unowned"} {
		if _, err := store.Read(t.Context(), scheme+"://bucket/t/x"); !fault.Is(err, fault.Denied) || strings.Contains(err.Error(), "SECRET") {
			t.Errorf("Read from %s = %v, want Denied without the secret", scheme, err)
		}
	}
	if _, err := store.Read(t.Context(), "denied://bucket/t/x"); !fault.Is(err, fault.NotFound) {
		t.Errorf("Read of a missing file = %v, want NotFound", err)
	}
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	if err := store.Write(canceled, "unreached://bucket/t/x", nil); !errors.Is(err, context.Canceled) || fault.Is(err, fault.Unavailable) {
		t.Errorf("Write with a canceled context = %v, want context.Canceled and not Unavailable", err)
	}
}
