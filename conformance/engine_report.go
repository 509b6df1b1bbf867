package conformance

import (
	"io"
	"strings"
	"time"

	"github.com/onceberg/onceberg/conformance/internal/render"
	"github.com/onceberg/onceberg/conformance/internal/rest"
)

// EngineReport is the result of RunEngine: for each fault, whether the engine's rows were written
// once.
type EngineReport struct {
	// Catalog is the URL of the catalog.
	Catalog string `json:"catalog"`
	// Write is the write command.
	Write    []string      `json:"write"`
	Started  time.Time     `json:"started"`
	Duration time.Duration `json:"duration_ns"`
	// Results holds the fault-free run and one run per fault, followed by the same runs for the
	// second append, whose Fault starts with "second-". If Fault contains "unapplied-", the first
	// attempt never reaches the catalog.
	Results []EngineResult `json:"results"`
	// NoSecondAppend is the reason why no second append was tested, or "".
	NoSecondAppend string `json:"no_second_append,omitempty"`
	// Leftovers describes the objects that the run could not remove.
	Leftovers []string `json:"leftovers,omitempty"`
	// Interrupted is true if the context ended before the run was complete.
	Interrupted bool `json:"interrupted,omitempty"`
}

// EngineResult is the result of running the write command with one fault.
type EngineResult struct {
	// Fault is the ID of the fault, and Title describes it.
	Fault   string  `json:"fault"`
	Title   string  `json:"title"`
	Outcome Outcome `json:"outcome"`
	// Finding explains an outcome other than WrittenOnce.
	Finding string `json:"finding,omitempty"`
	// Rows is the number of rows that the engine reads.
	Rows int `json:"rows"`
	// Snapshots is the number of snapshots in the catalog, or -1 if the table is missing.
	Snapshots int `json:"snapshots"`
	// Retry is how the engine retried the commit.
	Retry Retry `json:"retry"`
	// Commits are the requests that add a snapshot, with the catalog's responses.
	Commits []Exchange `json:"commits"`
	// Output is the tail of the commands' output.
	Output   string        `json:"output,omitempty"`
	Duration time.Duration `json:"duration_ns"`

	writeError, checkError error
}

// Status returns Pass for WrittenOnce and FailedNotWritten, Inconclusive for NotTested, and Fail
// for other outcomes.
func (r EngineResult) Status() Status {
	switch r.Outcome {
	case WrittenOnce, FailedNotWritten:
		return Pass
	case NotTested:
		return Inconclusive
	}
	return Fail
}

// ExitCode returns ExitFail if a run fails, and ExitInconclusive if a run has no result.
func (r *EngineReport) ExitCode() int {
	code := ExitPass
	if r.Interrupted {
		code = ExitInconclusive
	}
	for _, result := range r.Results {
		switch result.Status() {
		case Fail:
			return ExitFail
		case Inconclusive:
			code = ExitInconclusive
		}
	}
	return code
}

// Conclusion summarizes the run in a sentence or two.
func (r *EngineReport) Conclusion() string {
	switch r.ExitCode() {
	case ExitPass:
		return "The engine writes all rows once, even after a lost response. " +
			"No tested fault outlasts an engine's retries; after one that does, engines such as ClickHouse delete live files."
	case ExitFail:
		return "The engine does not handle lost responses correctly."
	}
	return "The run is inconclusive: not every fault could be tested."
}

// WriteText writes the findings, and then a table of the results.
func (r *EngineReport) WriteText(w io.Writer) error { return r.content().WriteText(w) }

// WriteJSON writes the report as JSON.
func (r *EngineReport) WriteJSON(w io.Writer) error { return render.WriteJSON(w, r) }

// WriteHTML writes the report as a self-contained HTML page.
func (r *EngineReport) WriteHTML(w io.Writer) error { return r.content().WriteHTML(w) }

// WriteJUnit writes the report as JUnit XML, with a test for each fault.
func (r *EngineReport) WriteJUnit(w io.Writer) error { return r.content().WriteJUnit(w) }

// Summary returns the outcome and the finding.
func (r EngineResult) Summary() string {
	if r.Finding == "" {
		return string(r.Outcome)
	}
	return string(r.Outcome) + ": " + r.Finding
}

// content converts the report to its renderable form, with all verdicts computed.
func (r *EngineReport) content() *render.EngineReport {
	return &render.EngineReport{
		Catalog: r.Catalog, Command: strings.Join(r.Write, " "), Conclusion: r.Conclusion(), ExitCode: r.ExitCode(),
		Started: r.Started, Duration: r.Duration, Results: rest.Map(r.Results, EngineResult.content), Leftovers: r.Leftovers,
		Interrupted: r.Interrupted, NoSecondAppend: r.NoSecondAppend,
	}
}

func (r EngineResult) content() render.EngineResult {
	result := Result{
		Operation: "engine", Case: r.Fault, Level: Must, Status: r.Status(), Finding: r.Summary(), Duration: r.Duration, Exchanges: r.Commits,
	}
	return render.EngineResult{
		Result: result.content(), Title: r.Title, Outcome: string(r.Outcome), Retry: string(r.Retry), Output: r.Output,
		Rows: r.Rows, Snapshots: r.Snapshots,
	}
}
