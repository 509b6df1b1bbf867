package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"time"

	"github.com/onceberg/onceberg/cmd/server/internal/backend"
	"github.com/onceberg/onceberg/cmd/server/internal/settings"
)

// ErrTerminated is the cause with which Run's context is canceled on SIGTERM. That signal comes
// from a service manager, so a load balancer may still be routing requests to the node.
var ErrTerminated = errors.New("terminated")

// Run serves requests until ctx is done, then shuts the node down.
func (n *Node) Run(ctx context.Context, listener net.Listener) error {
	stopReloading := n.startReloading(context.WithoutCancel(ctx))
	defer stopReloading()
	served := make(chan error, 1)
	go func() { served <- n.serve(listener) }()
	n.log.Info("serving", slog.String("address", listener.Addr().String()), slog.String("version", n.version),
		backend.DatabaseAttr(n.settings), backend.WarehouseAttr(n.settings),
		slog.String("auth", n.settings.Auth.Type), slog.String("rules_file", n.settings.Auth.RulesFile),
		slog.Bool("idempotency", n.settings.Idempotency.Enabled))
	var err error
	select {
	case err = <-served:
	case <-ctx.Done():
	}
	n.health.stopping.Store(true)
	n.log.Info("stopping", slog.Duration("timeout", n.settings.ShutdownTimeout))
	stopCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), n.settings.ShutdownTimeout)
	defer cancel()
	n.awaitShutdownDelay(errors.Is(context.Cause(ctx), ErrTerminated) && n.mayHaveLoadBalancer(listener))
	err = errors.Join(err, n.Stop(stopCtx))
	n.log.Info("stopped")
	return err
}

// mayHaveLoadBalancer reports whether a shutdown on SIGTERM must wait out the full shutdown-delay.
// Developers shouldn't have to wait on their own machines, so the server assumes there is no load
// balancer if it listens on a loopback address, /readyz was never requested, and shutdown-delay is
// unset.
func (n *Node) mayHaveLoadBalancer(listener net.Listener) bool {
	address, isTCP := listener.Addr().(*net.TCPAddr)
	return n.settings.ShutdownDelay != nil || n.health.probed.Load() || !isTCP || !address.IP.IsLoopback()
}

// awaitShutdownDelay waits for shutdown-delay, during which /readyz fails but other requests are
// served as usual. Unless fullDelay is set, it returns as soon as the requests that predate the
// shutdown have finished.
func (n *Node) awaitShutdownDelay(fullDelay bool) {
	delay := min(settings.DefaultShutdownDelay, n.settings.ShutdownTimeout/4)
	if n.settings.ShutdownDelay != nil {
		delay = *n.settings.ShutdownDelay
	}
	end, poll := n.timing.StartShutdownDelay(delay), time.Tick(10*time.Millisecond)
	for fullDelay || n.health.running.Load() > 0 {
		select {
		case <-end:
			return
		case <-poll:
		}
	}
}

// serve handles requests until Stop is called, and then returns nil.
func (n *Node) serve(listener net.Listener) error {
	serve := n.http.Serve
	if n.certificate != nil {
		serve = func(l net.Listener) error { return n.http.ServeTLS(l, "", "") }
	}
	err := serve(listener)
	if errors.Is(err, http.ErrServerClosed) {
		return nil
	}
	return fmt.Errorf("serving: %w", err)
}

// Stop waits for in-flight requests and then closes the node's resources. If ctx is done first, it
// closes the remaining connections. New also calls Stop on error, so some fields may be nil.
func (n *Node) Stop(ctx context.Context) error {
	var problems []error
	if n.http != nil {
		if err := n.http.Shutdown(ctx); err != nil {
			problems = append(problems, fmt.Errorf("in-flight requests were aborted: %w", err), n.http.Close())
		}
	}
	problems = append(problems, n.guard.Close(ctx))
	if n.records != nil {
		problems = append(problems, n.records.Close())
	}
	if n.backend != nil {
		problems = append(problems, n.backend.Close())
	}
	if n.telemetry != nil {
		problems = append(problems, n.telemetry.Close(ctx))
	}
	if n.auth != nil {
		n.auth.Close()
	}
	return errors.Join(problems...)
}
