// Package report forwards to the test kit, which reads the results of JUnit, pytest and go test.
//
// Deprecated: Only onceberg's own tests need these functions.
package report

import (
	"io"

	"github.com/onceberg/onceberg/internal/testkit/interop/report"
)

// Outcome is the outcome of a test.
type Outcome = report.Outcome

// The outcomes.
const (
	Passed  = report.Passed
	Failed  = report.Failed
	Skipped = report.Skipped
)

// Test is the result of one test.
type Test = report.Test

// Suite is the result of one suite with one server.
type Suite = report.Suite

// ErrNoTests is the error for a report without tests.
var ErrNoTests = report.ErrNoTests

// GoTest reads the output of "go test -json".
func GoTest(r io.Reader) ([]Test, error) { return report.GoTest(r) }

// JUnit reads a report in JUnit's XML format.
func JUnit(r io.Reader) ([]Test, error) { return report.JUnit(r) }

// Text prints the results as a table.
func Text(w io.Writer, suites []Suite) error { return report.Text(w, suites) }
