package recovery

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/onceberg/onceberg/internal/commitcheck"
)

// LogSearcher is the cause of a rejection from package metadata. A handler stops at a transaction's
// first error, so only the guard sees all tables, but only the catalog can read their metadata
// logs.
type LogSearcher interface {
	error
	// RulesOut reports whether a table's history proves that the table uses no file of a change.
	// Both arguments are JSON.
	RulesOut(ctx context.Context, change, metadata []byte) bool
}

// logsRuleOut reports whether every table of a request proves that it uses none of the request's
// files. logs may be nil.
func (r *Recovery) logsRuleOut(logs LogSearcher, state commitState) bool {
	if logs == nil {
		return false
	}
	ctx := r.HTTP.Context()
	rulesOut := func(change commitcheck.Change, text []byte) bool {
		if !change.Commit.IsRecognizable() {
			return true
		}
		table := state.tables[change.Commit]
		return table != nil && logs.RulesOut(ctx, text, table)
	}
	changes := state.request.Changes
	if !r.Rule.IsTransaction() {
		return rulesOut(changes[0], r.decodedBody())
	}

	var transaction struct {
		Changes []json.RawMessage `json:"table-changes"`
	}
	if json.Unmarshal(r.decodedBody(), &transaction) != nil {
		return false
	}
	for _, text := range transaction.Changes {
		if i := indexOfTable(changes, text); i < 0 || !rulesOut(changes[i], text) {
			return false
		}
	}
	return true
}

// indexOfTable returns the index of the table that a "table-changes" element names, or -1.
func indexOfTable(changes []commitcheck.Change, text []byte) int {
	var named struct {
		Identifier struct {
			Namespace []string
			Name      string
		}
	}
	if json.Unmarshal(text, &named) != nil {
		return -1
	}
	return slices.IndexFunc(changes, func(c commitcheck.Change) bool {
		return c.Name == named.Identifier.Name && slices.Equal(c.Namespace, named.Identifier.Namespace)
	})
}
