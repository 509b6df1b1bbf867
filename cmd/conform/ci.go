package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/onceberg/onceberg/conformance"
)

// release is the version of a release build, which sets it with -ldflags "-X main.release=v1.2.3".
var release string

// ciSettings are the values of the flags for runs in a CI.
type ciSettings struct {
	parentNamespace, secondCredential string
	waitReady                         time.Duration
	baseline                          string
	writeBaseline                     bool
	markdown                          string
	annotations                       bool
}

func (s *ciSettings) addFlags(f *pflag.FlagSet) {
	f.StringVar(&s.secondCredential, "second-credential", "", "OAuth client credentials of the second principal as `ID:SECRET`")
	f.StringVar(&s.parentNamespace, "parent-namespace", "", "existing `namespace` for the namespaces of the run, such as a.b")
	f.DurationVar(&s.waitReady, "wait-ready", 0, "time to wait until the server is ready")
	f.StringVar(&s.baseline, "baseline", "", "`file` with known problems, which do not fail the run")
	f.BoolVar(&s.writeBaseline, "write-baseline", false, "write the problems of this run to the baseline file")
	f.StringVar(&s.markdown, "markdown", "", "write a summary as Markdown to a `file`")
	f.BoolVar(&s.annotations, "annotations", false, "write annotations for GitHub Actions to standard error")
}

// readBaseline reads the file of --baseline. It returns nil without this flag, and with --write-baseline.
func (s *ciSettings) readBaseline() (conformance.Baseline, error) {
	switch {
	case s.writeBaseline && s.baseline == "":
		return nil, errors.New("--write-baseline needs --baseline")
	case s.writeBaseline || s.baseline == "":
		return nil, nil //nolint:nilnil // a nil baseline has no problems
	}
	file, err := os.Open(s.baseline)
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

// writeFiles writes the baseline, the Markdown summary and the annotations that the flags select.
func (s *ciSettings) writeFiles(r *conformance.Report, stderr io.Writer) error {
	if s.writeBaseline {
		if err := writeFile(s.baseline, r.WriteBaseline); err != nil {
			return fmt.Errorf("--baseline: %w", err)
		}
		s.writeBaseline = false
		baseline, err := s.readBaseline()
		if err != nil {
			return err
		}
		baseline.Apply(r)
	}
	if s.markdown != "" {
		if err := writeFile(s.markdown, r.WriteMarkdown); err != nil {
			return fmt.Errorf("--markdown: %w", err)
		}
	}
	if s.annotations {
		return r.WriteAnnotations(stderr)
	}
	return nil
}

// parseCredential parses the value ID:SECRET of a flag. It returns nil for an empty value.
func (s *settings) parseCredential(flag, credential string) (*conformance.OAuth, error) {
	if credential == "" {
		return nil, nil //nolint:nilnil // no credentials
	}
	id, secret, ok := strings.Cut(credential, ":")
	if !ok {
		return nil, fmt.Errorf("%s must be ID:SECRET", flag)
	}
	return &conformance.OAuth{URL: s.oauthServer, ClientID: id, ClientSecret: secret, Scope: s.scope}, nil
}

// setFlagsFromEnvironment sets each flag that is missing on the command line from its environment variable.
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

// withDefaultJSONFile replaces --json without a file by --json=-, which selects standard output.
func withDefaultJSONFile(args []string) []string {
	args = slices.Clone(args)
	for i, arg := range args {
		if arg == "--" {
			break // a command of conform engine follows
		}
		if arg == "--json" && (i+1 == len(args) || strings.HasPrefix(args[i+1], "--")) {
			args[i] = "--json=-"
		}
	}
	return args
}
