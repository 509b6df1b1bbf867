package commitcheck

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/onceberg/onceberg/internal/iceberg"
)

// MayRunAgain reports whether a server may run a request even though an earlier attempt may have
// been applied. operation is an operationId from the Iceberg REST spec.
//
// The result is false if a second run could destroy newer work, by dropping, renaming or replacing
// a new object with the same name or by overwriting a newer value. It is also false for unknown
// operations.
func MayRunAgain(operation string, body []byte) bool {
	switch rule := iceberg.ByID(operation).Rule; rule.Effect {
	case iceberg.Create, iceberg.Plan:
		return true
	case iceberg.Register:
		var request struct{ Overwrite bool }
		return json.Unmarshal(body, &request) == nil && !request.Overwrite
	case iceberg.Commit:
		return mayCommitAgain(rule, body)
	}
	return false
}

// mayCommitAgain reports whether a commit changes nothing, or at least one of its tables would
// reject it the second time.
func mayCommitAgain(rule iceberg.Rule, body []byte) bool {
	parse := ParseUpdateTable
	if rule.IsTransaction() {
		parse = ParseTransaction
	}
	request, err := parse(body)
	if err != nil {
		return false
	}
	hasUpdates := slices.ContainsFunc(request.Changes, func(c Change) bool { return len(c.Commit.actions) > 0 })
	return !hasUpdates || slices.ContainsFunc(request.Changes, func(c Change) bool { return c.Commit.isConditional() })
}

// protectedActions either change values that a requirement can assert, or are idempotent.
var protectedActions = []string{
	"assign-uuid", "upgrade-format-version", "add-schema", "set-current-schema", "remove-schemas", "add-spec", "set-default-spec",
	"remove-partition-specs", "add-sort-order", "set-default-sort-order", "set-snapshot-ref", "remove-snapshot-ref", "remove-snapshots",
}

// isConditional reports whether the commit applies only to the state that its client saw. A table
// can be created only once, and accepts each snapshot only once.
func (c *Commit) isConditional() bool {
	if c.creates || len(c.snapshots) > 0 {
		return true
	}
	return c.assertsState && len(c.actions) > 0 &&
		!slices.ContainsFunc(c.actions, func(action string) bool { return !slices.Contains(protectedActions, action) })
}

// IsSafeToRepeat reports whether the commit's requirements prevent it from being applied twice: it
// requires a ref to be at a specific snapshot, and moves that ref to a new one.
//
// Requiring that a ref or table doesn't exist is not enough for a client, which can't know how its
// server behaves. Nessie 0.99 ignores that requirement for refs, and it holds again once a table is
// renamed or dropped.
func (c *Commit) IsSafeToRepeat() bool {
	for ref, from := range c.assertedRefs {
		to, isUpdated := c.updatedRefs[ref]
		for _, added := range c.snapshots {
			if isUpdated && to != from && to == *added.ID {
				return true
			}
		}
	}
	return false
}

// checkByTime looks for a commit that isn't recognizable in t, as described at [Request.Start].
func (c *Commit) checkByTime(t *table, start time.Time) Result {
	if t.Updated == 0 || !c.isFor(t) {
		return Result{}
	}
	isNew := func(millis int64) bool { return millis >= start.UnixMilli() }
	hasNewPrevious := slices.ContainsFunc(t.Previous, isNew)
	if !hasNewPrevious && !isNew(t.Updated) {
		return Result{State: NotApplied}
	}
	inEffect, isKnown := c.compare(t)
	switch {
	case !isKnown || len(c.actions) == 0:
		return Result{}
	case inEffect:
		return Result{State: Applied, KeepFiles: true}
	case len(t.Previous) > 0 && !hasNewPrevious: // only the current version is new
		return Result{State: NotApplied}
	}
	return Result{}
}
