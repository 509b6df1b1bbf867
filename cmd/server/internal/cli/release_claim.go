package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/onceberg/onceberg/cmd/server/internal/backend"
	"github.com/onceberg/onceberg/cmd/server/internal/logging"
)

func newReleaseClaimCommand(file *string) *cobra.Command {
	return &cobra.Command{
		Use:   "release-claim CLAIM|FOLDER",
		Short: "End the claim on a folder that a table no longer uses",
		Long: "release-claim ends a claim of a staged or dropped table, or on an earlier folder of a table.\n" +
			"Name it by the ID in an error, or by its folder if only one such claim has that folder.\n" +
			"No file is deleted. If the folder overlaps with another table, the readers of that table\n" +
			"then reach its files. A folder with files of any snapshot of the table is refused.\n" +
			"Other namespaces can use the folder when its last credentials have expired, or after a\n" +
			"second release-claim. The nodes may keep running.",
		Example: "  server release-claim --config server.yaml 019b2c6e-79b0-7cc3-98c4-dc0c0c07398f\n" +
			"  server release-claim --config server.yaml s3://lake/warehouse/orders-2024",
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			s, err := loadSettings(cmd, *file)
			if err != nil {
				return err
			}
			log := logging.New(s, cmd.ErrOrStderr())
			claim, err := backend.ReleaseClaim(cmd.Context(), s, args[0], log)
			if err != nil {
				return markFailure(err)
			}
			owner := strings.Join(append(claim.Namespace, claim.Name), ".")
			log.InfoContext(cmd.Context(), "audit", "operation", "release-claim", "objects", []string{owner}, "folders", []string{claim.Location})
			fmt.Fprintf(cmd.OutOrStdout(), "released %q of the %s %q\n", claim.Location, claim.Kind, owner)
			return nil
		},
	}
}
