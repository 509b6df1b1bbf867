// Package middleware contains the catalog server's HTTP middleware. Start with [NewRouter].
package middleware

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"log/slog"
	"net/http"
	"regexp"
	"runtime/debug"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/onceberg/onceberg/cmd/server/internal/logging"
	"github.com/onceberg/onceberg/cmd/server/internal/telemetry"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/echov4"
)

// NewRouter returns an empty router that assigns request IDs, logs requests, recovers from panics,
// and writes errors in Iceberg's format.
func NewRouter(log *slog.Logger) *echo.Echo {
	e := echo.New()
	e.HTTPErrorHandler = echov4.HandleError
	e.Use(setRequestID, logRequests(log), recoverPanics(log))
	return e
}

// requestIDPattern matches acceptable client-supplied request IDs. They end up in the log, so they
// must be short.
var requestIDPattern = regexp.MustCompile(`^[A-Za-z0-9._:-]{1,64}$`)

// setRequestID is middleware that adds a request ID to the context and the response. It uses the
// X-Request-Id header if that is valid, since a proxy may have set it, and otherwise generates one.
func setRequestID(next echo.HandlerFunc) echo.HandlerFunc {
	return func(c echo.Context) error {
		r := c.Request()
		id := r.Header.Get(echo.HeaderXRequestID)
		if !requestIDPattern.MatchString(id) {
			id = rand.Text()
		}
		c.Response().Header().Set(echo.HeaderXRequestID, id)
		c.SetRequest(r.WithContext(logging.WithRequestID(r.Context(), id)))
		return next(c)
	}
}

// logRequests returns middleware that logs each request: catalog operations and errors at info
// level, probes and metrics at debug level. It logs the route rather than the path, and omits the
// query, body and all headers except the idempotency key, because they may contain secrets. It also
// writes error responses itself, so that it logs the status that the client receives.
func logRequests(log *slog.Logger) echo.MiddlewareFunc {
	return func(next echo.HandlerFunc) echo.HandlerFunc {
		return func(c echo.Context) error {
			start, finished := time.Now(), false
			defer func() { logRequest(log, c, time.Since(start), finished) }()
			if err := next(c); err != nil {
				c.Error(err)
			}
			finished = true
			return nil
		}
	}
}

// logRequest logs one request. finished is false if the handler panicked.
func logRequest(log *slog.Logger, c echo.Context, duration time.Duration, finished bool) {
	operation, isCatalog := c.Get(telemetry.OperationKey).(string)
	level := slog.LevelInfo
	if !isCatalog && c.Response().Status < http.StatusBadRequest {
		level = slog.LevelDebug
	}
	r := c.Request()
	if !log.Enabled(r.Context(), level) {
		return
	}
	attrs := []slog.Attr{
		slog.String("method", r.Method),
		slog.String("path", cmp.Or(c.Path(), r.URL.Path)), // unknown paths have no route
		slog.String("operation", operation),
		slog.Int("status", c.Response().Status),
		slog.Int64("bytes", c.Response().Size),
		slog.Float64("ms", float64(duration.Microseconds())/1000),
		slog.String("remote", r.RemoteAddr),
		slog.String("principal", runtime.Principal(r.Context())),
		slog.Bool("replayed", c.Response().Header().Get("Idempotency-Replayed") == "true"),
		logging.Key(r),
	}
	if !finished {
		attrs = append(attrs, slog.Bool("cut", true))
	}
	log.LogAttrs(r.Context(), level, "request", attrs...)
}

// recoverPanics returns middleware that turns a panic in other middleware into a 500; the guard
// already recovers panics in the catalog. It lets http.ErrAbortHandler through, because that is how
// the guard closes a connection.
func recoverPanics(log *slog.Logger) echo.MiddlewareFunc {
	return func(next echo.HandlerFunc) echo.HandlerFunc {
		return func(c echo.Context) (err error) {
			defer func() {
				value := recover()
				switch value {
				case nil:
					return
				case http.ErrAbortHandler:
					panic(value)
				}
				log.ErrorContext(c.Request().Context(), "panic",
					slog.String("value", fmt.Sprint(value)), slog.String("stack", string(debug.Stack())))
				err = runtime.Errorf(http.StatusInternalServerError, "", "Internal server error")
			}()
			return next(c)
		}
	}
}
