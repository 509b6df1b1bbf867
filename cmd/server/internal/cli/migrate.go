package cli

import (
	"fmt"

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
			"prints the SQL and does not connect to a database.",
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
			if err := backend.Migrate(cmd.Context(), s, logging.New(s, cmd.ErrOrStderr())); err != nil {
				return markFailure(err)
			}
			fmt.Fprintln(cmd.OutOrStdout(), "the tables are up to date")
			return nil
		},
	}
	cmd.Flags().BoolVar(&printOnly, "print", false, "print the SQL instead of running it")
	return cmd
}
