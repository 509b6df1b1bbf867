package testkit

import (
	"cmp"
	"flag"
	"fmt"
	"strings"
	"testing"
)

// verdictRecorder records the first failure or skip instead of ending the test.
type verdictRecorder struct {
	testing.TB
	verdict string
}

func (r *verdictRecorder) Fatal(args ...any) { r.record("fail: ", args) }
func (r *verdictRecorder) Skip(args ...any)  { r.record("skip: ", args) }

func (r *verdictRecorder) record(kind string, args []any) {
	r.verdict = cmp.Or(r.verdict, kind+fmt.Sprint(args...))
}

func TestMissingProgramFailsOnlyInFullRun(t *testing.T) {
	if requestsFullRun(flag.CommandLine) || hasSuiteTag() {
		t.Skip("the command line already requests a full run")
	}
	t.Setenv("PATH", t.TempDir())
	message := "jq is not installed; run `" + InstallCommand("jq") + "`"
	for value, isFull := range map[string]bool{"": false, "0": false, "1": true} {
		t.Setenv("ONCEBERG_TEST_FULL", value)
		want := "skip: missing program: " + message
		if isFull {
			want = "fail: " + message
		}
		recorder := &verdictRecorder{TB: t}
		Need(recorder, "jq")
		if recorder.verdict != want {
			t.Errorf("ONCEBERG_TEST_FULL=%s: Need(jq) = %q, want %q", value, recorder.verdict, want)
		}
		if got, wantShort := Short(), testing.Short() || !isFull; got != wantShort {
			t.Errorf("ONCEBERG_TEST_FULL=%s: Short() = %t, want %t", value, got, wantShort)
		}
	}
}

func TestFlagsThatRequestFullRun(t *testing.T) {
	for args, want := range map[string]bool{
		"":                           false,
		"-test.run=X -rapid.seed=1":  false,
		"-test.run=X -update=true":   true,
		"-scale=0.2":                 true,
		"-test.run=^$ -test.bench=X": true,
	} {
		flags := flag.NewFlagSet("test", flag.ContinueOnError)
		for _, name := range []string{"test.run", "test.bench", "rapid.seed", "update", "scale"} {
			flags.String(name, "", "")
		}
		if err := flags.Parse(strings.Fields(args)); err != nil {
			t.Fatal(err)
		}
		if got := requestsFullRun(flags); got != want {
			t.Errorf("requestsFullRun(%q) = %t, want %t", args, got, want)
		}
	}
}
