// Package testkit contains test helpers shared by both modules: the fault-injecting [HTTPProxy] and
// [TCPProxy], [FreePort], and [Wait]. A test fails if it injects a fault that is never triggered.
//
// Package testproc builds and runs binaries, and package testdb starts databases.
package testkit
