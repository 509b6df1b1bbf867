// Package telemetry exports the catalog server's metrics to Prometheus and its traces over OTLP.
package telemetry

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	prometheusexporter "go.opentelemetry.io/otel/exporters/prometheus"
	"go.opentelemetry.io/otel/metric"
	sdkmetric "go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/resource"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"
	"go.opentelemetry.io/otel/trace/noop"

	"github.com/onceberg/onceberg/cmd/server/internal/settings"
	"github.com/onceberg/onceberg/runtime/otelmetrics"
)

// scope is the OpenTelemetry scope of the server's metrics and spans.
const scope = "github.com/onceberg/onceberg/cmd/server"

// tracesPath is the URL path for spans in OTLP/HTTP.
const tracesPath = "/v1/traces"

// Telemetry exports metrics and spans.
type Telemetry struct {
	registry *prometheus.Registry
	metrics  *sdkmetric.MeterProvider
	traces   trace.TracerProvider
	// stopTraces flushes the remaining spans and stops tracing.
	stopTraces func(context.Context) error
}

// New starts collecting metrics, and traces if an endpoint is configured. version is the server
// version reported in traces.
func New(ctx context.Context, s *settings.Settings, version string, log *slog.Logger) (*Telemetry, error) {
	t := &Telemetry{
		registry:   prometheus.NewRegistry(),
		traces:     noop.NewTracerProvider(),
		stopTraces: func(context.Context) error { return nil },
	}
	exporter, err := prometheusexporter.New(prometheusexporter.WithRegisterer(t.registry),
		prometheusexporter.WithoutScopeInfo(), prometheusexporter.WithoutTargetInfo())
	if err != nil {
		return nil, fmt.Errorf("metrics: %w", err)
	}
	t.metrics = sdkmetric.NewMeterProvider(sdkmetric.WithReader(exporter))
	t.registry.MustRegister(collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	if s.Tracing.Endpoint != "" {
		return t, t.startTracing(ctx, s.Tracing.Endpoint, version, log)
	}
	return t, nil
}

// startTracing starts exporting spans to the endpoint, which need not be up yet.
func (t *Telemetry) startTracing(ctx context.Context, endpoint, version string, log *slog.Logger) error {
	target, err := url.Parse(endpoint)
	if err != nil {
		// Don't wrap err, which may contain a password.
		return errors.New("tracing.otlp-endpoint is not a URL")
	}
	// Accept both the collector's base URL and the full traces URL.
	target.Path = strings.TrimSuffix(strings.TrimSuffix(target.Path, "/"), tracesPath) + tracesPath
	exporter, err := otlptracehttp.New(ctx, otlptracehttp.WithEndpointURL(target.String()))
	if err != nil {
		return fmt.Errorf("tracing.otlp-endpoint: %w", err)
	}
	otel.SetErrorHandler(otel.ErrorHandlerFunc(func(err error) {
		log.Warn("failed to export metrics or traces; if this persists, check that tracing.otlp-endpoint is an OTLP/HTTP endpoint, not a gRPC one",
			slog.Any("cause", err))
	}))
	batcher := sdktrace.NewBatchSpanProcessor(exporter)
	provider := sdktrace.NewTracerProvider(sdktrace.WithSpanProcessor(batcher), sdktrace.WithResource(
		resource.NewSchemaless(attribute.String("service.name", "onceberg"), attribute.String("service.version", version))))
	t.traces = provider
	t.stopTraces = func(ctx context.Context) error {
		// If ctx is done, the provider leaves the batcher and exporter running, so stop both
		// directly.
		return cmp.Or(provider.Shutdown(ctx), batcher.Shutdown(ctx), exporter.Shutdown(ctx))
	}
	return nil
}

// MetricsHandler returns the handler for /metrics, which uses the Prometheus format.
func (t *Telemetry) MetricsHandler() http.Handler {
	return promhttp.HandlerFor(t.registry, promhttp.HandlerOpts{Registry: t.registry})
}

// Meter returns the meter for the server's own metrics.
func (t *Telemetry) Meter() metric.Meter { return t.metrics.Meter(scope) }

// NewObserver returns an observer that records a guard's metrics and spans.
func (t *Telemetry) NewObserver() (*otelmetrics.Observer, error) {
	return otelmetrics.New(t.metrics, t.traces)
}

// Close flushes the remaining spans and stops exporting.
func (t *Telemetry) Close(ctx context.Context) error {
	return errors.Join(t.stopTraces(ctx), t.metrics.Shutdown(ctx))
}
