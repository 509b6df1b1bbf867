package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/onceberg/onceberg/conformance"
	"github.com/onceberg/onceberg/internal/durations"
)

func newEngineCommand(exitCode *int) *cobra.Command {
	s := &settings{}
	var catalog string
	var engine conformance.Engine
	command := &cobra.Command{
		Use:   "engine --catalog URL --check 'QUERY COMMAND' -- WRITE COMMAND",
		Short: "Test whether a query engine writes its rows once after a lost response",
		Long: "conform engine runs the write command several times. Each time another fault affects the\n" +
			"commit, before or after the catalog applies it. Then it counts the rows.\n\n" +
			"The write command creates a table and writes rows to it. The check command reads the table\n" +
			"with the same engine and prints the number of rows in its last line. It must fetch the rows,\n" +
			"because engines can run count(*) without the data files.\n\n" +
			"The faults affect the first append to a table, and then the second. For this, the write\n" +
			"command must append twice, or append again if the table exists.\n\n" +
			"Both commands get these environment variables:\n\n" +
			"  CONFORM_URL        the URL of the catalog, without /v1; requests must use this URL\n" +
			"  CONFORM_NAMESPACE  a namespace, which exists\n" +
			"  CONFORM_TABLE      the name of the table, which does not exist at first\n\n" +
			"The exit code is 0 if all rows are written once in each run, 1 if rows are written twice or\n" +
			"lost, the table is unreadable, or the write command fails although it has written them, and 2\n" +
			"if the test is inconclusive. A command may fail if its commit did not reach the catalog.",
		Example:       "  conform engine --catalog http://localhost:8181 --check 'python count.py' -- python write.py",
		SilenceErrors: true,
		SilenceUsage:  true,
		RunE: func(c *cobra.Command, args []string) error {
			if catalog == "" {
				return errors.New("--catalog is missing; see conform engine --help")
			}
			if err := s.validateFiles(); err != nil {
				return err
			}
			target, err := s.target(catalog)
			if err != nil {
				return err
			}
			engine.Write = args
			engine.OnResult = func(r conformance.EngineResult) {
				fmt.Fprintf(c.ErrOrStderr(), "conform: %s: %s\n", r.Title, r.Outcome)
			}
			defer context.AfterFunc(c.Context(), func() {
				fmt.Fprintln(c.ErrOrStderr(), "conform: interrupted, removing the namespace. Interrupt again to quit immediately.")
			})()
			report, err := conformance.RunEngine(c.Context(), target, engine)
			if err != nil {
				return err
			}
			*exitCode = report.ExitCode()
			return s.writeReport(report, c.OutOrStdout(), c.ErrOrStderr())
		},
	}
	f := command.Flags()
	f.SortFlags = false
	f.StringVar(&catalog, "catalog", "", "`URL` of the catalog, without /v1")
	f.StringVar(&engine.Check, "check", "", "shell `command` that prints the number of rows")
	f.Var(durations.NewFlag(&engine.Timeout, conformance.DefaultEngineTimeout), "timeout", "time limit for a command")
	f.Var(durations.NewFlag(&engine.Delay, conformance.DefaultEngineDelay), "delay",
		"delay, longer than the engine waits")
	f.BoolVar(&engine.FirstAppendOnly, "first-append-only", false, "do not disturb a second append")
	s.addTargetFlags(f)
	s.addReportFlags(f)
	return command
}
