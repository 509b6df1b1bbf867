package render

import (
	"fmt"
	"io"
	"strings"
)

// maxMarkdownItems limits the length of lists that don't affect the exit code.
const maxMarkdownItems = 20

// WriteMarkdown writes a Markdown summary: the grades, the problems that keep the run from passing,
// and one line for each remaining problem.
func (r *Report) WriteMarkdown(w io.Writer) error {
	var out strings.Builder
	fmt.Fprintf(&out, "## %s\n\n**%s**\n\n%s\n\n| | result | failed cases | tested |\n|---|---|---|---|\n", r.Title, r.Conclusion, r.Totals())
	for _, g := range r.Grades {
		fmt.Fprintf(&out, "| %s | %s | %d of %d | %s |\n", g.Name, g.Status, g.Fail, g.Total, g.Coverage)
	}
	writeSections(&out, section{"Root causes", r.RootCauses()}, section{sameErrorsTitle, r.SameErrorLines()})
	title := ""
	groups := r.blockingProblems()
	isDetailed := selectDetailed(groups)
	for i, group := range groups {
		result, next := group[0], "Inconclusive"
		if result.FailsRun {
			next = "Failures"
		}
		if next != title {
			title = next
			fmt.Fprintf(&out, "\n### %s\n\n", title)
		}
		out.WriteString("- ")
		if cause := result.Cause(); cause.Title != "" {
			fmt.Fprintf(&out, "**%s.** %s %s ", cause.Title, cause.Why, cause.Advice)
		}
		finding := fmt.Sprintf("%s (%s): %s", joinNames(group), result.Label(), result.Finding)
		fmt.Fprintf(&out, "%s %s\n", codeSpan(finding), result.Rule().Link())
		if reproduced := example(group); reproduced.hasShortScript() && isDetailed[i] {
			// Use an indented code block, which no text can close.
			fmt.Fprintf(&out, "\n%s\n", reproduced.Script("      "))
		}
	}
	writeSections(&out, r.minorSections(maxMarkdownItems)...)
	writeSections(&out, limited("Advertised, but not tested", r.Untested, maxMarkdownItems),
		limited("In the baseline, but not checked by this run", r.Unchecked, maxMarkdownItems),
		limited("Fixed", r.Fixed, maxMarkdownItems), limited("Not removed", r.Leftovers, maxMarkdownItems))
	_, err := io.WriteString(w, out.String())
	return err
}

func writeSections(out *strings.Builder, sections ...section) {
	for _, s := range sections {
		if len(s.items) > 0 {
			fmt.Fprintf(out, "\n### %s\n\n", s.title)
		}
		for _, item := range s.items {
			fmt.Fprintf(out, "- %s\n", codeSpan(item))
		}
	}
}

// maxAnnotations is the number of errors that GitHub shows for a step.
const maxAnnotations = 10

// WriteAnnotations writes GitHub Actions annotations: errors for the problems that keep the run
// from passing, and a warning if cleanup left objects behind.
func (r *Report) WriteAnnotations(w io.Writer) error {
	var lines []string
	add := func(kind, title, text string) {
		lines = append(lines, fmt.Sprintf("::%s title=%s::%s\n", kind, title, strings.ReplaceAll(Plain(text), "%", "%25")))
	}
	for _, cause := range r.RootCauses() {
		kind := "error"
		if r.ExitCode == 0 {
			kind = "notice"
		}
		add(kind, "conform", cause)
	}
	for _, line := range r.SameErrorLines() {
		add("error", "conform", line)
	}
	for _, group := range r.blockingProblems() {
		if others := filter(group, func(result Result) bool { return result.Blocks() && !result.HasRootCause }); len(others) > 0 {
			add("error", "conform "+groupName(others), others[0].Finding)
		}
	}
	lines = lines[:min(len(lines), maxAnnotations)]
	if len(r.Leftovers) > 0 {
		add("warning", "conform", "Not removed: "+strings.Join(limited("", r.Leftovers, maxAnnotations).items, "; "))
	}
	_, err := io.WriteString(w, strings.Join(lines, ""))
	return err
}
