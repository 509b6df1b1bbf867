package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/onceberg/onceberg/generator"
)

func newCheckCommand(c *config) *cobra.Command {
	return &cobra.Command{
		Use:   "check",
		Short: "Check that the generated code is up to date",
		Long: "check compares the code on disk with what generate would write, without changing it. If\n" +
			"any files differ, it lists them and exits with status 1.",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			settings, spec, err := c.readConfigAndSpec(cmd)
			if err != nil {
				return err
			}
			settings.Source.File = displayPath(settings.Source.File)
			a, files, err := settings.Render(spec)
			if err != nil {
				return err
			}
			printWarnings(cmd, a.BriefWarnings())
			warnAboutKeys(cmd.ErrOrStderr(), a.Plan, settings)
			stale, err := a.FindStale(files)
			if err != nil {
				return err
			}
			for _, file := range stale {
				fmt.Fprintf(cmd.OutOrStdout(), "%s/%s: %s\n", settings.Out, file.Name, file.Why)
			}
			if len(stale) > 0 {
				fmt.Fprintln(cmd.ErrOrStderr(), "gen: the generated code is stale; run", regenerateCommand(cmd, settings.Source))
				return errFindings
			}
			fmt.Fprintf(cmd.OutOrStdout(), "%s is up to date\n", settings.Out)
			return nil
		},
	}
}

// regenerateCommand tells the user how to regenerate the code that cmd found to be stale.
func regenerateCommand(cmd *cobra.Command, source generator.Source) string {
	// With the same flags, gen would write a second package next to the project's.
	if parentProjectAdvice(source) != "" && !cmd.Flags().Changed("out") {
		return fmt.Sprintf(`"gen generate" in %q, and then add --config to this command`, findParentProject("."))
	}
	if len(source.Flags) > 0 {
		return `"gen generate" with the same flags`
	}
	return `"go generate ./..." (or "gen generate", if no file has a go:generate line for gen); ` +
		`if that changes nothing, this gen may differ from the project's version, so use "go tool gen check"`
}
