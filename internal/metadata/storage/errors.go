package storage

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	goruntime "runtime"
	"strings"
	"syscall"
	"time"

	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/runtime"
)

// Refusal explains why the catalog can never use a location or file. Its text is shown to clients.
type Refusal string

// Error returns the reason.
func (r Refusal) Error() string { return string(r) }

// ErrNotAFile is the error for a directory, pipe or device.
const ErrNotAFile = Refusal("unreadable: not a regular file")

// ErrRejected means that storage is working but will never accept this kind of request. Unlike a
// [Refusal], it is not the client's fault.
var ErrRejected = errors.New("storage rejected the server's request")

// IsMissing reports whether an error means that a file does not exist.
func IsMissing(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR)
}

// rejectionReason returns the reason if err means that storage can never accept the location, and
// nil otherwise.
func rejectionReason(err error) error {
	if _, ok := errors.AsType[Refusal](err); ok {
		return err
	}
	for _, code := range []syscall.Errno{syscall.ENAMETOOLONG, syscall.ELOOP, syscall.EILSEQ, syscall.ENOTDIR} {
		if errors.Is(err, code) {
			return code
		}
	}
	path, ok := errors.AsType[*fs.PathError](err)
	switch {
	case !ok:
		return nil
	// MkdirAll hit a file or a broken link.
	case strings.HasPrefix(path.Op, "mkdir") && errors.Is(err, fs.ErrExist):
		return syscall.ENOTDIR
	case goruntime.GOOS == "windows" && errors.Is(err, syscall.Errno(123)): // ERROR_INVALID_NAME
		return Refusal("not a valid file name on Windows")
	// os.Root does not export this error.
	case strings.HasSuffix(path.Err.Error(), "path escapes from parent"):
		return Refusal("a symbolic link points outside the locations that this catalog may use")
	}
	return nil
}

// ReadError assigns a [fault.Kind] to an error from reading a file. The message omits the
// underlying storage error.
func ReadError(location string, err error) error {
	if IsMissing(err) && !isClassified(err) {
		return fault.Wrap(fs.ErrNotExist, fault.NotFound, "Failed to open input stream for file: %s", location)
	}
	return AccessError("read", location, err)
}

// WriteError is like [ReadError] for writing a file or creating a directory. If the file already
// exists, the error has no kind.
func WriteError(location string, err error) error {
	if errors.Is(err, fs.ErrExist) && rejectionReason(err) == nil {
		return fmt.Errorf("write %s: %w", location, err)
	}
	return AccessError("write", location, err)
}

// AccessError classifies a storage error as a rejected location, denied access or an outage. It
// returns nil if err is nil.
func AccessError(verb, location string, err error) error {
	if err == nil || isClassified(err) {
		return err
	}
	cause := fmt.Errorf("%s %s: %w", verb, location, err)
	switch reason := rejectionReason(err); {
	case reason != nil:
		return fault.Wrap(cause, fault.Invalid, "Cannot %s file: %s: %v", verb, location, reason)
	case errors.Is(err, context.Canceled):
		return cause
	case errors.Is(err, ErrRejected):
		return fault.Wrap(cause, fault.Denied, "Cannot %s file: %s: %v; see the server log for the cause", verb, location, ErrRejected)
	case lacksHardLinks(err):
		return fault.Wrap(cause, fault.Denied, "Cannot %s file: %s: the file system does not support hard links", verb, location)
	case errors.Is(err, fs.ErrPermission):
		return fault.Wrap(cause, fault.Denied, "Cannot %s file: %s: the server was denied access", verb, location)
	}
	return fault.Wrap(cause, fault.Unavailable, "Cannot %s file: %s: storage is unavailable", verb, location)
}

// lacksHardLinks reports whether err comes from a file system without hard links, such as exFAT.
// Linux reports that as EPERM, and a missing permission as EACCES.
func lacksHardLinks(err error) bool {
	link, ok := errors.AsType[*os.LinkError](err)
	if !ok || link.Op != "link" {
		return false
	}
	return errors.Is(link, syscall.EPERM) || errors.Is(link, errors.ErrUnsupported)
}

// isClassified reports whether err already determines its HTTP response.
func isClassified(err error) bool {
	_, hasKind := errors.AsType[*fault.Error](err)
	_, isResponse := errors.AsType[*runtime.Error](err)
	return hasKind || isResponse
}

// StoredFileError adjusts an error from reading a file that the catalog itself chose. Such a
// failure is never the client's fault, and a 400 would make the client delete the files of a commit
// that may already have been applied.
func StoredFileError(location string, err error) error {
	if response, ok := errors.AsType[*runtime.Error](err); ok && response.Status < http.StatusInternalServerError {
		// This error came from the function that opens files.
		return fault.New(fault.Denied, "Cannot read file: %s: %s", location, response.Message)
	}
	if fault.Is(err, fault.Invalid) {
		return fault.Wrap(fmt.Errorf("read %s: %w", location, err), fault.Denied, "%v", err)
	}
	return err
}

// MissingMetadataError returns the error for a table or view whose current metadata file is
// missing.
//
// It is a 503 unless the client expects a 404. Most clients treat any 404 as "no such table", and
// may then skip or recreate the table. A 404 would also be replayed to every retry, even though the
// storage may just be unmounted.
func MissingMetadataError(location string, expectsNotFound bool) error {
	cause := fmt.Errorf("metadata file %s: %w", location, fs.ErrNotExist)
	if expectsNotFound {
		return fault.Wrap(cause, fault.NotFound, "Failed to open input stream for file: %s", location)
	}
	return fault.Wrap(cause, fault.Unavailable, "The metadata file is missing: %s", location)
}

// ClientHeader is the request header for [ExpectsNotFound].
const ClientHeader = "X-Client-Version"

// ExpectsNotFound reports whether a client expects a 404 from loadTable when the metadata file is
// missing. Since version 1.11, Iceberg's Java client distinguishes NotFoundException from a missing
// table, and Apache's compatibility kit requires that error.
func ExpectsNotFound(client string) bool {
	var major, minor int
	_, err := fmt.Sscanf(client, "Apache Iceberg %d.%d", &major, &minor)
	return err == nil && (major > 1 || major == 1 && minor >= 11)
}

// ResponseError converts an error with a [fault.Kind] into the response that clients expect. Other
// errors are returned unchanged.
func ResponseError(err error) error {
	_, isResponse := errors.AsType[*runtime.Error](err)
	if problem, ok := errors.AsType[*fault.Error](err); ok && !isResponse {
		return Response(problem)
	}
	return err
}

// Response converts problem into a response. The cause is kept only for a 5xx.
func Response(problem *fault.Error) *runtime.Error {
	response := runtime.Errorf(problem.Kind.Status(), problem.Kind.Type(), "%s", problem.Message)
	response.NotApplied = problem.Kind == fault.Unavailable || problem.Kind == fault.Denied
	if response.Status >= http.StatusInternalServerError {
		response.Cause = problem.Unwrap() // for the log
	}
	if response.Status == http.StatusServiceUnavailable {
		response.RetryAfter = time.Second
	}
	return response
}
