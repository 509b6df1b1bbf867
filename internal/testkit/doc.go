// Package testkit contains test helpers shared by both modules: the fault-injecting [HTTPProxy] and
// [TCPProxy], [FreePort], and [Wait]. A test fails if it injects a fault that is never triggered.
//
// Package testproc builds and runs binaries, and package testdb starts databases.
//
// # Full runs
//
// A plain "go test" must pass quickly on a machine with only Go, so by default [Need] skips a test
// whose program is missing, and [Short] is true. In a full run, a missing program fails the test,
// and only -short makes Short true. A run is full if:
//
//   - ONCEBERG_TEST_FULL=1 is set, as it is under make and .ci/run;
//   - it has -bench or one of the test package's own flags, such as -update or -scale, so that
//     figures and golden files never come from a reduced run; or
//   - it has the build tag of an optional suite, such as interop or compat.
package testkit
