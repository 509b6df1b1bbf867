package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/onceberg/onceberg/cmd/gen/internal/starter"
)

func newVendorCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "vendor [CLONE]",
		Short: "Copy onceberg into your module, so that it builds on other machines",
		Long: "vendor copies the library, its commands and its manual, without tests, from a clone of\n" +
			"onceberg to third_party/onceberg, and points the replace directive in go.mod at the\n" +
			"copy. Commit that directory, and run vendor again to upgrade it. It lists the direct\n" +
			"requirements and tools whose versions change, but not indirect ones.\n\n" +
			"CLONE defaults to the clone named in go.mod, or else the one gen was built from. In a\n" +
			"workspace, vendor updates go.work so that all modules use the copy; run it in each module\n" +
			"that you also build outside the workspace. If vendor fails or is interrupted, it restores\n" +
			"all files.",
		Example: "  gen vendor\n" +
			"  go tool gen vendor ../onceberg && go generate ./...",
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := rejectSharedFlags(cmd); err != nil {
				return err
			}
			clone := ""
			if len(args) > 0 {
				clone = args[0]
			}
			ctx, stop := moduleChangeContext(cmd)
			defer stop()
			text, err := starter.Vendor(ctx, clone)
			fmt.Fprint(cmd.OutOrStdout(), text)
			return err
		},
	}
	showOnlySharedFlags(cmd)
	return cmd
}
