package metadata

import (
	"context"
	"errors"

	"github.com/onceberg/onceberg/commitcheck"
	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/history"
	"github.com/onceberg/onceberg/internal/metadata/storage"
	"github.com/onceberg/onceberg/internal/metadata/tables"
	"github.com/onceberg/onceberg/runtime"
)

// mayBeAppliedError returns "commit state unknown". The cause is only logged, and may be nil.
func mayBeAppliedError(cause error) error {
	return fault.Wrap(cause, fault.StateUnknown, "The commit may have been applied before, but not all of its updates are in effect")
}

// rejection returns the error for a commit that cannot be applied. It is a 4xx only if the table
// uses none of the commit's files.
func (t *Transaction) rejection(ctx context.Context, commit *Commit, current *Table, cause error) error {
	problem, ok := errors.AsType[*fault.Error](cause)
	switch {
	case !ok || problem.Kind == fault.StateUnknown:
		return cause
	case t.repeated:
		return mayBeAppliedError(nil)
	case current == nil:
		return cause
	}

	var open history.Open
	if current.reader != nil {
		open = current.reader.openLogged
	}
	proof, err := history.RuleOut(ctx, commit.engine, current.engine, open)
	if err != nil {
		return mayBeAppliedError(err)
	}
	if !coversRequest(ctx, commit.engine, proof) {
		return cause
	}
	response := storage.Response(problem)
	response.NotApplied = true // the guard cannot read earlier metadata files
	return response
}

// coversRequest reports whether the version that rules out one commit rules out its whole request.
// A transaction stops at its first error, so its remaining tables are never examined.
func coversRequest(ctx context.Context, commit *tables.Commit, proof *tables.Table) bool {
	if !commit.AddsSnapshots() {
		return false
	}
	// An updateTable request parses as a transaction without changes.
	request, err := commitcheck.ParseTransaction(runtime.RawBody(ctx))
	if err == nil && len(request.Changes) <= 1 {
		return true
	}
	return history.RulesOutTransaction(commit, proof)
}
