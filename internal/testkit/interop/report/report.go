// Package report parses JUnit, pytest and go test results and prints them as a single table.
package report

import (
	"cmp"
	"slices"
	"time"
)

// Outcome says whether a test passed, failed or was skipped.
type Outcome string

// The possible outcomes.
const (
	Passed  Outcome = "passed"
	Failed  Outcome = "failed"
	Skipped Outcome = "skipped"
)

// Test is the result of one test.
type Test struct {
	Name    string
	Outcome Outcome
	// Detail is the skip reason or failure message.
	Detail string
}

// Suite is the result of running one suite against one server.
type Suite struct {
	Server string
	Name   string
	Tests  []Test // including skipped tests
	Took   time.Duration
	// Err describes a problem with the suite as a whole, such as missing tests.
	Err string
}

// Count returns the number of tests with the given outcome.
func (s Suite) Count(outcome Outcome) int { return len(s.With(outcome)) }

// Run returns the number of tests that were not skipped.
func (s Suite) Run() int { return len(s.Tests) - s.Count(Skipped) }

// With returns the tests with the given outcome, sorted by name.
func (s Suite) With(outcome Outcome) []Test {
	var tests []Test
	for _, test := range s.Tests {
		if test.Outcome == outcome {
			tests = append(tests, test)
		}
	}
	slices.SortFunc(tests, func(a, b Test) int { return cmp.Compare(a.Name, b.Name) })
	return tests
}

// OK reports whether the suite ran and nothing failed.
func (s Suite) OK() bool { return s.Err == "" && s.Count(Failed) == 0 && s.Count(Passed) > 0 }
