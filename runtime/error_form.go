package runtime

import (
	"cmp"
	"context"
	"log/slog"
	"net/http"
	"strings"

	"github.com/onceberg/onceberg/runtime/jsoncodec"
)

// errorFormat is stored in the context of a request whose errors don't use Iceberg's format.
type errorFormat struct {
	mediaType string
	guard     *Guard
}

type errorFormatKey struct{}

// withErrorFormat returns a request for which writeError applies Config.ErrorBody and
// op.ErrorMediaType.
func (g *Guard) withErrorFormat(r *http.Request, op *Operation) *http.Request {
	if g.cfg.ErrorBody == nil && op.ErrorMediaType == "" {
		return r
	}
	return r.WithContext(context.WithValue(r.Context(), errorFormatKey{}, errorFormat{op.ErrorMediaType, g}))
}

// problem is an RFC 9457 error body.
type problem struct {
	Type   string `json:"type"`
	Title  string `json:"title"`
	Status int    `json:"status"`
	Detail string `json:"detail"`
}

// encodeError returns the media type and body of an error response. op may be nil.
func encodeError(r *http.Request, op *Operation, e *Error) (mediaType string, text []byte) {
	format, _ := r.Context().Value(errorFormatKey{}).(errorFormat)
	body := e.Body
	log := loggerOf(r.Context())
	if format.guard != nil {
		log = format.guard.cfg.Logger
		hook := format.guard.cfg.ErrorBody
		usesOAuthFormat := op != nil && op.OAuthErrors
		if body == nil && hook != nil && !usesOAuthFormat {
			complete := *e
			complete.Type = e.typeName(op)
			body = hook(op, &complete)
		}
	}
	if body == nil && strings.HasPrefix(format.mediaType, "application/problem+json") {
		body = problem{"about:blank", http.StatusText(e.Status), e.Status, e.Message}
	}
	if body != nil {
		text, err := jsoncodec.Marshal(body)
		if err == nil {
			return cmp.Or(e.MediaType, format.mediaType, "application/json"), op.filter(e.Status, text)
		}
		log.ErrorContext(r.Context(), "cannot encode the body of an error", slog.Any("cause", err))
	}
	return "application/json", errorBody(op, e)
}
