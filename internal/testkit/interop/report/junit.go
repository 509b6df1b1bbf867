package report

import (
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"
)

// ErrNoTests indicates that a report contains no tests.
var ErrNoTests = errors.New("the report contains no tests")

// testCase holds the fields written by both the JUnit launcher and pytest.
type testCase struct {
	Name    string   `xml:"name,attr"`
	Class   string   `xml:"classname,attr"`
	Skipped *message `xml:"skipped"`
	Failure *message `xml:"failure"`
	Error   *message `xml:"error"`
	Out     string   `xml:"system-out"`
}

type message struct {
	Attr string `xml:"message,attr"`
	Text string `xml:",chardata"`
}

// JUnit parses a JUnit XML report. It returns [ErrNoTests] if the report has no tests, and an error
// if it is truncated.
func JUnit(r io.Reader) ([]Test, error) {
	decoder := xml.NewDecoder(r)
	var tests []Test
	seen := map[[2]string]int{}
	for {
		token, err := decoder.Token()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, fmt.Errorf("JUnit report: %w", err)
		}
		start, ok := token.(xml.StartElement)
		if !ok || start.Name.Local != "testcase" {
			continue
		}
		var c testCase
		if err := decoder.DecodeElement(&c, &start); err != nil {
			return nil, fmt.Errorf("JUnit report: %w", err)
		}
		// pytest reports a test twice if its teardown failed.
		key := [2]string{c.Class, c.Name}
		if at, known := seen[key]; !known {
			seen[key] = len(tests)
			tests = append(tests, c.test())
		} else if test := c.test(); test.Outcome == Failed {
			tests[at] = test
		}
	}
	if len(tests) == 0 {
		return nil, ErrNoTests
	}
	return tests, nil
}

func (c testCase) test() Test {
	test := Test{Name: c.name(), Outcome: Passed}
	switch {
	case c.Error != nil:
		test.Outcome, test.Detail = Failed, c.Error.detail()
	case c.Failure != nil:
		test.Outcome, test.Detail = Failed, c.Failure.detail()
	case c.Skipped != nil:
		test.Outcome, test.Detail = Skipped, c.Skipped.reason()
	}
	return test
}

var (
	// invocation matches the name of a parameterized test, whose display name is in its output.
	invocation  = regexp.MustCompile(`^(\w+)\(.*\)\[\d+\]$`)
	displayName = regexp.MustCompile(`(?m)^display-name: (.*)$`)
	parameters  = regexp.MustCompile(`^(\w+)\([^)]*\)$`)
)

func (c testCase) name() string {
	if m := invocation.FindStringSubmatch(c.Name); m != nil {
		if shown := displayName.FindStringSubmatch(c.Out); shown != nil {
			return m[1] + ": " + shown[1]
		}
	}
	return parameters.ReplaceAllString(c.Name, "$1")
}

// detail returns the message without the stack trace.
func (m message) detail() string {
	text := strings.TrimSpace(m.Attr)
	if text == "" {
		text, _, _ = strings.Cut(strings.TrimSpace(m.Text), "\n\tat ")
	}
	return strings.TrimSpace(text)
}

// assumption matches the prefix that AssertJ and JUnit put before a skip reason.
var assumption = regexp.MustCompile(`^(?:[\w.]+Exception: )?(?:assumption was not met due to: ?)?(?:Assumption failed: ?)?`)

// reason returns why a test was skipped.
func (m message) reason() string {
	text := m.detail()
	prefix := assumption.FindString(text)
	first, _, _ := strings.Cut(text[len(prefix):], "\n")
	first = strings.TrimSpace(first)
	if strings.HasPrefix(first, "[") && strings.HasSuffix(first, "]") {
		first = first[1 : len(first)-1]
	}
	if first == "" {
		return "an assumption without a message"
	}
	return first
}
