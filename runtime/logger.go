package runtime

import (
	"context"
	"log/slog"
)

type loggerKey struct{}

// WithLogger returns a context whose requests make WriteError log to log. Use it in the BaseContext
// of an http.Server, to get the errors of routers and middlewares in the log of Config.Logger.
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
