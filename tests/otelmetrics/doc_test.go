// Package otelmetrics_test tests runtime/otelmetrics with the OpenTelemetry SDK. It is a separate
// module so that adding the library doesn't upgrade an application's SDK. Run it with ".ci/run core".
package otelmetrics_test
