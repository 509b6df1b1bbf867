package runtime

import (
	"context"
	"log/slog"
)

type loggerKey struct{}

// WithLogger returns a context in which WriteError uses log. Call it in http.Server.BaseContext, so
// that the errors of routers and middlewares are in your server's log.
func WithLogger(ctx context.Context, log *slog.Logger) context.Context {
	return context.WithValue(ctx, loggerKey{}, log)
}

// loggerOf returns the logger that WithLogger has set, or slog.Default.
func loggerOf(ctx context.Context) *slog.Logger {
	if log, _ := ctx.Value(loggerKey{}).(*slog.Logger); log != nil {
		return log
	}
	return slog.Default()
}
