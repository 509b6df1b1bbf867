package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/signal"
	"syscall"
)

// Run serves requests until ctx is done, and then stops the server. Before it stops the server, it
// calls stopSignals, so that a second signal ends the process at once.
func (n *Node) Run(ctx context.Context, stopSignals func(), listener net.Listener) error {
	served := make(chan error, 1)
	go func() { served <- n.serve(listener) }()
	n.log.Info("serving", slog.String("address", listener.Addr().String()), slog.String("version", n.version))
	hangUps := make(chan os.Signal, 1)
	signal.Notify(hangUps, syscall.SIGHUP)
	defer signal.Stop(hangUps)
	var err error
	for serving := true; serving; {
		select {
		case <-hangUps:
			n.reload()
			continue
		case err = <-served:
		case <-ctx.Done():
		}
		serving = false
	}
	stopSignals()
	n.log.Info("stopping", slog.Duration("timeout", n.shutdownTimeout))
	ctx, cancel := context.WithTimeout(context.Background(), n.shutdownTimeout)
	defer cancel()
	err = errors.Join(err, n.Stop(ctx))
	n.log.Info("stopped")
	return err
}

// reload reads the files with tokens, clients, rules and the certificate again.
func (n *Node) reload() {
	if err := errors.Join(n.auth.Reload(), n.certificate.reload()); err != nil {
		n.log.Error("some files could not be reloaded; their previous content stays in effect", slog.Any("error", err))
		return
	}
	n.log.Info("reloaded the files")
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
	if n.health != nil {
		n.health.stopping.Store(true)
	}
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
