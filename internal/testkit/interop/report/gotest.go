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

// event is a line of "go test -json" output; see cmd/test2json.
type event struct {
	Action string
	Test   string
	Output string
}

var outcomes = map[string]Outcome{"pass": Passed, "fail": Failed, "skip": Skipped}

// goRun holds the outcomes and output of a go test run by test name. Output that belongs to no test
// is stored under the empty name.
type goRun struct {
	order  []string // test names in order of completion
	ended  map[string]Outcome
	output map[string]string
}

// GoTest parses "go test -json" output. It returns the leaf tests, plus any parent that failed
// although none of its subtests did. If no tests ran, the error wraps [ErrNoTests] and includes the
// output.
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

// parseEvent parses one line. Non-JSON lines, such as compiler errors, become output events.
func parseEvent(line []byte) event {
	var e event
	if json.Unmarshal(bytes.TrimSpace(line), &e) != nil {
		return event{Output: string(line)}
	}
	return e
}

// isReported reports whether GoTest includes the named test: either it has no subtests, or it
// failed although none of them did.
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

// message returns the output of a failed or skipped test, without go test's framing lines.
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
