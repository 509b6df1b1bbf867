package recovery

import (
	"net/http"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/runtime/internal/entry"
)

// Traits has the facts about an operation that the protocol needs. The zero value describes
// an unknown operation.
type Traits struct {
	// AcceptsAnyUUID is true if clients send keys of other UUID versions than 7.
	AcceptsAnyUUID bool
	// HasPlainSuccess is true if a success of the operation is never a redirect and never an empty 200.
	HasPlainSuccess bool
	// NeedsBody is true if a success without a body is useless for the client.
	NeedsBody bool
	// NeedsRequestBody is true if the handler cannot change anything before it has read the request's body.
	NeedsRequestBody bool
	// IsCheckedCommit is true for a commit to tables that the recovery may look for.
	IsCheckedCommit bool
	// IsCorrectedWithoutKey is true if the response must be buffered and checked also without a key.
	IsCorrectedWithoutKey bool
}

// TraitsOf returns the traits of a request. rule may be nil, and status is that of the operation's success.
func TraitsOf(method string, rule *iceberg.Rule, status int, position entry.Position) Traits {
	var t Traits
	if rule == nil {
		return t
	}

	t.IsCheckedCommit = isCheckedCommit(rule, position)
	t.NeedsBody = rule.ReturnsObject()
	if rule.IsPartial() {
		t.HasPlainSuccess = t.NeedsBody || status == http.StatusNoContent
		return t
	}
	t.AcceptsAnyUUID = rule.Effect == iceberg.Plan // DuckDB plans with version 4
	t.HasPlainSuccess = true
	t.NeedsRequestBody = method == http.MethodPost && rule.Effect != iceberg.Drop
	t.IsCorrectedWithoutKey = t.IsCheckedCommit
	return t
}

// isCheckedCommit reports whether a request is a commit to tables that the recovery may look for,
// either with subrequests or only in this node's memory.
func isCheckedCommit(rule *iceberg.Rule, position entry.Position) bool {
	canSearch := position.Entry != nil || position.ReliesOnHooks
	return rule != nil && rule.Effect == iceberg.Commit && canSearch
}

// Client has the habits of an engine that the protocol needs. The zero value describes an unknown client.
type Client struct {
	// TakesConflictAsFinal is true if the client does not retry after a 409.
	TakesConflictAsFinal bool
	// HasFewRetries is true if short pauses would use up the client's retries.
	HasFewRetries bool
	// DeletesAfterAnyError is true if the client deletes its files also after an unknown outcome.
	DeletesAfterAnyError bool
}

// ClientOf recognises the client by the headers of its request.
func ClientOf(header http.Header) Client {
	engine := iceberg.EngineOf(header)
	return Client{
		TakesConflictAsFinal: engine.TakesConflictAsFinal(),
		HasFewRetries:        engine.HasFewRetries(),
		DeletesAfterAnyError: engine.DeletesAfterAnyError(),
	}
}
