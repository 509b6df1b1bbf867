package main

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"github.com/onceberg/onceberg/generator"
	"github.com/onceberg/onceberg/generator/report"
)

// diffResult is a report.Diff whose text output depends on --brief.
type diffResult struct {
	report.Diff
	brief bool
}

func (r diffResult) WriteText(w io.Writer) error {
	if r.brief {
		return r.WriteBrief(w)
	}
	return r.Diff.WriteText(w)
}

func newDiffCommand(c *config) *cobra.Command {
	var format string
	var brief, exitCode bool
	cmd := &cobra.Command{
		Use:   "diff OLD NEW",
		Short: "Show how a spec update changes your Go code",
		Long: "diff lists operations that gain or lose the key, and changes that cause a request to be\n" +
			"rejected or routed to a different function. It then lists Go symbols that were added,\n" +
			"removed, or changed in type or value, followed by the spec changes, marking those that\n" +
			"may break clients or servers. Descriptions and examples are ignored. A warning names each\n" +
			"new update action or requirement that package metadata doesn't implement.\n\n" +
			"Only the settings whose flags are listed below affect the comparison. The secret and\n" +
			"stored fields affect only the lines that name what an operation doesn't store.",
		Example: "  gen diff rest-catalog-1.10.yaml rest-catalog-1.11.yaml",
		RunE: func(cmd *cobra.Command, files []string) error {
			if len(files) != 2 {
				return fmt.Errorf("expected two files, the old spec and the new spec, got %d; run gen diff OLD NEW", len(files))
			}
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
			if err := warnAboutNewSteps(cmd.ErrOrStderr(), specs[0], specs[1]); err != nil {
				return err
			}
			if err := writeResult(cmd, format, diffResult{diff, brief}); err != nil {
				return err
			}
			if exitCode && len(diff.Changes)+len(diff.Go)+len(diff.Requests) > 0 {
				return errFindings
			}
			return nil
		},
	}
	cmd.Flags().StringVar(&format, "format", "text", "text or json")
	showOnlySharedFlags(cmd,
		"config", "overlays", "rules", "header", "router", "go-names", "only", "raw", "optional", "also", "except", "validate",
		"secret-fields", "stored-fields")
	cmd.Flags().BoolVar(&brief, "brief", false,
		"fit text output on one screen: name what may break and new operations and fields, and count the rest")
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
