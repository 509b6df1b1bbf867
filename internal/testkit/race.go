package testkit

import (
	"runtime/debug"
	"slices"
	"testing"
)

// SkipWithRaceDetector skips a test that would be too slow under the race detector. Some .ci/run
// job must also run the test's package without it.
func SkipWithRaceDetector(tb testing.TB, reason string) {
	tb.Helper()
	if HasRaceDetector() {
		tb.Skip("runs only without the race detector: " + reason)
	}
}

// HasRaceDetector reports whether the binary was built with the race detector.
func HasRaceDetector() bool {
	info, ok := debug.ReadBuildInfo()
	return ok && slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"})
}
