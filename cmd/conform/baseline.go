package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/conformance"
	"github.com/onceberg/onceberg/internal/config/textfile"
)

// readBaseline reads the --baseline file. It returns nil if the flag is unset, and an empty
// baseline if --write-baseline is about to create the file.
func (s *ciSettings) readBaseline() (conformance.Baseline, error) {
	switch {
	case s.writeBaseline && s.baseline == "":
		return nil, errors.New("--write-baseline needs --baseline")
	case s.baseline == "":
		return nil, nil // no baseline
	}
	if info, err := os.Stat(s.baseline); s.writeBaseline && err == nil && !info.Mode().IsRegular() {
		s.isStream = true
		return conformance.Baseline{}, nil
	}
	file, err := os.Open(s.baseline)
	if s.writeBaseline && errors.Is(err, os.ErrNotExist) {
		return conformance.Baseline{}, nil
	}
	if err != nil {
		return nil, fmt.Errorf("--baseline: %w; create the file with --write-baseline", err)
	}
	defer file.Close()
	baseline, err := conformance.ReadBaseline(file)
	if err != nil {
		return nil, fmt.Errorf("--baseline: %s: %w", s.baseline, err)
	}
	return baseline, nil
}

// updateBaseline writes the results to the baseline file if the run was complete, and then applies
// the baseline to the report.
func (s *ciSettings) updateBaseline(b conformance.Baseline, r *conformance.Report, stderr io.Writer) (err error) {
	defer b.Apply(r)
	if r.Interrupted || r.Unreachable != "" {
		fmt.Fprintf(stderr, "conform: the run is incomplete, so %s was not written\n", s.baseline)
		return nil
	}
	if len(b) > 0 && testedNothing(r) {
		fmt.Fprintf(stderr, "conform: no operation was tested, so %s was not replaced\n", s.baseline)
		return nil
	}
	b.Update(r)
	defer func() {
		if err == nil {
			fmt.Fprintf(stderr, "conform: wrote the baseline to %s%s\n", s.baseline, describeAccepted(r))
		}
	}()
	if s.isStream {
		return writeFile(s.baseline, b.Write)
	}
	old, err := textfile.Read(s.baseline)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	var text strings.Builder
	_ = b.Write(&text) // a Builder cannot fail
	return textfile.Replace(s.baseline, []byte(keepComments(old, text.String())))
}

// testedNothing reports whether the run says nothing about the server's operations, for example
// because the token has no permissions or the server has keys turned off.
func testedNothing(r *conformance.Report) bool {
	// These cases can pass on such a server, so they count only if no others were selected.
	results := slices.DeleteFunc(slices.Clone(r.Results), func(result conformance.Result) bool {
		if r.Suite == "" {
			return result.Operation == conformance.ServerWide
		}
		return result.Operation == "getConfig" || result.Case == "schema"
	})
	if len(results) == 0 {
		results = r.Results
	}
	decided, withoutNamespace := 0, 0
	for _, result := range results {
		if result.Status == conformance.Pass || result.Status == conformance.Fail {
			decided++
		} else if result.Prerequisite == "createNamespace" {
			withoutNamespace++
		}
	}
	// The few cases that only expect an error pass even if the run can't create anything.
	return decided <= withoutNamespace
}

// describeAccepted warns about the problems that a new baseline will hide from later runs.
func describeAccepted(r *conformance.Report) (text string) {
	var losses, blocked []string
	for _, result := range r.Results {
		if name := result.Operation + "/" + result.Case; result.Harm == conformance.LostData {
			losses = append(losses, name)
		} else if slices.Contains(result.Symptoms, "repeated") {
			blocked = append(blocked, name)
		}
	}
	if losses != nil {
		text += ". It accepts these failing cases, which lose data: " + strings.Join(losses, ", ")
	}
	if blocked != nil {
		text += ". It omits these cases, which other findings block: " + strings.Join(blocked, ", ")
	}
	return text
}
