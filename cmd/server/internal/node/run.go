package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"time"

	"github.com/onceberg/onceberg/cmd/server/settings"
)

// ErrTerminated is the cause with which the context of Run ends after SIGTERM. A service manager sends this signal, so a load
// balancer may still send requests.
var ErrTerminated = errors.New("terminated")

// Run serves requests until ctx is done, and then stops the server.
func (n *Node) Run(ctx context.Context, listener net.Listener) error {
	stopReloading := n.startReloading(context.WithoutCancel(ctx))
	defer stopReloading()
	served := make(chan error, 1)
	go func() { served <- n.serve(listener) }()
	n.log.Info("serving", slog.String("address", listener.Addr().String()), slog.String("version", n.version))
	var err error
	select {
	case err = <-served:
	case <-ctx.Done():
	}
	n.health.stopping.Store(true)
	n.log.Info("stopping", slog.Duration("timeout", n.shutdownTimeout))
	stopCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), n.shutdownTimeout)
	defer cancel()
	n.awaitShutdownDelay(errors.Is(context.Cause(ctx), ErrTerminated) && n.mayHaveLoadBalancer(listener))
	err = errors.Join(err, n.Stop(stopCtx))
	n.log.Info("stopped")
	return err
}

// mayHaveLoadBalancer reports whether a stop after SIGTERM must wait for the whole shutdown-delay. A developer should
// not wait for it on their own machine. So the server assumes that it has no load balancer if it listens on a loopback
// address, nobody has requested /readyz, and shutdown-delay is not set.
func (n *Node) mayHaveLoadBalancer(listener net.Listener) bool {
	address, isTCP := listener.Addr().(*net.TCPAddr)
	return n.shutdownDelay != nil || n.health.probed.Load() || !isTCP || !address.IP.IsLoopback()
}

// awaitShutdownDelay waits for shutdown-delay, while /readyz reports the stop and other requests are served as usual. Unless
// wholeDelay is true, it returns when the requests from before the stop have ended.
func (n *Node) awaitShutdownDelay(fullDelay bool) {
	delay := min(settings.DefaultShutdownDelay, n.shutdownTimeout/4)
	if n.shutdownDelay != nil {
		delay = *n.shutdownDelay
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

// serve handles requests until Stop is called. Then it returns nil.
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

// Stop waits for the running requests, and then closes everything that the server uses. When ctx is
// done, it closes the connections of requests that still run. New also calls Stop after an
// error, when some fields are nil.
func (n *Node) Stop(ctx context.Context) error {
	var problems []error
	if n.http != nil {
		if err := n.http.Shutdown(ctx); err != nil {
			problems = append(problems, fmt.Errorf("running requests were aborted: %w", err), n.http.Close())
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
