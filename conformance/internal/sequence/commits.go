package sequence

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/onceberg/onceberg/conformance/internal/rest"
)

// commit is a change of one table or view.
type commit struct {
	requirements, updates []members
	apply                 func(facts)
	// conflict and optional are as in change.
	conflict string
	optional bool
}

// commitFunc returns the commit of a step to an entry, or nil if the step does not fit its state.
type commitFunc func(*entry, step) *commit

func propertyName(s step) string { return pick(s, "conform.a", "conform.b") }

func setProperty(_ *entry, s step) *commit { return setNamedProperty(propertyName(s), s) }

func setNamedProperty(key string, s step) *commit {
	value := strconv.Itoa(s.id)
	return &commit{
		updates: []members{{"action": "set-properties", "updates": members{key: value}}},
		apply:   func(f facts) { f["properties/"+key] = value },
	}
}

// removeOne returns a commit that removes one of the named facts of a group, or nil if there is none.
func removeOne(s step, group string, names []string, update func(name string) members) *commit {
	if len(names) == 0 {
		return nil
	}
	name := pick(s, names...)
	return &commit{updates: []members{update(name)}, apply: func(f facts) { delete(f, group+"/"+name) }}
}

func removeProperty(t *entry, s step) *commit {
	return removeOne(s, "properties", t.facts.under("properties"), func(key string) members {
		return members{"action": "remove-properties", "removals": []string{key}}
	})
}

func assertRef(ref, snapshot string) members {
	requirement := members{"type": "assert-ref-snapshot-id", "ref": ref, "snapshot-id": nil}
	if snapshot != "" {
		requirement["snapshot-id"] = json.Number(snapshot)
	}
	return requirement
}

func setRef(t *entry, ref, refType, snapshot string) *commit {
	return &commit{
		requirements: []members{assertRef(ref, t.facts.head(ref))},
		updates:      []members{{"action": "set-snapshot-ref", "ref-name": ref, "type": refType, "snapshot-id": json.Number(snapshot)}},
		apply:        func(f facts) { f.setRef(ref, refType, snapshot) },
	}
}

// then returns a commit with the requirements and updates of both commits.
func (c *commit) then(next *commit) *commit {
	return &commit{
		requirements: slices.Concat(c.requirements, next.requirements), updates: slices.Concat(c.updates, next.updates),
		apply: func(f facts) {
			c.apply(f)
			next.apply(f)
		},
	}
}

func appendTo(t *entry, s step, branch string) *commit {
	m, id, sequence := &t.Metadata, strconv.Itoa(s.id), int64(0)
	snapshot := members{
		"snapshot-id": s.id, "timestamp-ms": cmp.Or(m.Updated, time.Now().UnixMilli()) + 1, "schema-id": m.SchemaID,
		"manifest-list": fmt.Sprintf("%s/metadata/snap-%s.avro", m.Location, id), "summary": members{"operation": "append"},
	}
	if parent := cmp.Or(t.facts.head(branch), t.facts.head("main")); parent != "" {
		snapshot["parent-snapshot-id"] = json.Number(parent)
	}
	if m.Format >= 2 {
		sequence = m.Sequence + 1
		snapshot["sequence-number"] = sequence
	}
	if m.Format >= 3 {
		snapshot["first-row-id"], snapshot["added-rows"] = m.NextRow, 0
	}
	add := &commit{updates: []members{{"action": "add-snapshot", "snapshot": snapshot}}, apply: func(f facts) {
		f["snapshots/"+id], f["last-sequence-number"] = fmt.Sprint("sequence number ", sequence), fmt.Sprint(sequence)
	}}
	return add.then(setRef(t, branch, "branch", id))
}

func appendToMain(t *entry, s step) *commit { return appendTo(t, s, "main") }

func appendToBranch(t *entry, s step) *commit { return appendTo(t, s, pick(s, "audit", "work")) }

// staleAppend is the append of a client that has not seen the last change of a branch.
func staleAppend(t *entry, s step) *commit {
	branch, seen := []string{"main", "audit"}[s.id%2], pick(s, append(t.facts.under("snapshots"), "")...)
	if seen == t.facts.head(branch) {
		return nil
	}
	c := appendTo(t, s, branch)
	c.requirements, c.conflict = []members{assertRef(branch, seen)}, "its requirement is not met"
	return c
}

