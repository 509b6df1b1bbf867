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
	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/plan"
	"github.com/onceberg/onceberg/generator/report"
	"github.com/onceberg/onceberg/internal/requestdiff"
	"github.com/onceberg/onceberg/internal/routername"
)

// stopSignals are the signals that must not end gen while only a part of the files is written.
var stopSignals = []os.Signal{os.Interrupt, syscall.SIGTERM, syscall.SIGHUP}

func newGenerateCommand(c *config) *cobra.Command {
	return &cobra.Command{
		Use:   "generate",
		Short: "Write the code (the default command)",
		Long: "generate writes the Go code for a spec. It replaces all files, or none if it fails.\n" +
			"It removes files of an earlier run that are no longer generated, and keeps all\n" +
			"files that onceberg did not generate.",
		Example: "  gen generate --spec rest-catalog-open-api.yaml --out catalog --package catalog\n" +
			"  curl -s https://example.com/openapi.json | gen generate --spec - --out api --package api",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			settings, spec, err := c.readConfigAndSpec(cmd)
			if err != nil {
				return err
			}
			a, files, err := settings.Render(spec)
			if err != nil {
				return err
			}
			// No signal ends the process from here on. Unlike signal.Ignore, this still lets init see the signal.
			signal.Notify(make(chan os.Signal, 1), stopSignals...)
			if err := a.Write(files); err != nil {
				return err
			}
			fmt.Fprintf(cmd.OutOrStdout(), "%s; written to %s\n", report.Describe(a), settings.Out)
			printWarnings(cmd, a)
			warnAboutKeys(cmd.ErrOrStderr(), a.Plan, settings)
			warnAboutErrors(cmd.ErrOrStderr(), a.Plan, settings)
			warnAboutJavaClient(cmd.ErrOrStderr(), a, settings)
			warnAboutModels(cmd.ErrOrStderr(), settings)
			return nil
		},
	}
}

func newCheckCommand(c *config) *cobra.Command {
	return &cobra.Command{
		Use:   "check",
		Short: "Check that the generated code is up to date",
		Long: "check compares the code on disk with the code that generate would write. It prints\n" +
			"the files that differ and exits with 1. It changes no file.",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			settings, spec, err := c.readConfigAndSpec(cmd)
			if err != nil {
				return err
			}
			a, files, err := settings.Render(spec)
			if err != nil {
				return err
			}
			printWarnings(cmd, a)
			warnAboutHiddenKeys(cmd.ErrOrStderr(), a.Plan, settings)
			stale, err := a.FindStale(files)
			if err != nil {
				return err
			}
			for _, file := range stale {
				fmt.Fprintf(cmd.OutOrStdout(), "%s/%s: %s\n", settings.Out, file.Name, file.Why)
			}
			if len(stale) > 0 {
				fmt.Fprintln(cmd.ErrOrStderr(), "gen: the generated code is stale; run", regenerateCommand(settings.Source))
				return errFindings
			}
			fmt.Fprintf(cmd.OutOrStdout(), "%s is up to date\n", settings.Out)
			return nil
		},
	}
}

// regenerateCommand describes the command that writes the code for which check has looked.
func regenerateCommand(source generator.Source) string {
	if len(source.Flags) > 0 {
		return `"gen generate" with the same flags`
	}
	return `"go generate ./..." (or "gen generate", if no file has a go:generate line for gen)`
}

func newReportCommand(c *config) *cobra.Command {
	var format string
	cmd := &cobra.Command{
		Use:   "report",
		Short: "List the operations, what their retries get, and the repairs",
		Long: "report describes each operation that accepts a key: what a retry after a failure gets in each\n" +
			"mode, how the caller's rights are checked, which statuses are stored, and which response fields\n" +
			"are never stored. It also lists the other operations, and what the generator repaired in the spec.",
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
			printWarnings(cmd, a)
			warnAboutKeys(cmd.ErrOrStderr(), a.Plan, settings)
			return writeResult(cmd, format, report.New(a))
		},
	}
	cmd.Flags().StringVar(&format, "format", "text", "text or json")
	return cmd
}

