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
			"repairs that gen made to the spec, and prints every warning for every place.\n\n" +
			"On a non-Iceberg API, the permission check is the nearest single-object GET up\n" +
			"the path, such as /orders/{id}, or else a fallback such as /Orders({id}) or\n" +
			"/orders/{id}.json. The guard can't use a GET that:\n\n" +
			"  - has no ID in its last segment, such as /account or /orders/{id}/notes, because many\n" +
			"    APIs let clients create objects but not list them\n" +
			"  - has an extension other than .json that the request lacks, such as .pdf or .{format};\n" +
			"    a parameter counts as an extension only if its name ends in \"format\"\n" +
			"  - requires additional parameters\n" +
			"  - would load the object that a DELETE removed\n" +
			"  - looks like a catalog's base path, because it ends before /namespaces or at {prefix}\n\n" +
			"The status of that GET decides what the retry gets:\n\n" +
			"  2xx, 410                     the replay\n" +
			"  405, 501                     the replay, if no parent path has a GET\n" +
			"  401                          401 or 500; a signed request is replayed, because its\n" +
			"                               signature isn't valid for the GET\n" +
			"  403                          500\n" +
			"  404                          500, since it may hide an object; a DELETE is replayed\n" +
			"  429, other 5xx, a timeout    503\n" +
			"  400 or 422 from a fallback   the result of the next GET, or else the replay\n" +
			"  anything else                an error without data, also for a redirect, a web page\n" +
			"                               or a handler that writes nothing",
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
