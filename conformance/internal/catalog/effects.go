package catalog

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/conformance/internal/rest"
)

// This file derives the expected metadata from a request, so that variants don't need handwritten
// expectations.

var (
	// assignedIDs are the ID fields that a server may reassign.
	assignedIDs = []string{"schema-id", "spec-id", "order-id", "version-id"}
	// columnIDs are the additional ID fields that a server may reassign when it creates a table or
	// view.
	columnIDs = []string{"id", "element-id", "key-id", "value-id", "source-id", "field-id"}
)

// echo returns a pattern that matches value if it was stored unchanged, apart from the ignored
// fields.
func echo(value any, ignored ...string) any {
	if list, ok := value.([]any); ok {
		pattern := exactList{}
		for _, element := range list {
			pattern = append(pattern, echo(element, ignored...))
		}
		return pattern
	}
	if rest.AsObject(value) == nil {
		return value
	}
	pattern := jsonObject{}
	for name, child := range rest.AsObject(value) {
		switch {
		case slices.Contains(ignored, name):
		case name == "identifier-field-ids" && slices.Contains(ignored, "id"):
			// Match only the count.
			pattern[name] = slices.Repeat(exactList{jsonObject{}}, len(rest.AsList(child)))
		case name == "identifier-field-ids":
			pattern[name] = exactSet(rest.AsList(child))
		// A server need not keep history. A snapshot's schema ID is optional, so only the
		// invariants case reports its loss.
		case name == "parent-snapshot-id", name == "schema-id", name == "doc" && child == "":
			pattern[name] = ifPresent{child}
		default:
			pattern[name] = echo(child, ignored...)
		}
	}
	return pattern
}

// suiteProperties returns the suite's own "conform." properties. A server may interpret or remove
// any others.
func suiteProperties(properties any) jsonObject {
	own := jsonObject{}
	for key, value := range rest.AsObject(properties) {
		if strings.HasPrefix(key, "conform.") {
			own[key] = value
		}
	}
	return own
}

// changedProperties returns a pattern for the properties after the updates and removals.
func changedProperties(before, updates, removals any) jsonObject {
	pattern := suiteProperties(before)
	maps.Copy(pattern, suiteProperties(updates))
	for _, key := range asStrings(removals) {
		pattern[key] = nil
	}
	return pattern
}

// creationEffect returns a pattern for the metadata that a create request should produce. It
// ignores the timestamp and summary of a view's first version, which the Iceberg library replaces.
func creationEffect(body jsonObject) jsonObject {
	pattern := jsonObject{"properties": suiteProperties(body["properties"])}
	for sent, stored := range map[string]string{
		"schema": "current-schema", "partition-spec": "default-spec", "write-order": "default-sort-order", "view-version": "current-version",
	} {
		if body[sent] != nil {
			pattern[stored] = echo(body[sent], slices.Concat(assignedIDs, columnIDs, []string{"timestamp-ms", "summary"})...)
		}
	}
	return pattern
}

// selectedParts maps each action that adds a schema, spec, sort order or view version to the
// update's field and the corresponding key in object.metadata. A commit that uses one of these
// actions must also make the new item current.
var selectedParts = map[string][2]string{
	"add-schema": {"schema", "current-schema"}, "add-spec": {"spec", "default-spec"},
	"add-sort-order": {"sort-order", "default-sort-order"}, "add-view-version": {"view-version", "current-version"},
}

// addedElements maps each action that appends to a metadata list to the update's field and the name
// of the list.
var addedElements = map[string][2]string{
	"add-snapshot": {"snapshot", "snapshots"}, "set-statistics": {"statistics", "statistics"},
	"set-partition-statistics": {"partition-statistics", "partition-statistics"}, "add-encryption-key": {"encryption-key", "encryption-keys"},
}

// removedElements maps each action that removes from a metadata list to the update's field with the
// IDs, the name of the list, and the ID field of its elements.
var removedElements = map[string][3]string{
	"remove-snapshots":            {"snapshot-ids", "snapshots", "snapshot-id"},
	"remove-schemas":              {"schema-ids", "schemas", "schema-id"},
	"remove-partition-specs":      {"spec-ids", "partition-specs", "spec-id"},
	"remove-statistics":           {"snapshot-id", "statistics", "snapshot-id"},
	"remove-partition-statistics": {"snapshot-id", "partition-statistics", "snapshot-id"},
	"remove-encryption-key":       {"key-id", "encryption-keys", "key-id"},
}

