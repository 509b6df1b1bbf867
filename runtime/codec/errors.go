package codec

import (
	"net/http"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/internal/wire/jsonread"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/internal/entry"
)

// shapeError describes an invalid JSON value.
type shapeError struct {
	path    []string // property names, innermost first
	problem string   // such as "is required"
	// isTooLarge means that the value may be valid, but exceeds a limit of the checker.
	isTooLarge bool
}

// within adds a parent's name to the path.
func (e *shapeError) within(name string) *shapeError {
	e.path = append(e.path, name)
	return e
}

// pointer returns the value's JSON pointer, such as /schema/type.
func (e *shapeError) pointer() string {
	var pointer strings.Builder
	for _, name := range slices.Backward(e.path) {
		pointer.WriteString("/" + jsonread.EscapePointerToken(shorten(name)))
	}
	return pointer.String()
}

func (e *shapeError) Error() string {
	if len(e.path) == 0 {
		return "the value " + e.problem
	}
	return "field " + e.pointer() + " " + e.problem
}

// invalidBody returns the error response for an invalid request body, or nil if e is nil.
func invalidBody(e *shapeError) error {
	switch {
	case e == nil:
		return nil
	case len(e.path) == 0:
		return e.response("Request body %s", e.problem)
	}
	return e.response("Field %s %s", e.pointer(), e.problem)
}

// response returns an error response with e's status and a formatted message.
func (e *shapeError) response(format string, args ...any) *runtime.Error {
	if e.isTooLarge {
		err := runtime.Errorf(http.StatusRequestEntityTooLarge, "", format, args...)
		err.Cause = entry.ErrUnchecked
		return err
	}
	return badRequest(nil, format, args...)
}

func wrongType(want, got JSONType) *shapeError {
	return &shapeError{problem: "must be " + want.String() + ", not " + got.String()}
}

func outOfRange() *shapeError { return &shapeError{problem: "is out of range"} }

// badRequest returns a 400 error with a formatted message. cause is only logged.
func badRequest(cause error, format string, args ...any) *runtime.Error {
	err := runtime.Errorf(http.StatusBadRequest, "", format, args...)
	err.Cause = cause
	return err
}

// shorten truncates a value for use in a message.
func shorten(value string) string {
	const limit = 100
	if len(value) <= limit {
		return value
	}
	return strings.ToValidUTF8(value[:limit], "") + "..."
}
