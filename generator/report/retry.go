package report

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"

	"github.com/onceberg/onceberg/generator/internal/reads"
	"github.com/onceberg/onceberg/generator/plan"
	"github.com/onceberg/onceberg/internal/iceberg"
)

// This file describes in words how the guard handles a retry of each operation. See
// docs/how-a-retry-works.md for the rare cases.

// resolve returns the rule as the guard interprets it.
func (op Operation) resolve() iceberg.Rule {
	switch r := op.Rule; {
	case r == nil:
		return iceberg.Rule{}
	case r.IsByID:
		return iceberg.Identify(op.ID, op.Method, op.Path).Rule
	default:
		declared := iceberg.Declared{Effect: r.Effect, Name: r.Name, Load: r.Load, UUID: r.UUID}
		resolved, _ := declared.Resolve(op.Method, op.Path, 0) // an invalid rule is opaque
		return resolved.Rule
	}
}

// loadName returns the name of the load in the operation's rule.
func (op Operation) loadName() string {
	return cmp.Or(op.Rule.LoadID, "GET "+cmp.Or(op.Rule.Load, op.resolve().Read))
}

// describeRetry describes what happens in two-phase mode when an attempt with an unknown outcome is
// retried, assuming that the application sets no hooks.
func (op Operation) describeRetry() string {
	const otherwise = `; otherwise gets "state unknown"`
	rule := op.resolve()
	switch {
	case !rule.IsKnown():
		return `gets "state unknown", because the effect of the operation is unknown`
	case rule.IsPartial():
		return op.describePartialRetry(rule)
	}

	load := op.loadName()
	switch rule.Effect {
	case iceberg.Plan:
		return "runs again, because the operation leaves the table unchanged"
	case iceberg.Create:
		return "runs again if " + load + " shows that the name is still free" + otherwise
	case iceberg.Register:
		return "runs again if " + load + " shows that the name is still free; " +
			"with overwrite, succeeds if it shows the registered file" + otherwise
	case iceberg.Drop:
		return "runs again if " + load + " shows the same object as before" + otherwise
	case iceberg.Rename:
		return "succeeds if " + load + " shows the object under its new name; runs again if it still has the old name" + otherwise
	case iceberg.Commit:
		return "succeeds if " + load + " shows the commit; runs again if the commit is absent and cannot undo newer work" + otherwise
	}
	return "succeeds if " + load + " shows the new state; with ConsistentReads, runs again if the object is unchanged" + otherwise
}

func (op Operation) describePartialRetry(rule iceberg.Rule) string {
	const unknown = `gets "state unknown"`
	load := op.loadName()
	switch {
	case rule.Effect == iceberg.Create:
		return unknown + ", because creating this kind of object twice may succeed"
	case rule.Kind == iceberg.Namespace, rule.Kind == iceberg.Other && rule.UUID == "":
		return unknown + ", because " + load + " does not return the object's UUID"
	case rule.Effect == iceberg.Rename:
		return "succeeds if " + load + " shows the object under its new name; " +
			"with ConsistentReads, runs again if it is unchanged; otherwise " + unknown
	case rule.Effect == iceberg.Update:
		return unknown + "; with ConsistentReads, runs again if " + load +
			" returns a metadata-location, and the same UUID and metadata as before"
	default:
		return unknown + "; with ConsistentReads, runs again if " + load + " returns the same UUID and metadata as before"
	}
}

// routes returns an index of the report's operations, with only their IDs and routes.
func (r Report) routes() *plan.Index {
	operations := make([]plan.Operation, len(r.Operations))
	for i, op := range r.Operations {
		operations[i] = plan.Operation{ID: op.ID, Method: op.Method, Path: op.Path}
	}
	return plan.NewIndex(operations)
}

// describeAuthorization says which read the guard uses to authorize the caller before a replay.
func (op Operation) describeAuthorization(routes *plan.Index) string {
	const checked = "checked before a replay with "
	const unchecked = ", so only your middleware and Config.Authorize check them before a replay"
	if rule := op.resolve(); rule.Read != "" {
		if !op.cannotRead(op.Rule.LoadID) {
			return checked + op.loadName()
		}
		if !rule.IsPartial() { // Iceberg's own operations don't fall back to another GET
			return op.describeInvalidRead() + unchecked
		}
	}

	base, own := iceberg.SplitBase(op.Path)
	templates := iceberg.PathsUp(own)
	prefix := checked
	if op.isNonIceberg {
		if op.status == http.StatusNoContent {
			return "a 204 has no body to protect" + unchecked
		}
		templates = slices.Concat(iceberg.ObjectsUp(op.Method, own))
		prefix = "checked before a body is replayed, with "
	}

	skipped := ""
	if op.resolve().Read != "" {
		skipped = op.describeInvalidRead() + ", so they are "
	}
	for _, template := range templates {
		read, ok := routes.FindGet(base + template)
		if !ok {
			continue
		}
		if !op.cannotRead(read.ID) {
			return skipped + prefix + read.ID
		}
		skipped = op.describeInvalidRead() + ", so they are "
	}

	switch {
	case skipped != "":
		return op.describeInvalidRead() + unchecked
	case op.isNonIceberg && op.Method == http.MethodDelete:
		return "no GET up the path loads an object other than the deleted one" + unchecked
	case op.isNonIceberg:
		return "no GET up the path loads a single object" + unchecked
	}
	return "there is no generated GET up the path, so they are " + checked + "Iceberg's nearest GET, or else the list of namespaces"
}

// cannotRead reports whether a subrequest to a GET operation would lack a required parameter.
func (op Operation) cannotRead(id string) bool {
	return slices.ContainsFunc(op.invalidReads, func(read reads.Invalid) bool { return read.ID == id })
}

// describeInvalidRead says why the guard cannot use the nearest invalid read.
func (op Operation) describeInvalidRead() string {
	read := op.invalidReads[0]
	return fmt.Sprintf("%s requires the %s parameter %q, which the guard cannot supply", read.ID, read.Missing.In, read.Missing.Name)
}
