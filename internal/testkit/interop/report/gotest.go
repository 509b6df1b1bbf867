package report

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
)

// event is a line of go test -json, as cmd/test2json describes it.
type event struct {
	Action string
	Test   string
	Output string
}

var outcomes = map[string]Outcome{"pass": Passed, "fail": Failed, "skip": Skipped}

// goRun has the outcomes and outputs of a run of go test, by test. The key of output outside of
// tests is empty.
type goRun struct {
	order  []string // of the ends of tests
	ended  map[string]Outcome
	output map[string]string
}

// GoTest reads the events of go test -json. It returns the tests without subtests, and those that
// failed although their subtests passed. Without tests, it returns [ErrNoTests] with the output.
func GoTest(r io.Reader) ([]Test, error) {
	run, err := readGoRun(r)
	if err != nil {
		return nil, err
	}
	var tests []Test
	for _, name := range run.order {
		if run.isReported(name) {
			tests = append(tests, Test{Name: name, Outcome: run.ended[name], Detail: run.message(name)})
		}
	}
	if len(tests) == 0 {
		return nil, fmt.Errorf("%w: %s", ErrNoTests, strings.TrimSpace(run.output[""]))
	}
	return tests, nil
}

func readGoRun(r io.Reader) (goRun, error) {
	run := goRun{ended: map[string]Outcome{}, output: map[string]string{}}
	lines := bufio.NewReader(r)
	for {
		line, err := lines.ReadBytes('\n')
		if err != nil && !errors.Is(err, io.EOF) {
			return goRun{}, fmt.Errorf("go test report: %w", err)
		}
		e := parseEvent(line)
		run.output[e.Test] += e.Output
		if outcome, ok := outcomes[e.Action]; ok && e.Test != "" {
			if _, known := run.ended[e.Test]; !known {
				run.order = append(run.order, e.Test)
			}
			run.ended[e.Test] = outcome
		}
		if err != nil {
			return run, nil
		}
	}
}

// parseEvent parses a line. A line of the compiler becomes an event with this output.
func parseEvent(line []byte) event {
	var e event
	if json.Unmarshal(bytes.TrimSpace(line), &e) != nil {
		return event{Output: string(line)}
	}
	return e
}

// isReported reports whether GoTest returns a test: it has no subtests, or it failed although all subtests
// passed.
func (r goRun) isReported(name string) bool {
	parent, childFailed := false, false
	for other, outcome := range r.ended {
		if strings.HasPrefix(other, name+"/") {
			parent = true
			childFailed = childFailed || outcome == Failed
		}
	}
	return !parent || r.ended[name] == Failed && !childFailed
}

// message returns the output of a test without the lines that go test adds.
func (r goRun) message(name string) string {
	if r.ended[name] == Passed {
		return ""
	}
	var kept []string
	for line := range strings.Lines(r.output[name]) {
		text := strings.TrimSpace(line)
		if text != "" && !strings.HasPrefix(text, "=== ") && !strings.HasPrefix(text, "--- ") {
			kept = append(kept, text)
		}
	}
	return strings.Join(kept, "\n")
}
