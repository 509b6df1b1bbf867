package files

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"syscall"

	"github.com/onceberg/onceberg/internal/metadata/fault"
)

var (
	// errInvalidName means that no object can have this name.
	errInvalidName = fmt.Errorf("%w: the object store does not accept this name", ErrInvalidLocation)
	// errNoBucket does not prove that a file is missing: the server may have a wrong endpoint.
	errNoBucket = errors.New("the bucket does not exist")
	errStalled  = errors.New("the object store does not respond")
)

// unknownError is a failure of an object store that says nothing about the file. It hides its cause from errors.Is:
// a missing file with credentials, for example, is an fs.ErrNotExist too.
type unknownError struct{ error }

func isMissing(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR)
}

func isDenied(err error) bool { return errors.Is(err, fs.ErrPermission) }

// readError adds a [fault.Kind] to an error in reading a file. The message does not contain the error of the storage.
func readError(location string, err error) error {
	var known *fault.Error
	switch {
	case errors.As(err, &known):
		return err
	case isMissing(err):
		return fault.Wrap(fs.ErrNotExist, fault.NotFound, "Failed to open input stream for file: %s", location)
	case errors.Is(err, ErrInvalidLocation), errors.Is(err, errContent), errors.Is(err, errNoBucket):
		return fault.New(fault.Invalid, "Cannot read file: %s: %w", location, err)
	}
	return storageError("read", location, err)
}

// writeError adds a [fault.Kind] to an error in writing a file. The message does not contain the error of the storage.
func writeError(location string, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, ErrInvalidLocation), errors.Is(err, errNoBucket):
		return fault.Wrap(fmt.Errorf("write %s: %w", location, err), fault.Invalid, "Cannot write file: %s: %v", location, err)
	case errors.Is(err, fs.ErrExist):
		return fmt.Errorf("write %s: %w", location, err)
	}
	return storageError("write", location, err)
}

// storageError returns the error for storage that does not work or denies access.
func storageError(verb, location string, err error) error {
	cause := fmt.Errorf("%s %s: %w", verb, location, err)
	switch {
	case errors.Is(err, context.Canceled):
		return cause
	case isDenied(err):
		return fault.Wrap(cause, fault.Denied, "Cannot %s file: %s: this server has no access", verb, location)
	}
	return fault.Wrap(cause, fault.Unavailable, "Cannot %s file: %s: the storage is unavailable", verb, location)
}