// commitEffect returns a pattern for the metadata that a commit should produce.
func commitEffect(before, commit jsonObject) jsonObject {
	pattern := jsonObject{"properties": suiteProperties(before["properties"])}
	refs := jsonObject{}
	for _, element := range rest.AsList(commit["updates"]) {
		update := rest.AsObject(element)
		action := fmt.Sprint(update["action"])
		if names, ok := selectedParts[action]; ok {
			pattern[names[1]] = echo(update[names[0]], append([]string{"timestamp-ms"}, assignedIDs...)...)
		}
		if names, ok := addedElements[action]; ok {
			pattern[names[1]] = append([]any{echo(update[names[0]])}, rest.AsList(pattern[names[1]])...)
		}
		if names, ok := removedElements[action]; ok {
			list, hasRemovals := pattern[names[1]].(exactSet)
			if !hasRemovals {
				list = rest.AsList(before[names[1]])
			}
			pattern[names[1]] = remainingElements(list, names[2], update[names[0]])
		}
		switch name := fmt.Sprint(update["ref-name"]); action {
		case "add-snapshot":
			addSnapshotEffect(pattern, rest.AsObject(update["snapshot"]))
		case "upgrade-format-version":
			pattern["format-version"] = update["format-version"]
		case "set-properties", "remove-properties":
			pattern["properties"] = changedProperties(pattern["properties"], update["updates"], update["removals"])
		case "remove-snapshot-ref":
			refs[name] = nil
		case "set-snapshot-ref":
			if name == "main" { // a server without branches may omit refs
				pattern["current-snapshot-id"] = update["snapshot-id"]
				delete(refs, name)
			} else {
				refs[name] = echo(update, "action", "ref-name")
			}
		}
	}
	pattern["refs"] = refs
	return pattern
}

func addSnapshotEffect(pattern, snapshot jsonObject) {
	stored := rest.AsObject(rest.AsList(pattern["snapshots"])[0])
	if asInt(snapshot["sequence-number"]) > 0 {
		pattern["last-sequence-number"] = snapshot["sequence-number"]
	} else {
		delete(stored, "sequence-number") // not stored in v1
	}
	if snapshot["first-row-id"] != nil {
		pattern["next-row-id"] = asInt(snapshot["first-row-id"]) + asInt(snapshot["added-rows"])
	}
}

// remainingElements returns a pattern for list after removing ids, which is a single ID or a list
// of IDs.
func remainingElements(list []any, idField string, ids any) (pattern exactSet) {
	for _, element := range list {
		id := rest.AsObject(element)[idField]
		isID := func(other any) bool { return encode(other) == encode(id) }
		if !isID(ids) && !slices.ContainsFunc(rest.AsList(ids), isID) {
			pattern = append(pattern, jsonObject{idField: id})
		}
	}
	return pattern
}

// expectCommitted fails the case unless every update in a successful commit took effect.
func (r *caseRun) expectCommitted(o *object, q rest.Request, got rest.Response) {
	// Some servers return a metadata location for a staged table, but that file is not a previous
	// version.
	before, exists := o.response, o.file != "" && !strings.Contains(encode(rest.AsObject(q.Body)["requirements"]), "assert-create")
	if r.expectApplied(o, got, commitEffect(o.metadata, rest.AsObject(q.Body))); exists {
		r.checkChange(before, q, got)
	}
}

// expectCreated fails the case unless a new table or view has everything that its request
// specified.
func (r *caseRun) expectCreated(o *object, q rest.Request, got rest.Response) {
	r.expectApplied(o, got, creationEffect(rest.AsObject(q.Body)))
}

// commit sends a valid commit and checks its effect. See tryFeature for the meaning of feature.
func (r *caseRun) commit(feature string, o *object, updates ...string) {
	q := o.commitRequest("", join(updates...))
	r.expectCommitted(o, q, r.sendValid(feature, q))
}
