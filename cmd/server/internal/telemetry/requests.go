package telemetry

import (
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/labstack/echo/v4"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/metric"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"
)

// OperationKey is the echo.Context key for the operation ID.
const OperationKey = "operation"

// RequestMetrics records metrics and spans for catalog requests.
type RequestMetrics struct {
	inFlight metric.Int64UpDownCounter
	duration metric.Float64Histogram
	tracer   trace.Tracer
}

// NewRequestMetrics registers the request metrics.
func NewRequestMetrics(t *Telemetry) (*RequestMetrics, error) {
	meter := t.Meter()
	inFlight, err1 := meter.Int64UpDownCounter("onceberg.http.requests.in_flight",
		metric.WithDescription("Catalog requests in flight."))
	duration, err2 := meter.Float64Histogram("onceberg.http.request.duration", metric.WithUnit("s"),
		metric.WithDescription("Duration of catalog requests, with and without a key."),
		metric.WithExplicitBucketBoundaries(.0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30, 60))
	if err := errors.Join(err1, err2); err != nil {
		return nil, fmt.Errorf("metrics: %w", err)
	}
	return &RequestMetrics{inFlight, duration, t.traces.Tracer(scope)}, nil
}

// Measure returns middleware that records metrics and a span for each request to an operation.
func (m *RequestMetrics) Measure(operation string) echo.MiddlewareFunc {
	label := attribute.String("operation", operation)
	return func(next echo.HandlerFunc) echo.HandlerFunc {
		return func(c echo.Context) error {
			c.Set(OperationKey, operation)
			r := c.Request()
			parent := propagation.TraceContext{}.Extract(r.Context(), propagation.HeaderCarrier(r.Header))
			ctx, span := m.tracer.Start(parent, operation, trace.WithSpanKind(trace.SpanKindServer),
				trace.WithAttributes(attribute.String("http.request.method", r.Method), attribute.String("http.route", c.Path())))
			c.SetRequest(r.WithContext(ctx))
			start, status := time.Now(), 0
			m.inFlight.Add(ctx, 1, metric.WithAttributes(label))
			defer func() {
				m.inFlight.Add(ctx, -1, metric.WithAttributes(label))
				m.duration.Record(ctx, time.Since(start).Seconds(), metric.WithAttributes(label, attribute.String("outcome", outcomeLabel(status))))
				if status != 0 {
					span.SetAttributes(attribute.Int("http.response.status_code", status))
				}
				if status == 0 || status >= http.StatusInternalServerError {
					span.SetStatus(codes.Error, "")
				}
				span.End()
			}()
			if err := next(c); err != nil {
				c.Error(err)
			}
			status = c.Response().Status
			return nil
		}
	}
}

// outcomeLabel returns the "outcome" metric label for a response status. Status 0 means that the
// handler closed the connection without responding.
func outcomeLabel(status int) string {
	switch {
	case status == 0:
		return "cut"
	case status < http.StatusBadRequest:
		return "success"
	case status < http.StatusInternalServerError:
		return "client_error"
	}
	return "server_error"
}