func removeSnapshot(s step, candidates ...string) *commit {
	return removeOne(s, "snapshots", candidates, func(id string) members {
		return members{"action": "remove-snapshots", "snapshot-ids": []json.Number{json.Number(id)}}
	})
}

func expire(t *entry, s step) *commit {
	return removeSnapshot(s, slices.DeleteFunc(t.facts.under("snapshots"), func(id string) bool { return len(t.facts.refsTo(id)) > 0 })...)
}

func appendAndExpire(t *entry, s step) *commit {
	old := t.facts.head("main")
	if len(t.facts.refsTo(old)) != 1 {
		return nil
	}
	return appendToMain(t, s).then(removeSnapshot(s, old))
}

// moveRef returns the step that points one of the refs to an existing snapshot.
func moveRef(refType string, refs ...string) commitFunc {
	return func(t *entry, s step) *commit {
		ref := refs[s.id%len(refs)]
		others := slices.DeleteFunc(t.facts.under("snapshots"), func(id string) bool { return id == t.facts.head(ref) })
		if len(others) == 0 {
			return nil
		}
		return setRef(t, ref, refType, pick(s, others...))
	}
}

func removeRef(t *entry, s step) *commit {
	refs := slices.DeleteFunc(t.facts.under("refs"), func(ref string) bool { return ref == "main" })
	return removeOne(s, "refs", refs, func(ref string) members { return members{"action": "remove-snapshot-ref", "ref-name": ref} })
}

// setStatistics returns the step for the group "statistics" or "partition-statistics".
func setStatistics(group string) commitFunc {
	return func(t *entry, s step) *commit {
		if t.facts.head("main") == "" {
			return nil
		}
		id, fileName := pick(s, append(t.facts.under(group), t.facts.head("main"))...), fmt.Sprint(s.id, ".stats")
		file := members{"snapshot-id": json.Number(id), "statistics-path": t.Metadata.Location + "/metadata/" + fileName, "file-size-in-bytes": 100}
		update := members{"action": "set-" + group, group: file}
		if group == "statistics" {
			update["snapshot-id"], file["file-footer-size-in-bytes"], file["blob-metadata"] = json.Number(id), 50, []members{}
		}
		return &commit{updates: []members{update}, apply: func(f facts) { f[group+"/"+id] = fileName }}
	}
}

func removeStatistics(group string) commitFunc {
	return func(t *entry, s step) *commit {
		return removeOne(s, group, t.facts.under(group), func(id string) members { return members{"action": "remove-" + group, "snapshot-id": json.Number(id)} })
	}
}

func replaceView(v *entry, s step) *commit {
	schema, sql := structOf(1, fmt.Sprint(addedPrefix, s.id)), fmt.Sprint("select ", s.id)
	version := rest.ViewVersion(s.id+1, "sales", sql)
	version["schema-id"] = -1
	return &commit{
		updates: []members{
			{"action": "add-schema", "schema": schema.asSchema(len(v.Metadata.Schemas)), "last-column-id": 1},
			{"action": "add-view-version", "view-version": version},
			{"action": "set-current-view-version", "view-version-id": -1},
		},
		apply: func(f facts) {
			f.setColumns(schema)
			f["sql"] = sql
		},
	}
}

func useEarlierVersion(v *entry, s step) *commit {
	earlier := slices.DeleteFunc(slices.Clone(v.Metadata.Versions), func(version viewVersion) bool { return version.ID == v.Metadata.VersionID })
	if len(earlier) == 0 {
		return nil
	}
	slices.SortFunc(earlier, func(a, b viewVersion) int { return a.ID - b.ID })
	version := pick(s, earlier...)
	return &commit{updates: []members{{"action": "set-current-view-version", "view-version-id": version.ID}}, apply: func(f facts) {
		f.setColumns(v.Metadata.schema(version.SchemaID))
		f["sql"] = version.sql()
	}}
}
