// Package node wires the catalog server's components together and serves them over HTTP. [New]
// builds a node, and [Node.Run] serves until shutdown.
package node

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/onceberg/onceberg/cmd/server/internal/auth"
	"github.com/onceberg/onceberg/cmd/server/internal/backend"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog"
	"github.com/onceberg/onceberg/cmd/server/internal/middleware"
	"github.com/onceberg/onceberg/cmd/server/internal/settings"
	"github.com/onceberg/onceberg/cmd/server/internal/telemetry"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/internal/metadata/work"
	"github.com/onceberg/onceberg/runtime"
)

// Timeouts for slow and idle clients. readTimeout includes the request body.
const (
	readHeaderTimeout = 10 * time.Second
	readTimeout       = 5 * time.Minute
	idleTimeout       = 2 * time.Minute
)

// Node is one server instance: the HTTP server and everything it depends on.
type Node struct {
	settings    *settings.Settings
	version     string
	timing      Timing
	log         *slog.Logger
	http        *http.Server
	health      *health
	auth        *auth.Auth
	certificate *certificate
	backend     *backend.Backend
	limit       *work.Limit
	guard       *runtime.Guard
	records     *backend.Records
	telemetry   *telemetry.Telemetry
}

// New opens the databases and files named in the settings and returns a node that is ready to run.
// On error, it closes whatever it had opened.
func New(ctx context.Context, s *settings.Settings, version string, timing Timing, log *slog.Logger) (n *Node, err error) {
	n = &Node{settings: s, version: version, timing: timing, log: log}
	if !s.Idempotency.Enabled {
		log.Info("idempotency is off: the server ignores Idempotency-Key headers, so a retried mutation is applied again; set idempotency.enabled to true")
	} else if !s.AdvertisesKeys() {
		log.Info("the server honors Idempotency-Key headers but does not ask clients to send them; set idempotency.advertise once all nodes have idempotency.enabled")
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, n.Stop(ctx))
		}
	}()
	if n.auth, err = auth.Open(s.Auth, timing.Now, log); err != nil {
		return n, err
	}
	if n.certificate, err = openCertificate(s); err != nil {
		return n, err
	}
	if n.telemetry, err = telemetry.New(ctx, s, version, log); err != nil {
		return n, err
	}
	n.limit = work.NewLimit(s.MaxWork)
	if n.backend, err = backend.Open(work.WithLimit(ctx, n.limit), s, n.telemetry, timing.Now, log); err != nil {
		return n, err
	}
	if n.records, err = backend.OpenRecords(ctx, s, n.backend, n.telemetry, log); err != nil {
		return n, err
	}
	if n.guard, err = newGuard(s, n); err != nil {
		return n, err
	}
	n.health = &health{log: log, timeout: timing.ReadyTimeout, checks: []readinessCheck{
		{"the catalog database is unavailable", n.backend.CheckDatabase},
		{"the idempotency store is unavailable", n.records.Ready},
	}}
	handler, err := newHandler(s, n)
	if err != nil {
		return n, err
	}
	writeTimeout := timing.WriteTimeout(s.ShutdownTimeout)
	n.http = &http.Server{
		Handler:           middleware.LimitWriteTime(handler, writeTimeout),
		BaseContext:       func(net.Listener) context.Context { return runtime.WithLogger(context.Background(), log) },
		ReadHeaderTimeout: readHeaderTimeout,
		ReadTimeout:       readTimeout,
		IdleTimeout:       idleTimeout,
		HTTP2:             &http.HTTP2Config{WriteByteTimeout: writeTimeout},
		ErrorLog:          slog.NewLogLogger(log.Handler(), slog.LevelWarn),
		TLSConfig:         n.certificate.config(),
	}
	return n, nil
}

// newGuard configures the idempotency guard from the settings.
func newGuard(s *settings.Settings, n *Node) (*runtime.Guard, error) {
	observer, err := n.telemetry.NewObserver()
	if err != nil {
		return nil, err
	}
	observer.StartCounters(generated.Operations)
	i := s.Idempotency
	mode := runtime.ModeTwoPhase
	if s.SharesDatabase() {
		mode = runtime.ModeTransactional
	}
	guard, err := runtime.NewGuard(n.records.Store, runtime.Config{
		Mode:              mode,
		ReadOnly:          catalog.ReadOnlyOperations(),
		Volatile:          i.StoreType == settings.StoreMemory,
		Replay:            n.backend.Replay,
		Reconcile:         n.backend.Reconcile,
		Durable:           n.backend,
		ConsistentReads:   true,
		Authorize:         n.authorize(),
		SingleUser:        s.Auth.Type == settings.AuthNone,
		Lifetime:          i.KeyLifetime,
		HideLifetime:      !s.AdvertisesKeys(),
		Grace:             i.Grace,
		Lease:             i.Lease,
		WaitTimeout:       i.WaitTimeout,
		ExecutionTimeout:  i.ExecutionTimeout,
		InProgressStatus:  runtime.InProgressStatus(i.InProgressStatus),
		StaleKey:          runtime.StaleKey(i.StaleKey),
		OnStoreError:      runtime.OnStoreError(i.OnStoreError),
		MaxStoredBody:     i.MaxStoredBody,
		MaxStoredMetadata: s.StoredMetadataLimit(),
		MaxRequestBodyOf:  func(op *runtime.Operation) int64 { return s.Limits.MaxBody(op.ID) },
		AnyUUIDVersion:    i.AnyUUIDVersion,
		Observer:          observer,
		Logger:            slog.New(separatorWarningFilter{n.log.Handler()}),
		Now:               n.timing.Now,
	})
	if err != nil {
		return nil, err
	}
	return guard, observer.Watch(guard)
}

// newHandler returns the handler for all routes: catalog operations, probes and metrics.
func newHandler(s *settings.Settings, n *Node) (http.Handler, error) {
	metrics, err := telemetry.NewRequestMetrics(n.telemetry)
	if err != nil {
		return nil, err
	}
	e := middleware.NewRouter(n.log)
	n.health.addRoutes(e)
	e.GET("/metrics", echo.WrapHandler(n.telemetry.MetricsHandler()))
	ignoredKey := &middleware.IgnoredKeyWarning{Log: n.log}
	for _, route := range generated.Routes(n.api(s), n.guard) {
		id := route.Operation.ID
		layers := []echo.MiddlewareFunc{n.health.trackRequests}
		if s.AuditLog {
			layers = append(layers, n.auditRequests(route.Operation, route.Path))
		}
		layers = append(layers, metrics.Measure(id), middleware.RefuseWebPages(s), n.authenticate(route.Operation))
		if route.Operation.Idempotent && !s.Idempotency.Enabled {
			layers = append(layers, ignoredKey.Watch(route.Operation))
		}
		e.Add(route.Operation.Method, route.ColonPath(), echo.WrapHandler(n.limit.Handler(route.Handler, s.Limits.MaxBody(id))), layers...)
	}
	if !s.CompressResponses {
		return e, nil
	}
	return middleware.CompressResponses(e)
}