// diffResult adds the changes of requests to the JSON of a report.Diff, which has them only in its text.
type diffResult struct {
	report.Diff
	Requests []requestdiff.Change `json:"requests"`
}

func newDiffCommand(c *config) *cobra.Command {
	var format string
	var exitCode bool
	cmd := &cobra.Command{
		Use:   "diff OLD NEW",
		Short: "List what another version of the spec changes in your Go code",
		Long: "diff lists the operations that gain or lose the key, and the changes after which a request\n" +
			"is refused or reaches another function. Then it lists each Go symbol that is added,\n" +
			"removed, or changes its type or value, and then the changes of the spec. It marks those\n" +
			"that may break clients or servers. It ignores descriptions and examples.\n" +
			"Of the configuration it uses only the settings whose flags are listed below.",
		Example: "  gen diff rest-catalog-1.10.yaml rest-catalog-1.11.yaml",
		Args:    cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, files []string) error {
			settings, err := c.readConfig(cmd)
			if err != nil {
				return err
			}
			specs, err := analyzeVersions(cmd, files, settings)
			if err != nil {
				return err
			}
			diff, err := report.CompareWithCode(specs[0], specs[1])
			if err != nil {
				return err
			}
			printWarnings(cmd, specs[1])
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
	cmd.Flags().BoolVar(&exitCode, "exit-code", false, "exit with 1 if the specs differ")
	return cmd
}

// analyzeVersions analyses the old and the new spec of the command diff.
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
	// The overlays must fit the new spec. They may have been changed for it, and then need not fit the old spec.
	if err := specs[1].Read.UnmatchedTargets; err != nil {
		return specs, err
	}
	for _, id := range settings.Only {
		if _, found := specs[1].Plan.Find(id); !found {
			specs[1].Warnings = append(specs[1].Warnings, settings.Source.Name("only")+": the new spec has no operation "+id)
		}
	}
	return specs, nil
}

// printWarnings prints the warnings of an analysis to standard error.
func printWarnings(cmd *cobra.Command, a *generator.Analysis) {
	for _, warning := range a.Warnings {
		fmt.Fprintln(cmd.ErrOrStderr(), "gen: warning:", warning)
	}
}

