package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/onceberg/onceberg/cmd/server/auth"
	"github.com/onceberg/onceberg/cmd/server/catalog"
	"github.com/onceberg/onceberg/cmd/server/internal/work"
	"github.com/onceberg/onceberg/cmd/server/settings"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/otelmetrics"
)

// Limits for slow and idle clients. readTimeout includes the request body.
const (
	readHeaderTimeout = 10 * time.Second
	readTimeout       = 5 * time.Minute
	idleTimeout       = 2 * time.Minute
)

// server has the HTTP server and everything that it uses.
type server struct {
	log             *slog.Logger
	http            *http.Server
	health          *health
	auth            *auth.Auth
	certificate     *certificate
	backend         *backend
	guard           *runtime.Guard
	records         *records
	telemetry       *telemetry
	shutdownTimeout time.Duration
}

// newServer opens the databases and files that the settings name, and returns a server that can
// serve. If it fails, it closes them again.
func newServer(ctx context.Context, s *settings.Settings, log *slog.Logger) (sv *server, err error) {
	sv = &server{log: log, shutdownTimeout: s.ShutdownTimeout}
	for _, warning := range s.Warnings() {
		log.Warn(warning)
	}
	if !s.Idempotency.Enabled {
		log.Info("idempotency is off: the server ignores Idempotency-Key headers, and applies a retried mutation again; set idempotency.enabled to turn it on")
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, sv.stop(ctx))
		}
	}()
	if sv.auth, err = auth.Open(s.Auth, now, log); err != nil {
		return sv, err
	}
	if sv.certificate, err = openCertificate(s); err != nil {
		return sv, err
	}
	if sv.telemetry, err = newTelemetry(ctx, s, log); err != nil {
		return sv, err
	}
	if sv.backend, err = openBackend(ctx, s, sv.telemetry, log); err != nil {
		return sv, err
	}
	if sv.records, err = openRecords(ctx, s, sv.backend.db, sv.telemetry, log); err != nil {
		return sv, err
	}
	if sv.guard, err = newGuard(s, sv); err != nil {
		return sv, err
	}
	sv.health = &health{log: log, checks: []readinessCheck{
		{"the catalog's database is unavailable", sv.backend.CheckDatabase},
		{"the idempotency store is unavailable", sv.records.ready},
	}}
	handler, err := newHandler(s, sv)
	if err != nil {
		return sv, err
	}
	sv.http = &http.Server{
		Handler:           limitWriteTime(handler, writeTimeout(s.ShutdownTimeout)),
		ReadHeaderTimeout: readHeaderTimeout,
		ReadTimeout:       readTimeout,
		IdleTimeout:       idleTimeout,
		HTTP2:             &http.HTTP2Config{WriteByteTimeout: writeTimeout(s.ShutdownTimeout)},
		ErrorLog:          slog.NewLogLogger(log.Handler(), slog.LevelWarn),
		TLSConfig:         sv.certificate.config(),
	}
	return sv, nil
}

// newGuard returns the guard, which applies each mutation with an idempotency key once.
func newGuard(s *settings.Settings, sv *server) (*runtime.Guard, error) {
	observer, err := otelmetrics.New(sv.telemetry.metrics, sv.telemetry.traces)
	if err != nil {
		return nil, err
	}
	observer.StartCounters(generated.Operations)
	i := s.Idempotency
	mode := runtime.ModeTwoPhase
	if s.SharesDatabase() {
		mode = runtime.ModeTransactional
	}
	guard, err := runtime.NewGuard(sv.records.store, runtime.Config{
		Mode:             mode,
		ReadOnly:         catalog.ReadOnlyOperations(),
		Volatile:         i.StoreType == settings.StoreMemory,
		Replay:           sv.backend.Replay,
		Reconcile:        sv.backend.Reconcile,
		Durable:          sv.backend,
		Authorize:        sv.authorize(),
		Lifetime:         i.KeyLifetime,
		Grace:            i.Grace,
		Lease:            i.Lease,
		WaitTimeout:      i.WaitTimeout,
		ExecutionTimeout: i.ExecutionTimeout,
		InProgressStatus: runtime.InProgressStatus(i.InProgressStatus),
		StaleKey:         runtime.StaleKey(i.StaleKey),
		OnStoreError:     runtime.OnStoreError(i.OnStoreError),
		MaxStoredBody:    i.MaxStoredBody,
		MaxRequestBodyOf: func(op *runtime.Operation) int64 { return s.Limits.MaxBody(op.ID) },
		AnyUUIDVersion:   i.AnyUUIDVersion,
		Observer:         observer,
		Logger:           sv.log,
		Now:              now,
	})
	if err != nil {
		return nil, err
	}
	return guard, observer.Watch(guard)
}

// newHandler returns the handler of all routes: the catalog's operations, the probes and the metrics.
func newHandler(s *settings.Settings, sv *server) (http.Handler, error) {
	metrics, err := newRequestMetrics(sv.telemetry)
	if err != nil {
		return nil, err
	}
	e := newRouter(sv.log)
	sv.health.addRoutes(e)
	e.GET("/metrics", echo.WrapHandler(sv.telemetry.metricsHandler()))
	limit := work.NewLimit(s.MaxWork)
	for _, route := range generated.Routes(sv.api(s), sv.guard) {
		id := route.Operation.ID
		e.Add(route.Operation.Method, route.ColonPath(), echo.WrapHandler(limit.Handler(route.Handler, s.Limits.MaxBody(id))),
			metrics.measure(id), refuseWebPages(s), sv.authenticate(route.Operation))
	}
	if !s.CompressResponses {
		return e, nil
	}
	return compressResponses(e)
}

// serve handles requests until stop is called. Then it returns nil.
func (sv *server) serve(listener net.Listener) error {
	serve := sv.http.Serve
	if sv.certificate != nil {
		serve = func(l net.Listener) error { return sv.http.ServeTLS(l, "", "") }
	}
	err := serve(listener)
	if errors.Is(err, http.ErrServerClosed) {
		return nil
	}
	return fmt.Errorf("serving: %w", err)
}

// stop waits for the running requests, and then closes everything that the server uses. When ctx is
// done, it closes the connections of requests that still run. newServer also calls stop after an
// error, when some fields are nil.
func (sv *server) stop(ctx context.Context) error {
	var problems []error
	if sv.health != nil {
		sv.health.stopping.Store(true)
	}
	if sv.http != nil {
		if err := sv.http.Shutdown(ctx); err != nil {
			problems = append(problems, fmt.Errorf("running requests were aborted: %w", err), sv.http.Close())
		}
	}
	problems = append(problems, sv.guard.Close(ctx))
	if sv.records != nil {
		problems = append(problems, sv.records.close())
	}
	if sv.backend != nil {
		problems = append(problems, sv.backend.close())
	}
	if sv.telemetry != nil {
		problems = append(problems, sv.telemetry.close(ctx))
	}
	if sv.auth != nil {
		sv.auth.Close()
	}
	return errors.Join(problems...)
}
