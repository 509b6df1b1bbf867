package render

import (
	"encoding/xml"
	"fmt"
	"io"
	"time"

	"github.com/onceberg/onceberg/conformance/internal/runner"
)

type junitCounts struct {
	Tests    int `xml:"tests,attr"`
	Failures int `xml:"failures,attr"`
	Errors   int `xml:"errors,attr"`
	Skipped  int `xml:"skipped,attr"`
}

type junitReport struct {
	XMLName xml.Name `xml:"testsuites"`
	Name    string   `xml:"name,attr"`
	junitCounts
	Time   string       `xml:"time,attr"`
	Suites []junitSuite `xml:"testsuite"`
}

type junitSuite struct {
	Name string `xml:"name,attr"`
	junitCounts
	Time   string      `xml:"time,attr"`
	Cases  []junitCase `xml:"testcase"`
	Output string      `xml:"system-out,omitempty"`
}

type junitCase struct {
	Name    string        `xml:"name,attr"`
	Class   string        `xml:"classname,attr"`
	Time    string        `xml:"time,attr"`
	Failure *junitDetails `xml:"failure,omitempty"`
	Error   *junitDetails `xml:"error,omitempty"`
	Skipped *junitDetails `xml:"skipped,omitempty"`
	Output  string        `xml:"system-out,omitempty"`
}

type junitDetails struct {
	Type    string `xml:"type,attr,omitempty"`
	Message string `xml:"message,attr"`
	Text    string `xml:",chardata"`
}

// WriteJUnit writes the report as JUnit XML, with a test suite for each operation.
func (r *Report) WriteJUnit(w io.Writer) error {
	report := junitReport{Name: "conform " + r.Server, Time: seconds(r.Duration)}
	if lines := r.SameErrorLines(); lines != nil {
		// This suite has no tests, so the totals are unaffected.
		suite := junitSuite{Name: sameErrorsTitle, Time: seconds(0)}
		for _, line := range lines {
			suite.Output += Plain(line) + "\n"
		}
		report.Suites = append(report.Suites, suite)
	}
	for _, group := range r.Groups() {
		suite := junitSuite{Name: group.ID}
		var duration time.Duration
		for _, result := range group.Results {
			suite.Cases = append(suite.Cases, newJUnitCase(result, &suite.junitCounts))
			duration += result.Duration
		}
		suite.Time = seconds(duration)
		report.Tests += suite.Tests
		report.Failures += suite.Failures
		report.Errors += suite.Errors
		report.Skipped += suite.Skipped
		report.Suites = append(report.Suites, suite)
	}
	return writeJUnit(w, report, r.Leftovers)
}

func writeJUnit(w io.Writer, report junitReport, leftovers []string) error {
	if len(leftovers) > 0 { // a suite with no tests keeps the totals in line with other formats
		suite := junitSuite{Name: "clean-up", Time: seconds(0)}
		for _, text := range leftovers {
			suite.Output += "Not removed: " + Plain(text) + "\n"
		}
		report.Suites = append(report.Suites, suite)
	}
	text, err := xml.MarshalIndent(report, "", "  ")
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(w, "%s%s\n", xml.Header, text)
	return err
}

func newJUnitCase(r Result, counts *junitCounts) junitCase {
	counts.Tests++
	test := junitCase{Name: r.Case, Class: "conform." + r.Operation, Time: seconds(r.Duration)}
	details := &junitDetails{Type: string(r.Level), Message: Plain(r.Finding), Text: r.Details()}
	switch {
	case r.FailsRun:
		counts.Failures++
		test.Failure = details
	case r.PreventsPass:
		counts.Errors++
		test.Error = details
	case r.Status == runner.Skipped:
		counts.Skipped++
		test.Skipped = &junitDetails{Message: Plain(r.Finding)}
	case r.Known:
		test.Output = "known from the baseline: " + Plain(r.Finding)
	default:
		test.Output = Plain(r.Finding)
	}
	return test
}

func seconds(d time.Duration) string { return fmt.Sprintf("%.3f", d.Seconds()) }
