package main

import "testing"

// Package metadata sees only tables, so the stubs must name the checks that it can't make. Without
// them, a staged creation gets 500 or an endless 503, and a change without an identifier panics.
func TestCommitStubsListRequiredChecks(t *testing.T) {
	t.Parallel()
	p := newStubsProject(t, newStubsModule(t), "--spec", icebergSpec, "--only", "updateTable,commitTransaction")
	p.stubs("server", "updateTable", "commitTransaction")
	staged := []string{"namespace is missing", "409 if a view has the name"}
	checkFragments(t, readText(t, p.path("server/update_table.go")), staged...)
	checkFragments(t, readText(t, p.path("server/commit_transaction.go")),
		append(staged, "Identifier is nil", "leave the 404 to tx.Apply")...)
}
