// Package fault forwards to the errors of the library's metadata engine.
//
// Deprecated: Use package [github.com/onceberg/onceberg/metadata].
package fault

import (
	"github.com/onceberg/onceberg/internal/metadata/fault"
)

// Kind is the cause of an error.
type Kind = fault.Kind

// Error is an error with a kind and a message for the client.
type Error = fault.Error

// New returns an error whose message is formatted as by [fmt.Errorf].
func New(kind Kind, format string, args ...any) error { return fault.New(kind, format, args...) }

// Wrap returns an error with a cause that the client must not see.
func Wrap(cause error, kind Kind, format string, args ...any) error {
	return fault.Wrap(cause, kind, format, args...)
}

// Is reports whether err is, or wraps, an error of the given kind.
func Is(err error, kind Kind) bool { return fault.Is(err, kind) }

// The kinds of errors.
const (
	Invalid         = fault.Invalid
	IllegalArgument = fault.IllegalArgument
	CommitFailed    = fault.CommitFailed
	NotFound        = fault.NotFound
	Unsupported     = fault.Unsupported
	Unavailable     = fault.Unavailable
	Denied          = fault.Denied
	StateUnknown    = fault.StateUnknown
	Forbidden       = fault.Forbidden
)
