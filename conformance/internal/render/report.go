// Package render writes reports as text, Markdown, annotations, HTML, JSON and JUnit XML. It only
// formats verdicts, which package conformance computes. Start with Report.
//
// Any string in a report may come from the server under test, so each format escapes strings to
// keep them from being interpreted as markup, terminal control sequences or CI commands.
package render

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
)

// Report is the renderable form of conformance.Report, which documents most of the fields.
type Report struct {
	Title, Server string
	// OwnCases is true if each operation has its own cases, and false if operations and cases form
	// a matrix.
	OwnCases bool
	// Advertised is a sentence about the features that the server advertises.
	Advertised          string
	Started             time.Time
	Duration            time.Duration
	Conclusion          string
	ExitCode            int
	Summary             Summary
	Grades              []Grade
	Causes              []string
	Notes               []Note
	Cases               []runner.Description
	Operations          []Operation
	Results             []Result
	Leftovers, Fixed    []string
	Untested, Unchecked []string
	Interrupted         bool
	Unreachable         string
	HasBaseline         bool
	// IsSelection is true if the cases were selected with Options.Only, in which case the text
	// report shows every problem in full.
	IsSelection bool
	// Hint is advice for a run whose cases could not be prepared, or "".
	Hint string

	findings [][]Result // computed by the first call of Findings
}

// Summary contains the number of results of each kind.
type Summary struct{ Pass, Fail, Known, Quality, Inconclusive, Skipped int }

// Grade is the result for a group of cases. Line is the grade formatted as a single line.
type Grade struct {
	Name, Status, Coverage, Line string
	Fail, Total                  int
}

// Note explains why cases were skipped, or remarks on passing cases.
type Note struct {
	Status, Finding string
	Cases           []string // as OPERATION/CASE
}

// CaseNames names the first case and counts the rest, as in "createTable/etag and 3 more".
func (n Note) CaseNames() string {
	if len(n.Cases) == 1 {
		return n.Cases[0]
	}
	return fmt.Sprintf("%s and %d more", n.Cases[0], len(n.Cases)-1)
}

// Operation is an operation in the spec.
type Operation struct {
	ID, Method, Path string
	Advertised       bool
}

// Result is the result of a case for an operation.
type Result struct {
	runner.Result
	Operation, Case               string
	Definition                    runner.Description
	Known, FailsRun, PreventsPass bool
	// HasRootCause is true if Report.Causes explains the result.
	HasRootCause bool
	// IsNewCase is true if the baseline lists passing cases but has no entry for this one.
	IsNewCase bool
	// IsUnsteady is true if a race case did worse than the baseline in only some repetitions.
	IsUnsteady bool
	// SavedSignature is conformance.Result.Signature.
	SavedSignature string
	// NeedsConform is true if curl can't reproduce the problem, so Commands runs conform instead.
	NeedsConform bool
	// MayPass is true if the script shows the problem only with the right timing or load.
	MayPass bool
	// Variants describes the request variants that failed, if the case tests only variants.
	Variants []string
}

// Name returns OPERATION/CASE.
func (r Result) Name() string { return r.Operation + "/" + r.Case }

// IsProblem reports whether the case failed, is inconclusive, or is a lost feature.
func (r Result) IsProblem() bool {
	return r.FailsRun || r.Status == runner.Fail || r.Status == runner.Inconclusive
}

// Details returns the source of the case and its requests, as plain text.
func (r Result) Details() string {
	var text strings.Builder
	if cause := r.Cause(); cause.Title != "" {
		fmt.Fprintf(&text, "%s. %s %s\n", cause.Title, cause.Why, cause.Advice)
	}
	if rule := r.Rule(); rule.Source != "" {
		text.WriteString(citation(rule) + "\n" + rule.Link() + "\n")
	}
	for _, e := range r.Exchanges {
		text.WriteString(Plain(e.String()) + "\n")
	}
	return text.String() + r.Script("")
}

// Script returns the commands that reproduce the finding, as indented lines of plain text.
func (r Result) Script(indent string) string {
	var text strings.Builder
	for _, command := range r.Commands {
		text.WriteString(indent + quoteComment(Plain(command)) + "\n")
	}
	return text.String()
}

// commentedCommand splits a shell line at its first unquoted #.
var commentedCommand = regexp.MustCompile(`^((?:\\.|'[^']*'|"(?:\\.|[^"\\])*"|[^\\'"#])*?) ?# (.*)$`)

// quoteComment turns a line's comment into an argument of the no-op command ":". An interactive zsh
// doesn't recognize comments, and would evaluate their text, which may come from the server.
func quoteComment(line string) string {
	match := commentedCommand.FindStringSubmatch(line)
	if match == nil {
		return line
	}
	command, comment := match[1], match[2]
	if command != "" && !strings.HasSuffix(command, "&") {
		command += ";"
	}
	quoted := `"` + comment + `"` // keeps a suggested command's single quotes intact
	if strings.ContainsAny(comment, "\"$`\\!") {
		quoted = rest.Quote(comment)
	}
	return strings.TrimSpace(command + " : " + quoted)
}

// Label returns the level and the harm, such as "must, lost data".
func (r Result) Label() string {
	label := string(r.Level)
	if r.Harm != "" {
		label += ", " + strings.ReplaceAll(string(r.Harm), "-", " ")
	}
	if r.Known {
		label += ", known"
	}
	return label
}

// citation returns the source of a case, with its sentence if it has one.
func citation(c runner.Description) string {
	if c.Sentence == "" {
		return "(" + c.Source + ")"
	}
	return fmt.Sprintf("%s (%s)", c.Sentence, c.Source)
}

// Result returns the result of a case for an operation, or nil if it was not selected.
func (r *Report) Result(operation, caseID string) *Result {
	i := slices.IndexFunc(r.Results, func(result Result) bool { return result.Operation == operation && result.Case == caseID })
	if i < 0 {
		return nil
	}
	return &r.Results[i]
}

// Group contains the results of an operation, or of the whole server.
type Group struct {
	Operation
	Results []Result
}

// Groups returns a group for each operation that has results.
func (r *Report) Groups() (groups []Group) {
	for _, op := range append([]Operation{{ID: runner.ServerWide, Advertised: true}}, r.Operations...) {
		if results := filter(r.Results, func(result Result) bool { return result.Operation == op.ID }); len(results) > 0 {
			groups = append(groups, Group{op, results})
		}
	}
	return groups
}

// RoundedDuration returns the run's duration, rounded to a tenth of a second.
func (r *Report) RoundedDuration() time.Duration { return r.Duration.Round(100 * time.Millisecond) }
