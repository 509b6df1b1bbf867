package catalog

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/onceberg/onceberg/runtime"
)

// RefuseRerun is the hook for runtime.Config.RefuseRerun. It returns true if a second run of the
// request could destroy the work of other requests since the first run: it could drop, rename or
// replace a new object of the same name, or overwrite a newer value.
func RefuseRerun(ctx context.Context, req *runtime.Request) bool {
	var body struct {
		commitOutline
		Changes   []commitOutline `json:"table-changes"`
		Overwrite bool            `json:"overwrite"`
	}
	switch req.Operation.ID {
	case "createNamespace", "createTable", "createView":
		return false
	case "registerTable", "registerView":
		return json.Unmarshal(runtime.RawBody(ctx), &body) != nil || body.Overwrite
	case "updateTable":
		return json.Unmarshal(runtime.RawBody(ctx), &body) != nil || !body.isConditional()
	case "commitTransaction":
		return json.Unmarshal(runtime.RawBody(ctx), &body) != nil || !slices.ContainsFunc(body.Changes, commitOutline.isConditional)
	}
	return !slices.Contains(ReadOnlyOperations(), req.Operation)
}

// commitOutline has the types of the requirements and updates of a commit.
type commitOutline struct {
	Requirements []struct{ Type string }
	Updates      []struct{ Action string }
}

// unprotectedUpdates change values that no requirement can assert.
var unprotectedUpdates = []string{
	"set-properties", "remove-properties", "set-location", "set-statistics", "remove-statistics",
	"set-partition-statistics", "remove-partition-statistics", "add-encryption-key", "remove-encryption-key",
}

// isConditional reports whether a commit applies only to the state that its client has seen. A table accepts
// its creation and each snapshot once. Other commits must require more than the table's UUID.
func (c commitOutline) isConditional() bool {
	hasUpdate := func(actions ...string) bool {
		return slices.ContainsFunc(c.Updates, func(u struct{ Action string }) bool { return slices.Contains(actions, u.Action) })
	}
	if hasUpdate("add-snapshot") || slices.Contains(c.Requirements, struct{ Type string }{"assert-create"}) {
		return true
	}
	return !hasUpdate(unprotectedUpdates...) &&
		slices.ContainsFunc(c.Requirements, func(r struct{ Type string }) bool { return r.Type != "assert-table-uuid" })
}
