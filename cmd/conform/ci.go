package main

import (
	"time"

	"github.com/spf13/pflag"

	"github.com/onceberg/onceberg/internal/config/durations"
)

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
