package render

import (
	"fmt"
	"io"
	"strings"
)

// WriteMarkdown writes a summary of the report as Markdown: the grades, the root causes, and the
// failures that the baseline does not contain.
func (r *Report) WriteMarkdown(w io.Writer) error {
	var out strings.Builder
	fmt.Fprintf(&out, "## %s\n\n**%s**\n\n| | result | failed cases | tested |\n|---|---|---|---|\n", r.Title, r.Conclusion)
	for _, g := range r.Grades {
		fmt.Fprintf(&out, "| %s | %s | %d of %d | %s |\n", g.Name, g.Status, g.Fail, g.Total, g.Coverage)
	}
	section := func(title string, items []string) {
		if len(items) > 0 {
			fmt.Fprintf(&out, "\n### %s\n\n", title)
		}
		for _, item := range items {
			fmt.Fprintf(&out, "- %s\n", codeSpan(item))
		}
	}
	section("Root causes", r.Causes)
	for i, result := range r.unexplainedFailures() {
		if i == 0 {
			out.WriteString("\n### Failures\n\n")
		}
		fmt.Fprintf(&out, "- %s %s\n", codeSpan(fmt.Sprintf("%s (%s): %s", result.Name(), result.Label(), result.Finding)), result.Definition.Link())
		if n := len(result.Commands); n > 0 && n <= maxTextCommands {
			fmt.Fprintf(&out, "\n%s\n", result.Script("      ")) // an indented code block, which no text can close
		}
	}
	section("Advertised, but not tested", r.Untested)
	section("Fixed", r.Fixed)
	if known := r.Summary.Known; known > 0 {
		fmt.Fprintf(&out, "\nKnown from the baseline: %d\n", known)
	}
	_, err := io.WriteString(w, out.String())
	return err
}

// maxAnnotations is the number of errors that GitHub shows for a step.
const maxAnnotations = 10

// WriteAnnotations writes the root causes and failures as annotations for GitHub Actions.
func (r *Report) WriteAnnotations(w io.Writer) error {
	var lines []string
	add := func(kind, title, text string) {
		lines = append(lines, fmt.Sprintf("::%s title=%s::%s\n", kind, title, strings.ReplaceAll(Plain(text), "%", "%25")))
	}
	for _, cause := range r.Causes {
		kind := "error"
		if r.ExitCode == 0 {
			kind = "notice"
		}
		add(kind, "conform", cause)
	}
	for _, result := range r.unexplainedFailures() {
		add("error", "conform "+result.Name(), result.Finding)
	}
	_, err := io.WriteString(w, strings.Join(lines[:min(len(lines), maxAnnotations)], ""))
	return err
}

// unexplainedFailures returns the results that fail the run, except for those with a root cause that
// Causes contains.
func (r *Report) unexplainedFailures() (failures []Result) {
	for _, result := range r.Problems() {
		if result.FailsRun && !result.HasRootCause {
			failures = append(failures, result)
		}
	}
	return failures
}
