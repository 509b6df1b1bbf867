package recovery

import (
	"net/http"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/runtime/internal/entry"
)

// Traits holds the facts about an operation that the protocol needs. The zero value describes an
// unknown operation.
type Traits struct {
	// AcceptsAnyUUID is true if clients send keys that are not UUIDv7s.
	AcceptsAnyUUID bool
	// HasPlainSuccess is true if the operation never succeeds with a redirect or an empty 200.
	HasPlainSuccess bool
	// NeedsBody is true if a success without a body is useless to the client.
	NeedsBody bool
	// NeedsRequestBody is true if the handler can't change anything without reading the request
	// body.
	NeedsRequestBody bool
	// IsCheckedCommit is true for a table commit that recovery can search for.
	IsCheckedCommit bool
	// IsCorrectedWithoutKey is true if the response must be buffered and checked even without a
	// key.
	IsCorrectedWithoutKey bool
}

// TraitsOf returns the traits of a request. rule may be nil, and status is the operation's success
// status.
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
	t.AcceptsAnyUUID = rule.Effect == iceberg.Plan // DuckDB's main branch sends UUIDv4 keys for plans
	t.HasPlainSuccess = true
	t.NeedsRequestBody = method == http.MethodPost && rule.Effect != iceberg.Drop
	t.IsCorrectedWithoutKey = t.IsCheckedCommit
	return t
}

// isCheckedCommit reports whether a request is a table commit that recovery can search for, either
// with subrequests or among the known attempts.
func isCheckedCommit(rule *iceberg.Rule, position entry.Position) bool {
	canSearch := position.Entry != nil || position.ReliesOnHooks
	return rule != nil && rule.Effect == iceberg.Commit && canSearch
}

// Client describes the engine behavior that the protocol adapts to. The zero value describes an
// unknown client.
type Client struct {
	// TimesOutEarly is true if the client would give up while a proxy waits out a long Retry-After.
	// Any other client may have so few retries that short delays would exhaust them.
	TimesOutEarly bool
	// AcceptsBareSuccess is true if the client needs no table in a commit's successful response.
	AcceptsBareSuccess bool
	// DeletesAfterAnyError is true if the client deletes its files even after an unknown outcome.
	DeletesAfterAnyError bool
}

// ClientOf identifies the client from its request headers.
func ClientOf(header http.Header) Client {
	engine := iceberg.EngineOf(header)
	return Client{
		TimesOutEarly:        engine.IsDuckDB(),
		AcceptsBareSuccess:   engine.AcceptsBareSuccess(),
		DeletesAfterAnyError: engine.DeletesAfterAnyError(),
	}
}
