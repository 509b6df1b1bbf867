package render

import (
	"fmt"
	"io"
	"strings"
	"time"
)

const maxOutputLines = 3 // of a command, per finding

// EngineReport is the renderable form of conformance.EngineReport, which documents the fields.
type EngineReport struct {
	Catalog, Command, Conclusion string
	ExitCode                     int
	Started                      time.Time
	Duration                     time.Duration
	Results                      []EngineResult
	NoSecondAppend               string
	Leftovers                    []string
	Interrupted                  bool
}

// EngineResult is the result of a run with a fault.
type EngineResult struct {
	Result
	Title, Outcome, Retry, Output string
	Rows, Snapshots               int
}

// HasFinding reports whether Finding contains more than the outcome.
func (r EngineResult) HasFinding() bool { return r.Finding != r.Outcome }

// WriteText writes the findings, and then a table of the results.
func (r *EngineReport) WriteText(w io.Writer) error {
	var out strings.Builder
	for _, result := range r.Results {
		if !result.HasFinding() {
			continue
		}
		writeWrapped(&out, "", result.Title+": "+result.Finding)
		writeExchanges(&out, result.Exchanges)
		if lines := strings.Split(result.Output, "\n"); result.Output != "" {
			for _, line := range lines[max(0, len(lines)-maxOutputLines):] {
				fmt.Fprintf(&out, "    | %s\n", shorten(line, lineWidth-6))
			}
		}
		out.WriteString("\n")
	}
	const row = "%-21s  %-36s  %4v  %9v  %s\n"
	fmt.Fprintf(&out, row, "response to commit", "result", "rows", "snapshots", "retry")
	lastHeading := ""
	for _, result := range r.Results {
		title := result.Title
		if heading, fault, found := strings.Cut(title, ": "); found {
			if title = fault; heading != lastHeading {
				out.WriteString("\n" + heading + "\n")
			}
			lastHeading = heading
		}
		fmt.Fprintf(&out, row, title, result.Outcome, result.Rows, result.Snapshots, result.Retry)
	}
	out.WriteString("\n")
	writeList(&out, "Not removed:", r.Leftovers)
	if r.NoSecondAppend != "" {
		writeWrapped(&out, "", "A second append was not tested: "+r.NoSecondAppend+".")
	}
	if r.Interrupted {
		out.WriteString("The run was interrupted.\n")
	}
	out.WriteString(r.Conclusion + "\n")
	_, err := io.WriteString(w, out.String())
	return err
}

// WriteHTML writes the report as a single HTML page without external files.
func (r *EngineReport) WriteHTML(w io.Writer) error { return writePage(w, "engine", r) }

// WriteJUnit writes the report as JUnit XML, with a test for each fault.
func (r *EngineReport) WriteJUnit(w io.Writer) error {
	suite := junitSuite{Name: "engine", Time: seconds(r.Duration)}
	for _, result := range r.Results {
		suite.Cases = append(suite.Cases, newJUnitCase(result.Result, &suite.junitCounts))
	}
	return writeJUnit(w, junitReport{
		Name: "conform engine " + r.Command, Time: suite.Time, junitCounts: suite.junitCounts, Suites: []junitSuite{suite},
	}, r.Leftovers)
}
