// Package tests holds tests that span packages of the root module. They check the dependency
// rules and the manual, and run servers that "gen init" creates. Package golden runs the
// generator on complete specs. Tests of the catalog server are in cmd/server/tests.
package tests
