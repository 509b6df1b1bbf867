package main

import (
	"fmt"
	"os/signal"

	"github.com/spf13/cobra"

	"github.com/onceberg/onceberg/cmd/gen/internal/starter"
)

func newVendorCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "vendor [CLONE]",
		Short: "Copy onceberg into your module, so that it builds on other machines",
		Long: "vendor copies the library and its programs from a clone of onceberg to third_party/onceberg,\n" +
			"without tests and docs, and points the replace line of go.mod to the copy. Commit that folder.\n" +
			"Run vendor again to upgrade the copy. The default of CLONE is the clone that go.mod names,\n" +
			"or else the clone from which gen was built. In a workspace, all modules then use this copy.\n" +
			"If vendor fails or is interrupted, it restores all files.",
		Example: "  gen vendor\n" +
			"  go tool gen vendor ../onceberg && go generate ./...     upgrade the copy",
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := refuseSharedFlags(cmd); err != nil {
				return err
			}
			clone := ""
			if len(args) > 0 {
				clone = args[0]
			}
			ctx, stop := signal.NotifyContext(cmd.Context(), stopSignals...)
			defer stop()
			text, err := starter.Vendor(ctx, clone)
			fmt.Fprint(cmd.OutOrStdout(), text)
			return err
		},
	}
	showOnlySharedFlags(cmd)
	return cmd
}
