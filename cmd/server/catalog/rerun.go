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

// isConditional reports whether a commit applies only to the state that its client has seen: it adds a
// snapshot, which the table accepts once, or it requires more than the table's UUID.
func (c commitOutline) isConditional() bool {
	return slices.ContainsFunc(c.Updates, func(u struct{ Action string }) bool { return u.Action == "add-snapshot" }) ||
		slices.ContainsFunc(c.Requirements, func(r struct{ Type string }) bool { return r.Type != "assert-table-uuid" })
}
