package metadata

import (
	"context"
	"encoding/json"
	"errors"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/internal/metadata/history"
	"github.com/onceberg/onceberg/internal/metadata/tables"
	"github.com/onceberg/onceberg/runtime"
)

var errMissingTable = errors.New("the table may since have been dropped or renamed")

// ruleOutUnexamined returns an error if rejecting commit could make the client delete files that
// another table of the transaction uses.
//
// A handler stops at its first error, so t never sees the remaining tables. Usually the guard loads
// them before it sends the rejection. If it can't, the rejecting table alone must show that the
// transaction wasn't applied.
func (t *Transaction) ruleOutUnexamined(ctx context.Context, commit *Commit, current *Table) error {
	if iceberg.GuardLoadsTables(ctx) || countChangesWithSnapshots(runtime.RawBody(ctx)) <= t.withSnapshots {
		return nil
	}
	if current == nil {
		return errMissingTable
	}
	return history.RuleOutTransaction(ctx, commit.engine, current.engine, current.reader.loggedFiles())
}

// countChangesWithSnapshots returns how many changes of a commitTransaction request add a snapshot.
// It returns 0 for any other body, and for a malformed transaction, which can't have been applied.
func countChangesWithSnapshots(body []byte) int {
	var transaction struct {
		Changes []json.RawMessage `json:"table-changes"`
	}
	if json.Unmarshal(body, &transaction) != nil {
		return 0
	}
	count := 0
	for _, change := range transaction.Changes {
		commit, err := tables.ParseCommit(change)
		if err != nil {
			return 0
		}
		if commit.AddsSnapshots() {
			count++
		}
	}
	return count
}
