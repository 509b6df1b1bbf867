package node

import (
	"context"
	"log/slog"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/labstack/echo/v4"
)

// health serves the liveness and readiness probes.
type health struct {
	log      *slog.Logger
	checks   []readinessCheck
	timeout  time.Duration // for all of a probe's checks together
	stopping atomic.Bool
	// probed is set by the first /readyz request.
	probed atomic.Bool
	// running counts in-flight requests that started before shutdown began.
	running atomic.Int64
}

// readinessCheck tests one of the server's dependencies. If run fails, clients see only reason, and
// the error goes to the log.
type readinessCheck struct {
	reason string
	run    func(context.Context) error
}

// healthStatus is the response to a probe.
type healthStatus struct {
	Status string `json:"status"`
	Reason string `json:"reason,omitempty"`
}

func (h *health) addRoutes(e *echo.Echo) {
	e.GET("/healthz", func(c echo.Context) error { return c.JSON(http.StatusOK, healthStatus{Status: "ok"}) })
	e.GET("/readyz", h.serveReadiness)
}

func (h *health) serveReadiness(c echo.Context) error {
	if h.stopping.Load() {
		return c.JSON(http.StatusServiceUnavailable, healthStatus{"not ready", "the server is stopping"})
	}
	h.probed.Store(true)
	ctx, cancel := context.WithTimeout(c.Request().Context(), h.timeout)
	defer cancel()
	for _, check := range h.checks {
		if err := check.run(ctx); err != nil {
			h.log.WarnContext(ctx, "not ready", slog.Any("cause", err))
			return c.JSON(http.StatusServiceUnavailable, healthStatus{"not ready", check.reason})
		}
	}
	return c.JSON(http.StatusOK, healthStatus{Status: "ready"})
}

// trackRequests is middleware that counts in-flight requests. During shutdown it closes each
// connection after the response, so that the client's next request goes to another node.
func (h *health) trackRequests(next echo.HandlerFunc) echo.HandlerFunc {
	return func(c echo.Context) error {
		if h.stopping.Load() {
			c.Response().Header().Set(echo.HeaderConnection, "close")
		} else {
			h.running.Add(1)
			defer h.running.Add(-1)
		}
		return next(c)
	}
}
