// Package testkit has the helpers that the tests of both modules share: an HTTP and a TCP fault proxy, a
// free port, and the wait for a condition. A fault that never happens fails its test.
//
// Package testproc builds and starts programs, and package testdb starts databases.
package testkit
