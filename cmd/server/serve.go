package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"
)

func newServeCommand(file *string) *cobra.Command {
	return &cobra.Command{
		Use:   "serve",
		Short: "Run the server (the default command)",
		Long: "serve prints its address and runs until SIGINT or SIGTERM. Then running requests have\n" +
			"shutdown-timeout to finish. A second signal stops the server at once. SIGHUP reloads\n" +
			"the files that the settings of auth and tls name.",
		Example: "  server serve --listen 127.0.0.1:0 --idempotency.enabled",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			s, err := loadSettings(cmd, *file)
			if err != nil {
				return err
			}
			configureGC(s)
			ctx, stop := signal.NotifyContext(cmd.Context(), os.Interrupt, syscall.SIGTERM)
			defer stop()
			log := newLogger(s, cmd.ErrOrStderr())
			slog.SetDefault(log) // package runtime logs errors of the router there
			sv, err := newServer(ctx, s, log)
			if err != nil {
				return markFailure(err)
			}
			listener, err := net.Listen("tcp", s.Listen)
			if err != nil {
				return failure{errors.Join(fmt.Errorf("listen: %w", err), sv.stop(context.Background()))}
			}
			scheme := "http"
			if sv.certificate != nil {
				scheme = "https"
			}
			fmt.Fprintf(cmd.OutOrStdout(), "listening on %s://%s\n", scheme, listener.Addr())
			if err := sv.run(ctx, stop, listener); err != nil {
				return failure{err}
			}
			return nil
		},
	}
}

// run serves requests until ctx is done, and then stops the server. Before it stops the server, it
// calls stopSignals, so that a second signal ends the process at once.
func (sv *server) run(ctx context.Context, stopSignals func(), listener net.Listener) error {
	served := make(chan error, 1)
	go func() { served <- sv.serve(listener) }()
	sv.log.Info("serving", slog.String("address", listener.Addr().String()), slog.String("version", version()))
	hangUps := make(chan os.Signal, 1)
	signal.Notify(hangUps, syscall.SIGHUP)
	defer signal.Stop(hangUps)
	var err error
	for serving := true; serving; {
		select {
		case <-hangUps:
			sv.reload()
			continue
		case err = <-served:
		case <-ctx.Done():
		}
		serving = false
	}
	stopSignals()
	sv.log.Info("stopping", slog.Duration("timeout", sv.shutdownTimeout))
	ctx, cancel := context.WithTimeout(context.Background(), sv.shutdownTimeout)
	defer cancel()
	err = errors.Join(err, sv.stop(ctx))
	sv.log.Info("stopped")
	return err
}

// reload reads the files with tokens, clients, rules and the certificate again.
func (sv *server) reload() {
	if err := errors.Join(sv.auth.Reload(), sv.certificate.reload()); err != nil {
		sv.log.Error("some files could not be reloaded; their previous content stays in effect", slog.Any("error", err))
		return
	}
	sv.log.Info("reloaded the files")
}
