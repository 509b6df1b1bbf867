package conformance

import (
	"fmt"
	"io"
	"strings"

	"github.com/onceberg/onceberg/conformance/internal/keys"
	"github.com/onceberg/onceberg/conformance/internal/render"
	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
)

// WriteShortText writes the report that the conform command prints by default: each distinct
// problem once, with a curl reproduction, followed by the counts, the untested parts and the
// verdict. Known problems and quality findings are only summarized, unless their cases were
// selected with Options.Only.
func (r *Report) WriteShortText(w io.Writer) error { return r.content().WriteShortText(w) }

// WriteText writes the full listing that "conform --verbose" prints. It adds each distinct finding
// to what WriteShortText shows and, unless a baseline was applied, the reasons for skips and a
// table of all results.
func (r *Report) WriteText(w io.Writer) error { return r.content().WriteText(w) }

// WriteHTML writes the report as a self-contained HTML page.
func (r *Report) WriteHTML(w io.Writer) error { return r.content().WriteHTML(w) }

// WriteJUnit writes the report as JUnit XML, with one test suite per operation. Inconclusive cases
// are reported as errors. Quality failures and failures listed in the baseline are reported as
// passing, with the finding in the test output.
func (r *Report) WriteJUnit(w io.Writer) error { return r.content().WriteJUnit(w) }

// WriteMarkdown writes a Markdown summary: the grades, the problems that keep the run from passing,
// and one line for each remaining problem.
func (r *Report) WriteMarkdown(w io.Writer) error { return r.content().WriteMarkdown(w) }

// WriteAnnotations writes the root causes and failures as annotations for GitHub Actions.
func (r *Report) WriteAnnotations(w io.Writer) error { return r.content().WriteAnnotations(w) }

// WriteJSON writes the report as JSON.
func (r *Report) WriteJSON(w io.Writer) error {
	content := r.content()
	return render.WriteJSON(w, struct {
		Summary    Summary            `json:"summary"`
		Grades     []Grade            `json:"grades"`
		Causes     []string           `json:"causes,omitempty"`
		SameErrors []render.SameError `json:"same_errors,omitempty"`
		Findings   [][]string         `json:"findings,omitempty"` // case names, grouped by probable cause
		*Report
	}{r.Summary(), r.Grades(), r.rootCauses(), content.SameErrors(), rest.Map(content.Findings(), render.Names), r})
}

// WriteCases lists Run's cases as text.
func WriteCases(w io.Writer) error { return render.WriteCases(w, keys.Descriptions(), nil) }

// content converts the report to its renderable form, with all verdicts computed.
func (r *Report) content() *render.Report {
	c := &render.Report{
		Title: "Idempotency-Key conformance", Server: r.Server, Advertised: r.describeAdvertised(),
		Started: r.Started, Duration: r.Duration, Conclusion: r.Conclusion(), ExitCode: r.ExitCode(),
		Summary: render.Summary(r.Summary()), Cases: rest.Map(r.Cases, Case.description),
		Leftovers: r.Leftovers, Fixed: r.Fixed, Interrupted: r.Interrupted, Unreachable: r.Unreachable, Untested: r.Untested, Unchecked: r.Unchecked,
		HasBaseline: r.HasBaseline, IsSelection: len(r.Only) > 0, Hint: r.hint(),
	}
	switch r.Suite {
	case ClusterSuite:
		c.Title, c.OwnCases, c.Advertised = "Iceberg REST cluster conformance", true, "Nodes: "+strings.Join(r.Nodes, ", ")
	case CatalogSuite:
		c.Title, c.OwnCases = "Iceberg REST catalog conformance", true
	default:
		c.Causes = r.rootCauses()
	}
	for _, g := range r.Grades() {
		c.Grades = append(c.Grades, render.Grade{
			Name: g.Name, Status: string(g.Status), Line: g.format(r.knownNote(g)), Fail: g.Fail, Total: g.Total, Coverage: g.Coverage,
		})
	}
	c.Notes = r.notes()
	for _, op := range r.Operations {
		c.Operations = append(c.Operations, render.Operation{ID: op.ID, Method: op.Method, Path: op.Path, Advertised: op.Advertised})
	}
	for _, result := range r.Results {
		content := result.content()
		content.Definition, content.HasRootCause = r.caseOf(result).description(), r.hasRootCause(result)
		content.Variants = keys.FailedForms(result.Operation, result.Case, result.Symptoms)
		r.adjustReproduction(&content, result.NeedsLoad)
		c.Results = append(c.Results, content)
	}
	return c
}

func (r Result) content() render.Result {
	return render.Result{
		Level: runner.Level(r.Level), Status: runner.Status(r.Status), Finding: r.Finding, Duration: r.Duration,
		Commands: r.Commands, Harm: runner.Harm(r.Harm), Symptoms: r.Symptoms, ErrorStatus: r.ErrorStatus, ErrorType: r.ErrorType,
		Exchanges: rest.Map(r.Exchanges, func(e Exchange) rest.Exchange { return rest.Exchange(e) }),
		Operation: r.Operation, Case: r.Case, Known: r.Known, FailsRun: r.FailsRun(), PreventsPass: r.preventsPass(),
		IsNewCase: r.NewCase, IsUnsteady: r.Intermittent, SavedSignature: r.Signature,
	}
}

// describeAdvertised returns a sentence about the features that the server advertises.
func (r *Report) describeAdvertised() string {
	advertised := tally{}
	for _, op := range r.Operations {
		advertised.add(op.ID, op.Advertised)
	}
	operations := advertised.format("operations")
	if r.DefaultEndpoints {
		operations = "no endpoints, so clients assume " + operations
	}
	if r.Suite == CatalogSuite {
		return "The server advertises " + operations + "."
	}
	lifetime := "no key lifetime"
	if r.Lifetime != "" {
		lifetime = "a key lifetime of " + r.Lifetime
	}
	return fmt.Sprintf("The server advertises %s and %s that accept a key.", lifetime, operations)
}
