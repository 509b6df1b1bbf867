package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/onceberg/onceberg/cmd/server/internal/backend"
	"github.com/onceberg/onceberg/cmd/server/internal/logging"
)

func newReleaseClaimCommand(file *configFlag) *cobra.Command {
	return &cobra.Command{
		Use:   "release-claim CLAIM|DIRECTORY",
		Short: "Release the claim on a directory that a table no longer uses",
		Long: "release-claim releases a claim held by a staged or dropped table, or a claim on a table's\n" +
			"former directory. Identify the claim by the ID from an error message, or by its directory if\n" +
			"only one such claim matches. The nodes can keep running.\n\n" +
			"No files are deleted, so if the directory overlaps another table, that table's readers gain\n" +
			"access to them. A directory that holds files from any of its table's snapshots cannot be\n" +
			"released. Other namespaces can use the directory once the last credentials for it expire, or\n" +
			"after a second release-claim.\n\n" +
			"If a table is a registered copy of another, drop it without purging and release its claim.\n" +
			"Don't expire its snapshots or delete its files, because the other table uses them.\n\n" +
			"To take any other table out of a shared directory:\n\n" +
			"  1. Move the table to another directory.\n" +
			"  2. Rewrite its data files and manifests, and expire older snapshots.\n" +
			"  3. Release the old directory. This fails if any manifest is unreadable.\n" +
			"  4. Delete the table's files from the old directory.",
		Example: "  server release-claim --config server.yaml 019b2c6e-79b0-7cc3-98c4-dc0c0c07398f\n" +
			"  server release-claim --config server.yaml s3://lake/warehouse/orders-2024",
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			s, err := loadSettings(cmd, *file)
			if err != nil {
				return err
			}
			logging.NewStartup(s, cmd.ErrOrStderr()).Info("opening the catalog", backend.DatabaseAttr(s))
			log := logging.New(s, cmd.ErrOrStderr())
			claim, err := backend.ReleaseClaim(cmd.Context(), s, args[0], log)
			if err != nil {
				return markFailure(err)
			}
			owner := strings.Join(append(claim.Namespace, claim.Name), ".")
			log.InfoContext(cmd.Context(), "audit", "operation", "release-claim", "objects", []string{owner}, "folders", []string{claim.Location})
			fmt.Fprintf(cmd.OutOrStdout(), "released %q from %s %q\n", claim.Location, claim.Kind, owner)
			return nil
		},
	}
}
