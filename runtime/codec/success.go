package codec

import (
	"net/http"
	"reflect"
	"slices"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
)

// Success is a success response declared in the spec. A status has one Success per media type.
type Success struct {
	// Status is the HTTP status.
	Status int
	// MediaType is empty if the response has no body.
	MediaType string
	// Body is a nil pointer to the Go type of the body.
	Body any
	// Nullable is true if the body may be null.
	Nullable bool
}

// RespondOneOf is like Respond for an operation with several success statuses. Unless the function
// called runtime.SetStatus, it uses the first status declared for the result's type.
func RespondOneOf(w http.ResponseWriter, r *http.Request, op *runtime.Operation, result any, declared []Success) error {
	ctx := r.Context()
	result, err := httpmsg.ReadResult(ctx, result, func() bool {
		return !slices.ContainsFunc(declared, func(s Success) bool { return isNotJSON(s.MediaType) })
	})
	if err != nil {
		return err
	}
	if ctx.Value(entry.HasStatusKey{}) != true {
		runtime.SetStatus(ctx, statusFor(result, declared))
	}

	status := runtime.ResponseStatus(ctx)
	hasStatus := func(s Success) bool { return s.Status == status }
	i := slices.IndexFunc(declared, hasStatus)
	var mediaTypes []string
	for _, s := range declared {
		if s.MediaType == "" {
			continue
		}
		if i < 0 || hasStatus(s) {
			mediaTypes = append(mediaTypes, s.MediaType)
		}
	}

	switch {
	case i < 0:
		return Respond(w, r, op, result, mediaTypes...)
	case mediaTypes == nil, status == http.StatusNoContent:
		return RespondEmpty(w, r)
	case declared[i].Nullable:
		result = orNull(result)
	}
	result = orEmpty(result)
	if isNil(result) {
		return noResultError(op)
	}
	return Respond(w, r, op, result, mediaTypes...)
}

// statusFor returns the first status that fits a result. A result of an undeclared type, such as a
// map, gets the first status with a body.
func statusFor(result any, declared []Success) int {
	i := slices.IndexFunc(declared, func(s Success) bool { return s.fits(result) })
	if i < 0 {
		i = slices.IndexFunc(declared, func(s Success) bool { return s.MediaType != "" })
	}
	if i < 0 {
		return 0
	}
	return declared[i].Status
}

func (s Success) fits(result any) bool {
	if s.MediaType == "" {
		return isNil(result)
	}
	if isNil(orEmpty(result)) {
		return s.Nullable
	}
	own := reflect.TypeOf(result)
	pointer := reflect.TypeOf(s.Body)
	return own == pointer || reflect.PointerTo(own) == pointer
}
