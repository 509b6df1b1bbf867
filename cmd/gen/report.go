package main

import (
	"github.com/spf13/cobra"

	"github.com/onceberg/onceberg/generator/report"
)

func newReportCommand(c *config) *cobra.Command {
	var format string
	cmd := &cobra.Command{
		Use:   "report",
		Short: "List operations, their retry behavior, and spec repairs",
		Long: "report describes each operation that accepts a key: how each mode handles a retry after\n" +
			"a failure, how the caller's permissions are checked, which statuses are stored, and\n" +
			"which response fields are secret. It also lists the remaining operations and the\n" +
			"repairs that gen made to the spec, and prints every warning for every place.",
		Example: "  gen report\n" +
			"  gen report --spec openapi.yaml --format json | jq '.operations[] | select(.idempotent)'",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			settings, spec, err := c.readConfigAndSpec(cmd)
			if err != nil {
				return err
			}
			a, err := settings.Analyze(spec)
			if err != nil {
				return err
			}
			printWarnings(cmd, a.Warnings)
			warnAboutKeys(cmd.ErrOrStderr(), a.Plan, settings)
			return writeResult(cmd, format, report.New(a))
		},
	}
	cmd.Flags().StringVar(&format, "format", "text", "text or json")
	return cmd
}
