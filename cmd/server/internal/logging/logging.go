// Package logging creates the logger of the catalog server.
package logging

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"strings"

	"github.com/onceberg/onceberg/cmd/server/settings"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/internal/logkey"
)

// New returns a logger with the level and the format in the settings.
func New(s *settings.Settings, w io.Writer) *slog.Logger {
	var level slog.Level
	_ = level.UnmarshalText([]byte(s.Log.Level)) // package settings has checked it
	options := &slog.HandlerOptions{Level: level, ReplaceAttr: truncateValue}
	var handler slog.Handler = slog.NewTextHandler(w, options)
	if s.Log.Format == settings.LogJSON {
		handler = slog.NewJSONHandler(w, options)
	}
	return slog.New(requestIDHandler{handler})
}

// maxLogValue is the largest length of a logged value in bytes.
const maxLogValue = 1000

// truncateValue shortens the value of a log attribute to maxLogValue, except for stack traces and lists. Long
// values may come from clients.
func truncateValue(_ []string, attr slog.Attr) slog.Attr {
	if attr.Value.Kind() == slog.KindAny {
		if _, isList := attr.Value.Any().([]string); isList {
			return attr // an audit line names all tables of a transaction
		}
	}
	text := attr.Value.String()
	if len(text) > maxLogValue && attr.Key != "stack" {
		attr.Value = slog.StringValue(strings.ToValidUTF8(text[:maxLogValue], "") + "...")
	}
	return attr
}

// Key returns the field with the idempotency key of a request, in the form that the guard's lines have.
// If the request has no key, the result is empty, and handlers omit it.
func Key(r *http.Request) slog.Attr {
	keys := strings.Join(r.Header.Values(generated.KeyHeader), ",") // the guard refuses several keys
	if keys == "" {
		return slog.Attr{}
	}
	return logkey.Attr(keys)
}

// requestIDHandler adds the request ID to all log records, including those of the guard and the
// store.
type requestIDHandler struct{ slog.Handler }

// Handle implements slog.Handler.
func (h requestIDHandler) Handle(ctx context.Context, record slog.Record) error {
	if id := requestID(ctx); id != "" {
		record.AddAttrs(slog.String("request_id", id))
	}
	return h.Handler.Handle(ctx, record)
}

// WithAttrs implements slog.Handler.
func (h requestIDHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return requestIDHandler{h.Handler.WithAttrs(attrs)}
}

// WithGroup implements slog.Handler.
func (h requestIDHandler) WithGroup(name string) slog.Handler {
	return requestIDHandler{h.Handler.WithGroup(name)}
}

// requestIDKey is the context key of the request ID.
type requestIDKey struct{}

// requestID returns the request ID in ctx, or an empty string.
func requestID(ctx context.Context) string {
	id, _ := ctx.Value(requestIDKey{}).(string)
	return id
}

// WithRequestID returns a context whose log records have the request ID.
func WithRequestID(ctx context.Context, id string) context.Context {
	return context.WithValue(ctx, requestIDKey{}, id)
}
