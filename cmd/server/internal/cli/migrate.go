package cli

import (
	"errors"
	"fmt"
	"log/slog"

	"github.com/spf13/cobra"

	"github.com/onceberg/onceberg/cmd/server/internal/backend"
	"github.com/onceberg/onceberg/cmd/server/internal/logging"
)

func newMigrateCommand(file *configFlag) *cobra.Command {
	var printOnly bool
	cmd := &cobra.Command{
		Use:   "migrate",
		Short: "Create or upgrade the database tables",
		Long: "migrate creates or upgrades the catalog's tables in catalog.dsn, and the idempotency tables in\n" +
			"idempotency.sql.dsn, which defaults to the catalog database. Multiple processes can run it\n" +
			"concurrently. With --print, it prints the SQL without connecting to a database.\n\n" +
			"If catalog.vending.role is set, it also checks table directories (such as write.data.path) that\n" +
			"were set without a role or by an earlier release, and lists those that credentials will not\n" +
			"cover. It fails if a directory's storage is unavailable, but only warns if its own storage\n" +
			"credentials are missing or rejected. It can reject a directory that:\n\n" +
			"  - overlaps a directory of a table in another namespace, or another table's or view's location\n" +
			"  - contains the warehouse or a namespace's location\n" +
			"  - contains an unknown table's metadata files, or lies in a directory that does\n" +
			"  - contains files but none that the table uses, or more than 50,000 files\n\n" +
			"Migrations can add tables, on which the server's user needs SELECT, INSERT, UPDATE and DELETE.\n" +
			"On PostgreSQL, each migration is a transaction that waits at most one second for a lock; if a\n" +
			"running backup makes it fail, rerun it afterward.\n\n" +
			"Run the printed SQL for PostgreSQL with psql -v ON_ERROR_STOP=1, and set search_path first:\n" +
			"unlike migrate, the script doesn't stop if it would hide a catalog in a later schema. For\n" +
			"seekdb, which lacks the ascii character set, replace ascii with utf8mb4.",
		Example: "  server migrate --config server.yaml\n" +
			"  server migrate --catalog.dsn postgres://catalog@db/catalog\n" +
			"  server migrate --print --catalog.dsn mysql:",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			s, err := loadSettings(cmd, *file)
			if err != nil {
				return err
			}
			if printOnly {
				return backend.PrintMigrations(cmd.OutOrStdout(), s)
			}
			logging.NewStartup(s, cmd.ErrOrStderr()).Info("migrating", backend.DatabaseAttr(s))
			log := logging.New(s, cmd.ErrOrStderr())
			if err := backend.Migrate(cmd.Context(), s, log); err != nil {
				return markFailure(err)
			}
			fmt.Fprintln(cmd.OutOrStdout(), "the tables are up to date")
			refused, err := backend.CheckFolders(cmd.Context(), s, log)
			for _, dir := range refused {
				fmt.Fprintf(cmd.OutOrStdout(), "no credentials for %q of %q: %q\n", dir.Location, dir.Owner, dir.Reason)
			}
			// Migration jobs often run without storage credentials, so this is only a warning.
			if errors.Is(err, backend.ErrNoStorageAccess) {
				log.WarnContext(cmd.Context(), "some directories were not checked; the nodes will check them in the background. "+
					"If the nodes use the same storage credentials, allow them to list and read these directories, or requests for the affected tables will fail with 503", slog.Any("cause", err))
			} else if err != nil {
				return markFailure(fmt.Errorf("some directories could not be checked; rerun the command, or let the nodes check the rest: %w", err))
			}
			return nil
		},
	}
	cmd.Flags().BoolVar(&printOnly, "print", false, "print the SQL instead of running it")
	return cmd
}
