// Package testkit contains test helpers shared by both modules: the fault-injecting [HTTPProxy] and
// [TCPProxy], [FreePort], and [Wait]. A test fails if it injects a fault that is never triggered.
//
// Package testproc builds and runs binaries, and package testdb starts databases.
//
// # Writing a test
//
//   - Call [Need] before running any program other than go.
//   - Import package testenv if the code under test reads environment variables.
//   - Paths may contain spaces, apostrophes and symbolic links. Quote them, and build a command's
//     environment with Cmd.Environ after setting its Dir, which keeps PWD current.
//   - Tests must pass on a machine that stalls, so use testing/synctest, an injected clock or a
//     signal instead of a short timeout. Measure speed in benchmarks.
//   - When you expect a 500, check the error type too.
//   - If a test is too slow for "make test", name it TestHeavy*, and the core CI job runs it
//     instead. In the guard's and the stores' packages, which core runs in full, call
//     [SkipIfShort].
//   - Use [Short] instead of testing.Short, so that a plain "go test" stays under 100 seconds per
//     package.
//   - Call [SkipWithRaceDetector] if a test would take minutes under the race detector.
//   - Don't set CGO_ENABLED or build flags, or Go will recompile every dependency. The demo, the
//     tests and the binaries they build all inherit your go settings, so each package compiles
//     once.
//
// # Full runs
//
// A plain "go test" must pass quickly on a machine with only Go, so by default [Need] skips a test
// whose program is missing, and [Short] is true. In a full run, a missing program fails the test,
// and only -short makes Short true. A run is full if:
//
//   - ONCEBERG_TEST_FULL=1 is set, as it is by .ci/run and every make target except test;
//   - it has -bench or one of the test package's own flags, such as -update or -scale, so that
//     figures and golden files never come from a reduced run; or
//   - it has the build tag of an optional suite, such as interop or compat.
package testkit
