package conformance

import (
	"bufio"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/conformance/internal/catalog"
	"github.com/onceberg/onceberg/conformance/internal/keys"
	"github.com/onceberg/onceberg/conformance/internal/runner"
	"github.com/onceberg/onceberg/internal/textfile"
)

// Baseline contains the known problems of a server. A key is OPERATION/CASE, and its value is Fail or
// Inconclusive.
type Baseline map[string]Status

const baselineHeader = `# Known problems of the server. They do not fail a run of conform.
# Create this file again with --write-baseline.
`

// ReadBaseline reads a file that WriteBaseline has written. It accepts the encodings and line ends of common editors.
func ReadBaseline(r io.Reader) (Baseline, error) {
	content, err := io.ReadAll(r)
	if err != nil {
		return nil, err
	}
	decoded, err := textfile.Decode(content)
	if err != nil {
		return nil, err
	}
	b := Baseline{}
	cases := slices.Concat(keys.NewSuite().Cases(), catalog.Cases())
	lines := bufio.NewScanner(strings.NewReader(decoded))
	for n := 1; lines.Scan(); n++ {
		text, _, _ := strings.Cut(lines.Text(), "#")
		fields := strings.Fields(text)
		if len(fields) == 0 {
			continue
		}
		if len(fields) != 2 || fields[0] != string(Fail) && fields[0] != string(Inconclusive) {
			return nil, fmt.Errorf("line %d must be 'fail OPERATION/CASE' or 'inconclusive OPERATION/CASE': %q", n, lines.Text())
		}
		if !slices.ContainsFunc(cases, func(c runner.Case) bool { return c.Name() == fields[1] }) {
			return nil, fmt.Errorf("line %d: there is no case %q", n, fields[1])
		}
		b[fields[1]] = Status(fields[0])
	}
	return b, lines.Err()
}

// WriteBaseline writes the failed and inconclusive cases to a baseline file, without Quality cases.
func (r *Report) WriteBaseline(w io.Writer) error {
	text := baselineHeader
	for _, result := range r.Results {
		if (result.Status == Fail || result.Status == Inconclusive) && result.Level != Quality {
			text += fmt.Sprintf("%s %s\n", result.Status, result.name())
		}
	}
	_, err := io.WriteString(w, text)
	return err
}

// Apply sets Result.Known for the problems that the baseline contains, so that they do not fail the
// run. It adds the cases that now pass to Report.Fixed. If a case is inconclusive in the baseline and
// now fails, the failure is a new problem.
func (b Baseline) Apply(r *Report) {
	for i := range r.Results {
		result := &r.Results[i]
		switch known := b[result.name()]; {
		case known == "":
		case result.Status == Pass:
			r.Fixed = append(r.Fixed, result.name())
		case result.Status == known, result.Status == Inconclusive:
			result.Known = true
		}
	}
}
