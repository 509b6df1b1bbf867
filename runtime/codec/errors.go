package codec

import (
	"net/http"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/internal/jsonread"
	"github.com/onceberg/onceberg/runtime"
)

// shapeError is a problem with a value in a JSON text.
type shapeError struct {
	path    []string // the names of the member and its parents, the member first
	problem string   // such as "is required"
}

// within adds the name of a parent to the path.
func (e *shapeError) within(name string) *shapeError {
	e.path = append(e.path, name)
	return e
}

// pointer returns the JSON pointer of the value, such as /schema/type.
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

// invalidBody returns the error response for a problem in a request body. It returns nil for nil.
func invalidBody(e *shapeError) error {
	switch {
	case e == nil:
		return nil
	case len(e.path) == 0:
		return badRequest(nil, "Request body %s", e.problem)
	}
	return badRequest(nil, "Field %s %s", e.pointer(), e.problem)
}

func wrongType(want, got JSONType) *shapeError {
	return &shapeError{problem: "must be " + want.String() + ", not " + got.String()}
}

func outOfRange() *shapeError { return &shapeError{problem: "is out of range"} }

// badRequest returns an error of status 400 with a formatted message. cause is only logged.
func badRequest(cause error, format string, args ...any) *runtime.Error {
	err := runtime.Errorf(http.StatusBadRequest, "", format, args...)
	err.Cause = cause
	return err
}

// shorten limits the length of a value in a message.
func shorten(value string) string {
	const limit = 100
	if len(value) <= limit {
		return value
	}
	return strings.ToValidUTF8(value[:limit], "") + "..."
}
