package testkit

import (
	"flag"
	"os"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
)

// fullVariable requests a full run. The catalog server rejects unknown ONCEBERG_ variables, but
// every release ignores those that start with ONCEBERG_TEST_.
const fullVariable = "ONCEBERG_TEST_FULL"

// suiteTags are the build tags that enable optional test suites.
var suiteTags = []string{"compat", "corpus", "gcs", "install", "interop"}

// Short reports whether slow tests should shrink or be skipped, which is the case under -short and
// outside a full run. Call it from a test rather than from TestMain or an initializer, because go
// test's result cache tracks only the environment variables that tests read.
func Short() bool { return testing.Short() || !isFullRun() }

// SkipIfShort skips a slow test if [Short] is true.
func SkipIfShort(tb testing.TB, reason string) {
	tb.Helper()
	if Short() {
		tb.Skipf("%s; run it with %s=1 and without -short", reason, fullVariable)
	}
}

// isFullRun reports whether this is a full run, as defined in the package comment.
func isFullRun() bool {
	value := os.Getenv(fullVariable)
	return (value != "" && value != "0") || requestsFullRun(flag.CommandLine) || hasSuiteTag()
}

// requestsFullRun reports whether -bench or one of the test package's own flags is set. Flags with
// a dot in their name belong to go test or to a library such as rapid.
func requestsFullRun(flags *flag.FlagSet) (found bool) {
	flags.Visit(func(f *flag.Flag) {
		found = found || f.Name == "test.bench" || !strings.Contains(f.Name, ".")
	})
	return found
}

// hasSuiteTag reports whether the binary was built with one of suiteTags.
func hasSuiteTag() bool {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return false
	}
	isSuiteTag := func(tag string) bool { return slices.Contains(suiteTags, tag) }
	return slices.ContainsFunc(info.Settings, func(s debug.BuildSetting) bool {
		return s.Key == "-tags" && slices.ContainsFunc(strings.Split(s.Value, ","), isSuiteTag)
	})
}
