// Package logging builds the catalog server's logger.
package logging

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"strings"

	"github.com/onceberg/onceberg/cmd/server/internal/settings"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/internal/wire/logkey"
)

// New returns a logger with the configured level and format.
func New(s *settings.Settings, w io.Writer) *slog.Logger {
	var level slog.Level
	_ = level.UnmarshalText([]byte(s.Log.Level)) // already validated by package settings
	return newLogger(s, w, level)
}

// NewStartup is like New, but ignores log.level. It is for the few lines that tell an operator that
// a command isn't using the configuration they intended.
func NewStartup(s *settings.Settings, w io.Writer) *slog.Logger {
	return newLogger(s, w, slog.LevelInfo)
}

func newLogger(s *settings.Settings, w io.Writer, level slog.Level) *slog.Logger {
	options := &slog.HandlerOptions{Level: level, ReplaceAttr: truncateValue}
	var handler slog.Handler = slog.NewTextHandler(w, options)
	if s.Log.Format == settings.LogJSON {
		handler = slog.NewJSONHandler(w, options)
	}
	return slog.New(requestIDHandler{handler})
}

// maxLogValue is the maximum length of a logged value in bytes.
const maxLogValue = 1000

// truncateValue limits attribute values to maxLogValue, since clients control some of them. Stack
// traces and lists are exempt.
func truncateValue(_ []string, attr slog.Attr) slog.Attr {
	if attr.Value.Kind() == slog.KindAny {
		if _, isList := attr.Value.Any().([]string); isList {
			return attr // an audit line must name every table in a transaction
		}
	}
	text := attr.Value.String()
	if len(text) > maxLogValue && attr.Key != "stack" {
		attr.Value = slog.StringValue(strings.ToValidUTF8(text[:maxLogValue], "") + "...")
	}
	return attr
}

// Key returns the log attribute for a request's idempotency key, formatted as in the guard's own
// log lines. Without a key it returns an empty attribute, which handlers omit.
func Key(r *http.Request) slog.Attr {
	// Log every value, although the guard rejects a request with more than one.
	keys := strings.Join(r.Header.Values(generated.KeyHeader), ",")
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

type requestIDKey struct{}

func requestID(ctx context.Context) string {
	id, _ := ctx.Value(requestIDKey{}).(string)
	return id
}

// WithRequestID returns a context that adds id to every record logged with it.
func WithRequestID(ctx context.Context, id string) context.Context {
	return context.WithValue(ctx, requestIDKey{}, id)
}
