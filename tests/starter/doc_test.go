// Package starter tests the examples and the servers that "gen init" creates or extends. It follows
// the README as a new user would, and checks the manual's guarantees against the resulting servers.
// Start reading at TestReadmeGeneratedServer.
//
// "make test" skips the tests whose names start with TestHeavy; the core CI job runs them.
package starter
