// Package otelmetrics reports a runtime.Guard's events as OpenTelemetry metrics and traces.
//
// # Metrics
//
// In Prometheus, the metrics appear as follows:
//
//   - onceberg_idempotency_events_total{operation,outcome} counts events for keyed requests, and
//     for other requests whose response the guard overrides. The outcome is a runtime.Event.
//   - onceberg_idempotency_duration_seconds{outcome} is the time from such a request's arrival to
//     its outcome.
//   - onceberg_idempotency_in_flight and onceberg_idempotency_waiting count the requests that a
//     guard is currently serving; see [Observer.Watch].
//   - onceberg_store_call_duration_seconds{call,outcome} is the duration of store calls. The
//     outcome is ok, refused (for example because the lease was lost), cancelled or failed.
//
// No label depends on client input, so cardinality is bounded.
//
// # Traces
//
// If a request has a recording span, its outcome and each store call become child spans.
// Intermediate events, such as waiting on a concurrent duplicate, are recorded as events on the
// request's span.
package otelmetrics

import (
	"context"
	"errors"
	"fmt"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/metric"
	"go.opentelemetry.io/otel/trace"
	"go.opentelemetry.io/otel/trace/noop"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/store"
)

// Observer implements runtime.Observer. It is safe for concurrent use.
type Observer struct {
	meter         metric.Meter
	tracer        trace.Tracer
	events        metric.Int64Counter
	duration      metric.Float64Histogram
	storeDuration metric.Float64Histogram
}

var _ runtime.Observer = (*Observer)(nil)

// New returns an observer that reports to the providers. traces may be nil.
func New(metrics metric.MeterProvider, traces trace.TracerProvider) (*Observer, error) {
	if traces == nil {
		traces = noop.NewTracerProvider()
	}
	const scope = "github.com/onceberg/onceberg/runtime"
	meter := metrics.Meter(scope)
	buckets := metric.WithExplicitBucketBoundaries(
		.0001, .00025, .0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30, 60)
	events, err1 := meter.Int64Counter("onceberg.idempotency.events",
		metric.WithDescription("Events for requests with an idempotency key."))
	duration, err2 := meter.Float64Histogram("onceberg.idempotency.duration", metric.WithUnit("s"), buckets,
		metric.WithDescription("Time from the arrival of a request with an idempotency key to its outcome."))
	storeDuration, err3 := meter.Float64Histogram("onceberg.store.call.duration", metric.WithUnit("s"), buckets,
		metric.WithDescription("Duration of idempotency store calls."))
	if err := errors.Join(err1, err2, err3); err != nil {
		return nil, fmt.Errorf("creating metrics: %w", err)
	}
	return &Observer{meter, traces.Tracer(scope), events, duration, storeDuration}, nil
}

// StartCounters initializes the failure counters to 0 for every operation that accepts a key.
// Otherwise a counter first appears at 1, and Prometheus sees no increase for the first failure.
func (o *Observer) StartCounters(operations []*runtime.Operation) {
	failures := []runtime.Event{
		runtime.EventStoreError, runtime.EventNotReplayable, runtime.EventUnknown, runtime.EventLeaseLost,
		runtime.EventMismatch, runtime.EventInvalidKey,
	}
	for _, op := range operations {
		if !op.Idempotent {
			continue
		}
		for _, event := range failures {
			labels := metric.WithAttributes(attribute.String("operation", op.ID), attribute.String("outcome", string(event)))
			o.events.Add(context.Background(), 0, labels)
		}
	}
}

// Watch adds gauges for the requests that the guard is serving. Call it once.
func (o *Observer) Watch(guard *runtime.Guard) error {
	gauge := func(value func() int) metric.Int64Callback {
		return func(_ context.Context, observer metric.Int64Observer) error {
			observer.Observe(int64(value()))
			return nil
		}
	}
	_, err1 := o.meter.Int64ObservableGauge("onceberg.idempotency.in_flight", metric.WithInt64Callback(gauge(guard.InFlight)),
		metric.WithDescription("Requests with an idempotency key that are being served, including waiting requests."))
	_, err2 := o.meter.Int64ObservableGauge("onceberg.idempotency.waiting", metric.WithInt64Callback(gauge(guard.Waiting)),
		metric.WithDescription("Requests waiting for a concurrent request with the same idempotency key."))
	if err := errors.Join(err1, err2); err != nil {
		return fmt.Errorf("creating gauges: %w", err)
	}
	return nil
}

// Observe implements runtime.Observer.
func (o *Observer) Observe(ctx context.Context, op *runtime.Operation, event runtime.Event, elapsed time.Duration) {
	operation := attribute.String("operation", op.ID)
	outcome := attribute.String("outcome", string(event))
	o.events.Add(ctx, 1, metric.WithAttributes(operation, outcome))
	switch event {
	case runtime.EventWaited, runtime.EventTakenOver, runtime.EventStoreError, runtime.EventLeaseLost, runtime.EventOmitted:
		trace.SpanFromContext(ctx).AddEvent(string(event)) // the request continues
		return
	}
	o.duration.Record(ctx, elapsed.Seconds(), metric.WithAttributes(outcome))
	o.startSpan(ctx, "idempotency "+string(event), elapsed, operation, outcome).End()
}

// ObserveStore implements runtime.Observer.
func (o *Observer) ObserveStore(ctx context.Context, call runtime.StoreCall, elapsed time.Duration, err error) {
	result := outcomeLabel(err)
	method := attribute.String("call", string(call))
	outcome := attribute.String("outcome", result)
	o.storeDuration.Record(ctx, elapsed.Seconds(), metric.WithAttributes(method, outcome))
	span := o.startSpan(ctx, "idempotency store "+string(call), elapsed, method, outcome)
	if result == "failed" {
		span.SetStatus(codes.Error, "the idempotency store call failed") // the error itself may contain host names
	}
	span.End()
}

// outcomeLabel returns the "outcome" label for a store call's result.
func outcomeLabel(err error) string {
	switch {
	case err == nil:
		return "ok"
	case errors.Is(err, store.ErrNotFound), errors.Is(err, store.ErrLeaseLost), errors.Is(err, store.ErrFull):
		return "refused"
	case errors.Is(err, context.Canceled):
		return "cancelled"
	}
	return "failed"
}

// startSpan starts a child of the request's span, backdated by elapsed. If the request isn't being
// traced, it returns a no-op span.
func (o *Observer) startSpan(ctx context.Context, name string, elapsed time.Duration, attributes ...attribute.KeyValue) trace.Span {
	// The guard stores a success after all middleware has returned, so the request's span may
	// already have ended.
	parent := trace.SpanFromContext(ctx)
	if id := parent.SpanContext(); !parent.IsRecording() && (!id.IsSampled() || id.IsRemote()) {
		return noop.Span{}
	}
	_, span := o.tracer.Start(ctx, name, trace.WithTimestamp(time.Now().Add(-elapsed)), trace.WithAttributes(attributes...))
	return span
}
