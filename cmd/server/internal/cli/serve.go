package cli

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

	"github.com/onceberg/onceberg/cmd/server/internal/logging"
	"github.com/onceberg/onceberg/cmd/server/internal/node"
)

func newServeCommand(build Build, file *configFlag) *cobra.Command {
	return &cobra.Command{
		Use:   "serve",
		Short: "Run the server (the default command)",
		Long: "serve prints its address and runs until SIGINT or SIGTERM, then gives in-flight requests up to\n" +
			"shutdown-timeout to finish. A second signal stops it immediately. Files named in the auth and\n" +
			"tls settings are reloaded about two seconds after they change, or immediately on SIGHUP.\n\n" +
			"Reloading also works on Kubernetes volumes. A new certificate takes effect once it matches the\n" +
			"private key. All other settings require a restart.\n\n" +
			"The tokens and clients files can be UTF-8, UTF-16 or Windows-1252, with any line endings. A #\n" +
			"at the start of a line or after a space begins a comment, except that a mid-line # followed by\n" +
			"a digit is part of the principal, as in \"worker #2\".\n\n" +
			"At level info, the \"serving\" log line names the database, warehouse, authentication type and\n" +
			"rules file, and says whether keys are on. It omits any part of the database's address that\n" +
			"comes from a variable such as PGHOST.\n\n" +
			"Even a node with little data can grow to Go's soft memory limit. Unless you set GOMEMLIMIT, that\n" +
			"is 128 MiB, plus three times limits.work, plus catalog.cache-size and, with the in-memory store,\n" +
			"idempotency.max-bytes. With less than 1 GiB, lower those settings, or set GOGC to collect garbage\n" +
			"sooner. Health checks never wait for memory.\n\n" +
			"A transaction can change at most 1,000 tables. Decompressed metadata is limited as follows:\n\n" +
			"  register  limits.work, clamped to between 128 MiB and 512 MiB; a larger file gets 400\n" +
			"  commit    twice limits.work but at least 256 MiB, for all tables in a transaction combined;\n" +
			"            a larger commit gets 500, and nothing is applied\n" +
			"  load      512 MiB; a larger file gets 500\n\n" +
			"Registering and loading also limit the number of entries, such as snapshots or properties. By\n" +
			"default, you can register a file with about a million.\n\n" +
			"An audit line has the request's key and request_id, and these fields:\n\n" +
			"  principal    the caller; empty without a valid token\n" +
			"  groups       the groups in the caller's token\n" +
			"  operation    the Iceberg operation name\n" +
			"  objects      the namespace, table or view; both names in a rename; every table in a\n" +
			"               transaction; the client for getToken. Name parts with special characters are\n" +
			"               quoted in backticks. The list may be incomplete if the request is rejected early,\n" +
			"               because the server then reads at most 64 KiB of the body, for at most one second.\n" +
			"  result       success, failed, refused (no valid token or missing permission) or unknown (a\n" +
			"               mutation that got a 5xx or no response, and may have been applied)\n" +
			"  status       the HTTP status, or 0 if there was no response\n" +
			"  replayed     true if a keyed retry got an earlier attempt's response and changed nothing\n" +
			"  options      purge, stage-create or overwrite, if requested\n" +
			"  credentials  the storage credentials issued (read, write or refused), or token for getToken\n" +
			"  locations    the directories that those credentials cover\n" +
			"  folders      the directories of a new, registered or moved table or view, or a namespace's\n" +
			"               object store location\n" +
			"  reason       why the request or the credentials were denied\n" +
			"  remote       the address of the client or its proxy",
		Example: "  server serve --listen 127.0.0.1:0",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			s, err := loadSettings(cmd, *file)
			if err != nil {
				return err
			}
			ctx, stop := untilSignal(cmd.Context())
			defer stop()
			log := logging.New(s, cmd.ErrOrStderr())
			// Leave process-wide state alone if the server is embedded, as it is in tests.
			if cmd.ErrOrStderr() == os.Stderr {
				configureGC(s)
				slog.SetDefault(log) // for libraries
			}
			n, err := node.New(ctx, s, build.version(), build.Timing, log)
			if err != nil {
				return markFailure(err)
			}
			listener, err := net.Listen("tcp", s.Listen)
			if err != nil {
				return failure{errors.Join(fmt.Errorf("cannot listen: %w", err), n.Stop(context.Background()))}
			}
			scheme := "http"
			if s.TLS.Cert != "" {
				scheme = "https"
			}
			fmt.Fprintf(cmd.OutOrStdout(), "listening on %s://%s\n", scheme, listener.Addr())
			if err := n.Run(ctx, listener); err != nil {
				return failure{err}
			}
			return nil
		},
	}
}

// untilSignal returns a context that is canceled by the first SIGINT or SIGTERM. It then restores
// default signal handling, so a second signal kills the process.
func untilSignal(ctx context.Context) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	go func() {
		var cause error
		select {
		case received := <-signals:
			if received == syscall.SIGTERM {
				cause = node.ErrTerminated
			}
		case <-ctx.Done():
		}
		signal.Stop(signals)
		cancel(cause)
	}()
	return ctx, func() { cancel(nil) }
}