// writeResult writes the result of a command as text or JSON.
func writeResult(cmd *cobra.Command, format string, result interface{ WriteText(io.Writer) error }) error {
	switch format {
	case "text":
		return result.WriteText(cmd.OutOrStdout())
	case "json":
		return report.WriteJSON(cmd.OutOrStdout(), result)
	case "html": // deprecated, and therefore not in the help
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

// warnAboutKeys warns about mutations that accept no key, about reads for which the spec declares a key, and
// about needless entries of c.Also.
func warnAboutKeys(w io.Writer, p *plan.Plan, c generator.Settings) {
	name := c.Source.Name
	idempotent := p.CountMutationsWithKey() > 0
	var mutations, reads []string
	for _, op := range p.Operations {
		idempotent = idempotent || op.Idempotent
		if !op.Idempotent && op.Mutates() && !slices.Contains(c.Except, op.ID) {
			mutations = append(mutations, op.ID)
		}
		if !op.Mutates() && strings.Count(op.DeclaredAt, "/") > 4 { // on the operation, not on its path
			reads = append(reads, op.ID)
		}
	}
	if len(mutations) > 0 && !idempotent {
		fmt.Fprintf(w, "gen: warning: no operation declares %s, so none is idempotent; "+
			"list operations under %s, or set %s to the name in the spec\n", p.KeyHeader, name("also"), name("header"))
	} else if len(mutations) > 0 {
		fmt.Fprintf(w, "gen: warning: these operations accept no %s, so a retry runs them again: %s; list each under %s or %s\n",
			p.KeyHeader, strings.Join(mutations, ", "), name("also"), name("except"))
	}
	if len(reads) > 0 {
		fmt.Fprintf(w, "gen: warning: reads ignore %s, although the spec declares it on %s\n", p.KeyHeader, strings.Join(reads, ", "))
	}
	warnAboutNeedlessAlso(w, p, c)
	warnAboutHiddenKeys(w, p, c)
}

// warnAboutHiddenKeys warns about the operations in c.Except for which the spec declares the key. A project lists
// operations there while its spec has no keys, and may forget them after an update.
func warnAboutHiddenKeys(w io.Writer, p *plan.Plan, c generator.Settings) {
	var hidden []string
	for _, op := range p.Operations {
		if op.DeclaresKey() && slices.Contains(c.Except, op.ID) {
			hidden = append(hidden, op.ID)
		}
	}
	if len(hidden) > 0 {
		fmt.Fprintf(w, "gen: warning: %s hides the %s that the spec declares, so a retry runs these operations again: %s; "+
			"remove each from %[1]s\n",
			c.Source.Name("except"), p.KeyHeader, strings.Join(hidden, ", "))
	}
}

// warnAboutJavaClient names the missing setting without which Iceberg's Java client cannot retry the creation of a view.
// The client sends a key with it, although Iceberg's spec declares none.
func warnAboutJavaClient(w io.Writer, a *generator.Analysis, c generator.Settings) {
	op, found := a.Plan.Find("createView")
	if !found || a.Read.Lookup(document.SchemaPointer("CreateViewRequest")) == nil {
		return
	}
	if !op.Idempotent && a.Plan.CountMutationsWithKey() > 0 && !slices.Contains(c.Except, op.ID) {
		fmt.Fprintf(w, "gen: warning: Iceberg's Java client sends a key with createView, and retries it; "+
			"set %s%s\n", c.Source.WithValue("also", "[createView]"), c.Source.InFile("also"))
	}
}

// hasModels reports whether the generated code has more than the table of operations.
func hasModels(c generator.Settings) bool { return c.Router != routername.None }

// warnAboutModels warns if the project has not chosen a version of the Go types.
func warnAboutModels(w io.Writer, c generator.Settings) {
	if c.Models == 0 && hasModels(c) {
		fmt.Fprintf(w, "gen: warning: %s is not set, so the Go types drop the members that the spec does not declare; "+
			"set %s%s, or %s to keep the types of existing code\n",
			c.Source.Name("models"), c.Source.WithValue("models", "2"), c.Source.InFile("models"), c.Source.WithValue("models", "1"))
	}
}

// warnAboutErrors warns if the guard's errors would not have the form that the spec declares.
func warnAboutErrors(w io.Writer, p *plan.Plan, c generator.Settings) {
	hasOwnForm := func(op plan.Operation) bool {
		return op.ErrorMediaType != "" && !strings.HasPrefix(op.ErrorMediaType, plan.ProblemType)
	}
	if !slices.ContainsFunc(p.Operations, hasOwnForm) {
		return
	}
	hint := ""
	if c.Models != 2 && hasModels(c) {
		hint = ", and " + c.Source.WithValue("models", "2") + " for their Go types"
	}
	fmt.Fprintf(w, "gen: note: the spec has its own error bodies; set runtime.Config.ErrorBody to give all errors this form%s\n", hint)
}

// warnAboutNeedlessAlso warns about the operations in c.Also for which the spec declares the key.
func warnAboutNeedlessAlso(w io.Writer, p *plan.Plan, c generator.Settings) {
	for _, id := range c.Also {
		if op, _ := p.Find(id); op.DeclaresKey() {
			fmt.Fprintf(w, "gen: warning: the spec declares %s for %s; remove %[2]s from %[3]s\n", p.KeyHeader, id, c.Source.Name("also"))
		}
	}
}

// warnAboutNewMutations warns about mutations that accept no key in the new spec, if the old spec does not have
// them or declares the key for them.
func warnAboutNewMutations(w io.Writer, old, new *plan.Plan, c generator.Settings) {
	for _, op := range new.Operations {
		before, exists := old.Find(op.ID)
		lacksKey := op.Mutates() && !op.Idempotent
		lackedKeyBefore := exists && !before.Idempotent
		isListed := slices.Contains(c.Also, op.ID) || slices.Contains(c.Except, op.ID)
		if lacksKey && !lackedKeyBefore && !isListed {
			fmt.Fprintf(w, "gen: warning: the new spec has no %s for %s, so a retry runs it again\n", new.KeyHeader, op.ID)
		}
	}
	warnAboutNeedlessAlso(w, new, c)
	warnAboutHiddenKeys(w, new, c)
}
