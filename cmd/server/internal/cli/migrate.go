package cli

import (
	"errors"
	"fmt"
	"log/slog"

	"github.com/spf13/cobra"

	"github.com/onceberg/onceberg/cmd/server/internal/backend"
	"github.com/onceberg/onceberg/cmd/server/internal/logging"
)

func newMigrateCommand(file *string) *cobra.Command {
	var printOnly bool
	cmd := &cobra.Command{
		Use:   "migrate",
		Short: "Create or update the tables in the databases",
		Long: "migrate creates or updates the tables of the catalog in the database of catalog.dsn, and\n" +
			"those of the idempotency records in the database of idempotency.sql.dsn, or else in the\n" +
			"catalog's database. Several processes may run it at the same time. With --print it\n" +
			"prints the SQL and does not connect to a database.\n\n" +
			"With catalog.vending.role, it also checks the folders that tables have named under an\n" +
			"earlier release, such as write.data.path. It lists those that credentials will not cover.\n" +
			"It fails if the storage is unavailable for a folder, but not if it has no keys for the storage.",
		Example: "  server migrate --catalog.dsn postgres://catalog@db/catalog\n" +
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
			log := logging.New(s, cmd.ErrOrStderr())
			if err := backend.Migrate(cmd.Context(), s, log); err != nil {
				return markFailure(err)
			}
			fmt.Fprintln(cmd.OutOrStdout(), "the tables are up to date")
			refused, err := backend.CheckFolders(cmd.Context(), s, log)
			for _, folder := range refused {
				fmt.Fprintf(cmd.OutOrStdout(), "no credentials for %q of %q: %q\n", folder.Location, folder.Owner, folder.Reason)
			}
			if errors.Is(err, backend.ErrNoStorageAccess) { // a job that migrates often has no keys for the storage
				log.WarnContext(cmd.Context(), "not all folders were checked; the nodes check the rest in the background. "+
					"If they have the same keys, allow them to list and read these folders, or requests for the tables get 503", slog.Any("cause", err))
			} else if err != nil {
				return markFailure(fmt.Errorf("not all folders were checked; run the command again, or let the nodes check the rest: %w", err))
			}
			return nil
		},
	}
	cmd.Flags().BoolVar(&printOnly, "print", false, "print the SQL instead of running it")
	return cmd
}
