package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/onceberg/onceberg/conformance"
	"github.com/onceberg/onceberg/internal/durations"
)

// release is the version, set in release builds with -ldflags "-X main.release=v1.2.3".
var release string

// ciSettings holds the flags for CI runs.
type ciSettings struct {
	parentNamespace, secondCredential string
	waitReady                         time.Duration
	baseline                          string
	writeBaseline                     bool
	isStream                          bool // the baseline is written to a file such as /dev/stdout
	markdown                          string
	annotations                       bool
}

func (s *ciSettings) addFlags(f *pflag.FlagSet) {
	f.StringVar(&s.secondCredential, "second-credential", "", "second principal's OAuth client credentials as `ID:SECRET`")
	f.StringVar(&s.parentNamespace, "parent-namespace", "", "existing `namespace` to run the tests under, such as a.b")
	f.Var(durations.NewFlag(&s.waitReady, 0), "wait-ready", "how long to wait for the server to become ready")
	f.StringVar(&s.baseline, "baseline", "", "`file` of earlier results; only regressions fail the run")
	f.BoolVar(&s.writeBaseline, "write-baseline", false, "write the results of this run to the baseline file")
	f.StringVar(&s.markdown, "markdown", "", "write a summary as Markdown to a `file`")
	f.BoolVar(&s.annotations, "annotations", false, "write GitHub Actions annotations to standard error")
}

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
	b.Update(r)
	defer func() {
		if err == nil {
			fmt.Fprintf(stderr, "conform: wrote the baseline to %s%s\n", s.baseline, describeAccepted(r))
		}
	}()
	if s.isStream {
		return writeFile(s.baseline, b.Write)
	}
	name, _ := filepath.EvalSymlinks(s.baseline) // empty for a new file
	name = cmp.Or(name, s.baseline)
	// Write to a temporary file and rename it, so that an interrupt can't leave a partial baseline.
	temporary := fmt.Sprintf("%s.%d.tmp", name, os.Getpid())
	if writeFile(temporary, b.Write) == nil && os.Rename(temporary, name) == nil {
		return nil
	}
	_ = os.Remove(temporary)
	return writeFile(name, b.Write) // a container may have only this file mounted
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

// warnAboutLegacyRaces lists the failed race cases that are accepted by a baseline line from
// release 0.6 or earlier. Such lines don't record failure modes, so they can also hide new bugs.
func warnAboutLegacyRaces(b conformance.Baseline, r *conformance.Report, stderr io.Writer) {
	isFailureMode := func(symptom string) bool { return strings.HasPrefix(symptom, "failure:") }
	hasOldLine := map[string]bool{}
	for key, status := range b {
		words := strings.Fields(key)
		if status == conformance.Fail && len(words) > 1 && !slices.ContainsFunc(words, isFailureMode) {
			hasOldLine[words[0]] = true
		}
	}
	var names []string
	for _, result := range r.Results {
		name := result.Operation + "/" + result.Case
		if result.Known && hasOldLine[name] && slices.ContainsFunc(result.Symptoms, isFailureMode) {
			names = append(names, name)
		}
	}
	if names != nil {
		fmt.Fprintf(stderr, "conform: the baseline is from an earlier release, and can hide new bugs in %s. "+
			"Review those findings, then run with --write-baseline\n", strings.Join(names, ", "))
	}
}

// writeFiles writes the baseline, Markdown summary and annotations, as requested by the flags.
func (s *ciSettings) writeFiles(b conformance.Baseline, r *conformance.Report, stderr io.Writer) error {
	var problems []error
	if s.writeBaseline {
		if err := s.updateBaseline(b, r, stderr); err != nil {
			problems = append(problems, fmt.Errorf("--baseline: %w", err))
		}
	}
	if s.markdown != "" {
		if err := writeFile(s.markdown, r.WriteMarkdown); err != nil {
			problems = append(problems, fmt.Errorf("--markdown: %w", err))
		}
	}
	if s.annotations {
		problems = append(problems, r.WriteAnnotations(stderr))
	}
	return errors.Join(problems...)
}

// parseCredential parses a flag value of the form [ID:]SECRET. It returns nil for an empty value.
func (s *settings) parseCredential(flag, credential string) (*conformance.OAuth, error) {
	if credential == "" {
		return nil, nil // no credentials
	}
	id, secret, ok := strings.Cut(credential, ":")
	if !ok {
		id, secret = "", credential
	}
	if id == "" && secret == "" {
		return nil, fmt.Errorf("%s must be ID:SECRET or SECRET", flag)
	}
	return &conformance.OAuth{URL: s.oauthServer, ClientID: id, ClientSecret: secret, Scope: s.scope, Audience: s.hosted.audience, Basic: s.hosted.basic}, nil
}

// setFlagsFromEnvironment sets each flag not given on the command line from its environment
// variable.
func setFlagsFromEnvironment(f *pflag.FlagSet) error {
	var problems []error
	f.VisitAll(func(flag *pflag.Flag) {
		name := "CONFORM_" + strings.ToUpper(strings.ReplaceAll(flag.Name, "-", "_"))
		value := os.Getenv(name)
		if flag.Changed || value == "" {
			return
		}
		values := []string{value}
		if _, repeatable := flag.Value.(pflag.SliceValue); repeatable {
			values = strings.Split(strings.TrimSpace(value), "\n")
		}
		for _, v := range values {
			if err := f.Set(flag.Name, v); err != nil {
				problems = append(problems, fmt.Errorf("environment variable %s: %w", name, err))
			}
		}
	})
	return cmp.Or(problems...)
}

// withDefaultJSONFile rewrites a bare --json to --json=-, which selects standard output.
func withDefaultJSONFile(args []string) []string {
	args = slices.Clone(args)
	for i, arg := range args {
		if arg == "--" {
			break // the rest is conform engine's write command
		}
		if arg == "--json" && (i+1 == len(args) || strings.HasPrefix(args[i+1], "--")) {
			args[i] = "--json=-"
		}
	}
	return args
}
