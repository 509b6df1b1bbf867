package otelmetrics_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	metricnoop "go.opentelemetry.io/otel/metric/noop"
	"go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"
	"go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/otelmetrics"
	"github.com/onceberg/onceberg/store"
	"github.com/onceberg/onceberg/store/memory"
)

// testObserver records the reports of an observer.
type testObserver struct {
	observer *otelmetrics.Observer
	reader   *metric.ManualReader
	spans    *tracetest.SpanRecorder
	traces   *trace.TracerProvider
}

func newTestObserver(t *testing.T) *testObserver {
	t.Helper()
	c := &testObserver{reader: metric.NewManualReader(), spans: tracetest.NewSpanRecorder()}
	c.traces = trace.NewTracerProvider(trace.WithSpanProcessor(c.spans))
	observer, err := otelmetrics.New(metric.NewMeterProvider(metric.WithReader(c.reader)), c.traces)
	if err != nil {
		t.Fatal(err)
	}
	c.observer = observer
	return c
}

// counts returns the number of measurements for each series of an instrument, by its labels.
func (c *testObserver) counts(t *testing.T, instrument string) map[string]int {
	t.Helper()
	var data metricdata.ResourceMetrics
	if err := c.reader.Collect(t.Context(), &data); err != nil {
		t.Fatal(err)
	}
	counts := map[string]int{}
	for _, scope := range data.ScopeMetrics {
		for _, m := range scope.Metrics {
			if m.Name != instrument {
				continue
			}
			switch series := m.Data.(type) {
			case metricdata.Sum[int64]:
				for _, p := range series.DataPoints {
					counts[labels(p.Attributes)] += int(p.Value)
				}
			case metricdata.Histogram[float64]:
				for _, p := range series.DataPoints {
					counts[labels(p.Attributes)] += int(p.Count)
				}
			}
		}
	}
	return counts
}

// labels returns text such as "call=load outcome=ok".
func labels(set attribute.Set) string {
	var text []string
	for _, label := range set.ToSlice() {
		text = append(text, string(label.Key)+"="+label.Value.String())
	}
	return strings.Join(text, " ")
}

const (
	firstKey  = "0197f3a0-0000-7000-8000-000000000001"
	secondKey = "0197f3a0-0000-7000-8000-000000000002"
)

// A guard's reports become metrics and spans.
func TestGuardReports(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTestObserver(t)
		records, err := memory.New(memory.Options{})
		if err != nil {
			t.Fatal(err)
		}
		guard, err := runtime.NewGuard(records, runtime.Config{Observer: c.observer})
		if err != nil {
			t.Fatal(err)
		}
		op := &runtime.Operation{ID: "createThing", Method: http.MethodPost, Path: "/things", Idempotent: true, KeyHeader: "Idempotency-Key"}
		handler := guard.Handler(op, op.Path, func(w http.ResponseWriter, r *http.Request) error {
			runtime.WriteResponse(w, r, "text/plain", []byte("done"))
			return nil
		})
		for _, request := range []struct{ key, body string }{
			{firstKey, "{}"}, {firstKey, "{}"}, {firstKey, `{"a":1}`}, {secondKey, "{}"}, {"secret", "{}"}, {"", "{}"},
		} {
			r := httptest.NewRequest(http.MethodPost, "/things", strings.NewReader(request.body))
			if request.key != "" {
				r.Header.Set("Idempotency-Key", request.key)
			}
			ctx, span := c.traces.Tracer("test").Start(t.Context(), "request")
			handler.ServeHTTP(httptest.NewRecorder(), r.WithContext(ctx))
			span.End()
		}
		want := map[string]int{
			"operation=createThing outcome=executed":    2,
			"operation=createThing outcome=replayed":    1,
			"operation=createThing outcome=mismatch":    1,
			"operation=createThing outcome=invalid_key": 1,
		}
		if got := c.counts(t, "onceberg.idempotency.events"); !cmp.Equal(got, want) {
			t.Errorf("onceberg.idempotency.events (-want +got):\n%s", cmp.Diff(want, got))
		}
		want = map[string]int{"outcome=executed": 2, "outcome=replayed": 1, "outcome=mismatch": 1, "outcome=invalid_key": 1}
		if got := c.counts(t, "onceberg.idempotency.duration"); !cmp.Equal(got, want) {
			t.Errorf("onceberg.idempotency.duration (-want +got):\n%s", cmp.Diff(want, got))
		}
		want = map[string]int{"call=reserve outcome=ok": 4, "call=finalize outcome=ok": 2}
		if got := c.counts(t, "onceberg.store.call.duration"); !cmp.Equal(got, want) {
			t.Errorf("onceberg.store.call.duration (-want +got):\n%s", cmp.Diff(want, got))
		}
		names := map[string]int{}
		for _, span := range c.spans.Ended() {
			names[span.Name()]++
			if span.Name() != "request" && !span.Parent().IsValid() {
				t.Errorf("span %s has no parent, want one", span.Name())
			}
			if text := fmt.Sprint(span.Attributes(), span.Events()); strings.Contains(text, "secret") || strings.Contains(text, firstKey[:8]) {
				t.Errorf("span %s leaks request data: %s", span.Name(), text)
			}
		}
		want = map[string]int{
			"request": 6, "idempotency executed": 2, "idempotency replayed": 1, "idempotency mismatch": 1, "idempotency invalid_key": 1,
			"idempotency store reserve": 4, "idempotency store finalize": 2,
		}
		if !cmp.Equal(names, want) {
			t.Errorf("span counts by name (-want +got):\n%s", cmp.Diff(want, names))
		}
	})
}

