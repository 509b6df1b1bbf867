package main

import (
	"errors"
	"fmt"
	"html"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/onceberg/onceberg/generator"
	"github.com/onceberg/onceberg/generator/report"
	"github.com/onceberg/onceberg/internal/codegen/requestdiff"
)

// stopSignals are the signals that gen catches so that it never leaves its output half written.
var stopSignals = []os.Signal{os.Interrupt, syscall.SIGTERM, syscall.SIGHUP}

func newGenerateCommand(c *config) *cobra.Command {
	return &cobra.Command{
		Use:   "generate",
		Short: "Write the code (the default command)",
		Long: "generate writes the Go code for a spec. If it fails, no files change. It removes\n" +
			"obsolete generated files and never touches files that onceberg didn't generate.",
		Example: "  gen generate --spec rest-catalog-open-api.yaml --out catalog --package catalog\n" +
			"  curl -s https://example.com/openapi.json | gen generate --spec - --out api --package api",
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
			// Catch signals from here on. Unlike signal.Ignore, this still lets init see them.
			signal.Notify(make(chan os.Signal, 1), stopSignals...)
			if err := a.Write(files); err != nil {
				return err
			}
			fmt.Fprintf(cmd.OutOrStdout(), "%s; written to %s\n", report.Describe(a), settings.Out)
			printWarnings(cmd, a.BriefWarnings())
			warnAboutKeys(cmd.ErrOrStderr(), a.Plan, settings)
			warnAboutErrors(cmd.ErrOrStderr(), a.Plan, settings)
			warnAboutModels(cmd.ErrOrStderr(), settings)
			return nil
		},
	}
}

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
	return `"go generate ./..." (or "gen generate", if no file has a go:generate line for gen)`
}

func newReportCommand(c *config) *cobra.Command {
	var format string
	cmd := &cobra.Command{
		Use:   "report",
		Short: "List operations, their retry behavior, and spec repairs",
		Long: "report describes each operation that accepts a key: how each mode handles a retry after\n" +
			"a failure, how the caller's permissions are checked, which statuses are stored, and\n" +
			"which response fields are never stored. It also lists the remaining operations and the\n" +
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

// diffResult adds the request changes to the JSON of a report.Diff, which includes them only in its
// text output.
type diffResult struct {
	report.Diff
	Requests []requestdiff.Change `json:"requests"`
}

func newDiffCommand(c *config) *cobra.Command {
	var format string
	var exitCode bool
	cmd := &cobra.Command{
		Use:   "diff OLD NEW",
		Short: "Show how a spec update changes your Go code",
		Long: "diff lists operations that gain or lose the key, and changes that cause a request to be\n" +
			"rejected or routed to a different function. It then lists Go symbols that were added,\n" +
			"removed, or changed in type or value, followed by the spec changes, marking those that\n" +
			"may break clients or servers. Descriptions and examples are ignored.\n\n" +
			"Only the settings whose flags are listed below affect the comparison.",
		Example: "  gen diff rest-catalog-1.10.yaml rest-catalog-1.11.yaml",
		Args:    cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, files []string) error {
			settings, err := c.readConfig(cmd)
			if err != nil {
				return err
			}
			if slices.ContainsFunc(files, isParentProjectSpec) { // unrelated specs need no settings
				noteParentProject(cmd, settings.Source)
			}
			specs, err := analyzeVersions(cmd, files, settings)
			if err != nil {
				return err
			}
			diff, err := report.CompareWithCode(specs[0], specs[1])
			if err != nil {
				return err
			}
			printWarnings(cmd, specs[1].BriefWarnings())
			warnAboutNewMutations(cmd.ErrOrStderr(), specs[0].Plan, specs[1].Plan, settings)
			result := diffResult{diff, requestdiff.Compare(specs[0], specs[1])}
			if err := writeResult(cmd, format, result); err != nil {
				return err
			}
			if exitCode && len(diff.Changes)+len(diff.Go)+len(result.Requests) > 0 {
				return errFindings
			}
			return nil
		},
	}
	cmd.Flags().StringVar(&format, "format", "text", "text or json")
	showOnlySharedFlags(cmd,
		"config", "overlays", "rules", "header", "router", "models", "go-names", "only", "raw", "optional", "also", "except", "validate")
	cmd.Flags().BoolVar(&exitCode, "exit-code", false, "exit with status 1 if the specs differ")
	return cmd
}

// analyzeVersions analyzes the old and new specs for "gen diff".
func analyzeVersions(cmd *cobra.Command, files []string, settings generator.Settings) (specs [2]*generator.Analysis, err error) {
	var problems [2]error
	for i, file := range files {
		var text []byte
		if text, problems[i] = generator.ReadSpec(file, cmd.InOrStdin()); problems[i] == nil {
			settings.Spec = file
			specs[i], problems[i] = settings.AnalyzeForComparison(text)
		}
	}
	if err := errors.Join(problems[:]...); err != nil {
		return specs, err
	}
	// Overlays only have to match the new spec, since they may already have been updated for it.
	if err := specs[1].Read.UnmatchedTargets; err != nil {
		return specs, err
	}
	for _, id := range slices.Compact(slices.Sorted(slices.Values(settings.Only))) {
		if _, found := specs[1].Plan.Find(id); !found {
			specs[1].Warnings = append(specs[1].Warnings, fmt.Sprintf("%s: the new spec has no operation %s; remove it from %s",
				settings.Source.Name("only"), id, settings.Source.Where("only")))
		}
	}
	return specs, nil
}

func writeResult(cmd *cobra.Command, format string, result interface{ WriteText(io.Writer) error }) error {
	switch format {
	case "text":
		return result.WriteText(cmd.OutOrStdout())
	case "json":
		return report.WriteJSON(cmd.OutOrStdout(), result)
	case "html": // deprecated, so omitted from the help
		var text strings.Builder
		if err := result.WriteText(&text); err != nil {
			return err
		}
		const page = "<!DOCTYPE html>\n<html lang=\"en\">\n<meta charset=\"utf-8\">\n<title>%s</title>\n<pre>%s</pre>\n</html>\n"
		_, err := fmt.Fprintf(cmd.OutOrStdout(), page, cmd.CommandPath(), html.EscapeString(text.String()))
		return err
	}
	return fmt.Errorf("--format: %q is not text or json", format)
}