func TestStoreOutcomes(t *testing.T) {
	t.Parallel()
	for outcome, errs := range map[string][]error{
		"ok":        {nil},
		"refused":   {store.ErrNotFound, fmt.Errorf("x: %w", store.ErrLeaseLost), store.ErrFull},
		"cancelled": {fmt.Errorf("x: %w", context.Canceled)},
		"failed":    {errors.New("no route to host"), context.DeadlineExceeded, store.ErrCorrupt, store.ErrUnknownOutcome, store.ErrClosed},
	} {
		c := newTestObserver(t)
		for _, err := range errs {
			c.observer.ObserveStore(t.Context(), runtime.CallLoad, time.Millisecond, err)
		}
		want := map[string]int{"call=load outcome=" + outcome: len(errs)}
		if got := c.counts(t, "onceberg.store.call.duration"); !cmp.Equal(got, want) {
			t.Errorf("onceberg.store.call.duration (-want +got):\n%s", cmp.Diff(want, got))
		}
	}
}

// The outcome of a request is a child span that began when the request arrived. Earlier events
// are events of the request's span.
func TestSpans(t *testing.T) {
	t.Parallel()
	c := newTestObserver(t)
	ctx, request := c.traces.Tracer("test").Start(t.Context(), "request")
	op := &runtime.Operation{ID: "createThing"}
	c.observer.Observe(ctx, op, runtime.EventWaited, time.Second)
	c.observer.Observe(ctx, op, runtime.EventReplayed, time.Minute)
	c.observer.ObserveStore(ctx, runtime.CallReserve, time.Second, errors.New("host db.internal is down"))
	request.End()
	c.observer.Observe(t.Context(), op, runtime.EventReplayed, time.Minute)
	ended := map[string]trace.ReadOnlySpan{}
	for _, span := range c.spans.Ended() {
		ended[span.Name()] = span
	}
	if names := slices.Sorted(maps.Keys(ended)); !cmp.Equal(names, []string{"idempotency replayed", "idempotency store reserve", "request"}) {
		t.Fatalf("span names = %q, want idempotency replayed, idempotency store reserve and request", names)
	}
	if len(c.spans.Ended()) != 3 {
		t.Errorf("got %d spans, want 3, with none for the outcome outside a request", len(c.spans.Ended()))
	}
	outcome, failed := ended["idempotency replayed"], ended["idempotency store reserve"]
	if took := outcome.EndTime().Sub(outcome.StartTime()); took < time.Minute || took > 2*time.Minute {
		t.Errorf("outcome span lasted %v, want 1m to 2m", took)
	}
	if failed.Status().Code != codes.Error || strings.Contains(failed.Status().Description, "db.internal") {
		t.Errorf("failed call's span status = %+v, want an error without the host name", failed.Status())
	}
	if events := ended["request"].Events(); len(events) != 1 || events[0].Name != "waited" {
		t.Errorf("request span's events = %+v, want only waited", events)
	}
}

// The guard reports a success after the middleware that has started the request's span has returned.
func TestSpanAfterRequestEnds(t *testing.T) {
	t.Parallel()
	c := newTestObserver(t)
	ctx, request := c.traces.Tracer("test").Start(t.Context(), "request")
	request.End()
	c.observer.Observe(ctx, &runtime.Operation{ID: "createThing"}, runtime.EventExecuted, time.Second)
	if ended := c.spans.Ended(); len(ended) != 2 || !ended[1].Parent().Equal(request.SpanContext()) {
		t.Errorf("got %d spans, want the request and its child", len(ended))
	}
}

func TestWithoutProviders(t *testing.T) {
	t.Parallel()
	o, err := otelmetrics.New(metricnoop.NewMeterProvider(), nil)
	if err != nil {
		t.Fatal(err)
	}
	o.Observe(t.Context(), &runtime.Operation{ID: "x"}, runtime.EventExecuted, time.Second)
	o.ObserveStore(t.Context(), runtime.CallLoad, time.Second, nil)
}
