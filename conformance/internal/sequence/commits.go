package sequence

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"time"
)

const (
	// lastAdded is the ID that refers to the item most recently added in the same commit.
	lastAdded = -1
	// secondID is added to a step's ID when the step needs a second unique value. No sequence has
	// that many steps.
	secondID = 1000
	// writerDelay is the age, in milliseconds, of a slow writer's snapshot. The Iceberg libraries
	// accept up to a minute.
	writerDelay = 5000
)

// commit is a change to one table or view.
type commit struct {
	requirements, updates []jsonObject
	apply                 func(facts)
	// conflict and optional are as in change.
	conflict string
	optional bool
}

// commitFunc builds a step's commit to an entry. It returns nil if the step doesn't apply in the
// entry's current state.
type commitFunc func(*entry, step) *commit

func propertyName(s step) string { return pick(s, "conform.a", "conform.b") }

func setProperty(_ *entry, s step) *commit { return setNamedProperty(propertyName(s), s) }

func setNamedProperty(key string, s step) *commit {
	value := strconv.Itoa(s.id)
	return &commit{
		updates: []jsonObject{{"action": "set-properties", "updates": jsonObject{key: value}}},
		apply:   func(f facts) { f["properties/"+key] = value },
	}
}

// removeOne returns a commit that removes one of the named facts from a group, or nil if names is
// empty.
func removeOne(s step, group string, names []string, update func(name string) jsonObject) *commit {
	if len(names) == 0 {
		return nil
	}
	name := pick(s, names...)
	return &commit{updates: []jsonObject{update(name)}, apply: func(f facts) { delete(f, group+"/"+name) }}
}

func removeProperty(t *entry, s step) *commit {
	return removeOne(s, "properties", t.facts.under("properties"), func(key string) jsonObject {
		return jsonObject{"action": "remove-properties", "removals": []string{key}}
	})
}

func assertRef(ref, snapshot string) jsonObject {
	requirement := jsonObject{"type": "assert-ref-snapshot-id", "ref": ref, "snapshot-id": nil}
	if snapshot != "" {
		requirement["snapshot-id"] = json.Number(snapshot)
	}
	return requirement
}

func setRef(t *entry, ref, refType, snapshot string) *commit {
	return &commit{
		requirements: []jsonObject{assertRef(ref, t.facts.head(ref))},
		updates:      []jsonObject{{"action": "set-snapshot-ref", "ref-name": ref, "type": refType, "snapshot-id": json.Number(snapshot)}},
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

// addSnapshot returns a commit that adds a snapshot without a ref, and the metadata to build a
// further snapshot in the same commit from. The timestamp is based on the server's, because the
// local clock may differ.
func addSnapshot(m metadata, number int, parent string) (*commit, metadata) {
	id := strconv.Itoa(number)
	m.Updated = cmp.Or(m.Updated, time.Now().UnixMilli()) + 1
	snapshot := jsonObject{
		"snapshot-id": number, "timestamp-ms": m.Updated, "schema-id": m.SchemaID,
		"manifest-list": fmt.Sprintf("%s/metadata/snap-%s.avro", m.Location, id), "summary": jsonObject{"operation": "append"},
	}
	if parent != "" {
		snapshot["parent-snapshot-id"] = json.Number(parent)
	}
	if m.Format >= 2 {
		m.Sequence++
		snapshot["sequence-number"] = m.Sequence
	}
	if m.Format >= 3 {
		snapshot["first-row-id"], snapshot["added-rows"] = m.NextRow, number
		m.NextRow += int64(number)
	}
	return &commit{updates: []jsonObject{{"action": "add-snapshot", "snapshot": snapshot}}, apply: func(f facts) {
		f["snapshots/"+id], f["last-sequence-number"] = fmt.Sprint("sequence number ", m.Sequence), fmt.Sprint(m.Sequence)
	}}, m
}

func appendTo(t *entry, s step, branch string) *commit {
	add, _ := addSnapshot(t.Metadata, s.id, cmp.Or(t.facts.head(branch), t.facts.head("main")))
	return add.then(setRef(t, branch, "branch", strconv.Itoa(s.id)))
}

// addStagedSnapshot adds a snapshot that no branch refers to.
func addStagedSnapshot(t *entry, s step) *commit {
	add, _ := addSnapshot(t.Metadata, s.id, t.facts.head("main"))
	return add
}

// thenAppend extends first, which leaves main at parent, with an append.
func thenAppend(first *commit, t *entry, m metadata, id int, parent string) *commit {
	add, _ := addSnapshot(m, id, parent)
	second := add.then(setRef(t, "main", "branch", strconv.Itoa(id)))
	second.requirements = nil // first already has them
	return first.then(second)
}

// appendTwice commits two appends at once, like a client-side transaction. The first snapshot never
// becomes current.
func appendTwice(t *entry, s step) *commit {
	add, next := addSnapshot(t.Metadata, s.id, t.facts.head("main"))
	return thenAppend(add.then(setRef(t, "main", "branch", strconv.Itoa(s.id))), t, next, s.id+secondID, strconv.Itoa(s.id))
}

func rollbackAndAppend(t *entry, s step) *commit {
	others := slices.DeleteFunc(t.facts.under("snapshots"), func(id string) bool { return id == t.facts.head("main") })
	if len(others) == 0 {
		return nil
	}
	return thenAppend(setRef(t, "main", "branch", pick(s, others...)), t, t.Metadata, s.id, pick(s, others...))
}

// lateAppend appends a snapshot that was created before the table's last change.
func lateAppend(t *entry, s step) *commit {
	earlier := *t
	earlier.Metadata.Updated -= writerDelay
	c := appendToMain(&earlier, s)
	c.optional = true // a server may require increasing timestamps
	return c
}

func appendToMain(t *entry, s step) *commit { return appendTo(t, s, "main") }

func appendToBranch(t *entry, s step) *commit { return appendTo(t, s, pick(s, "audit", "work")) }

// staleAppend appends like a client that missed the branch's latest change.
func staleAppend(t *entry, s step) *commit {
	branch, seen := []string{"main", "audit"}[s.id%2], pick(s, append(t.facts.under("snapshots"), "")...)
	if seen == t.facts.head(branch) {
		return nil
	}
	c := appendTo(t, s, branch)
	c.requirements, c.conflict = []jsonObject{assertRef(branch, seen)}, "its requirement was not met"
	return c
}

func removeSnapshot(s step, candidates ...string) *commit {
	return removeOne(s, "snapshots", candidates, func(id string) jsonObject {
		return jsonObject{"action": "remove-snapshots", "snapshot-ids": []json.Number{json.Number(id)}}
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

// moveRef returns a commitFunc that points one of the refs at an existing snapshot.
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
	return removeOne(s, "refs", refs, func(ref string) jsonObject { return jsonObject{"action": "remove-snapshot-ref", "ref-name": ref} })
}

// setStatistics returns a commitFunc that sets a file in group, which is "statistics" or
// "partition-statistics".
func setStatistics(group string) commitFunc {
	return func(t *entry, s step) *commit {
		if t.facts.head("main") == "" {
			return nil
		}
		id, fileName := pick(s, append(t.facts.under(group), t.facts.head("main"))...), fmt.Sprint(s.id, ".stats")
		file := jsonObject{"snapshot-id": json.Number(id), "statistics-path": t.Metadata.Location + "/metadata/" + fileName, "file-size-in-bytes": 100}
		update := jsonObject{"action": "set-" + group, group: file}
		if group == "statistics" {
			update["snapshot-id"], file["file-footer-size-in-bytes"], file["blob-metadata"] = json.Number(id), 50, []jsonObject{}
		}
		return &commit{updates: []jsonObject{update}, apply: func(f facts) { f[group+"/"+id] = fileName }}
	}
}

// replaceStatistics is like setStatistics, but picks a snapshot that already has statistics.
func replaceStatistics(group string) commitFunc {
	return func(t *entry, s step) *commit {
		if len(t.facts.under(group)) == 0 {
			return nil
		}
		s.choice %= len(t.facts.under(group))
		return setStatistics(group)(t, s)
	}
}

func removeStatistics(group string) commitFunc {
	return func(t *entry, s step) *commit {
		return removeOne(s, group, t.facts.under(group), func(id string) jsonObject {
			return jsonObject{"action": "remove-" + group, "snapshot-id": json.Number(id)}
		})
	}
}

// limitHistory returns a commitFunc that sets property to a limit that the sequence has already
// exceeded.
func limitHistory(property string) commitFunc {
	return func(*entry, step) *commit {
		return &commit{updates: []jsonObject{{"action": "set-properties", "updates": jsonObject{property: "3"}}}, apply: func(facts) {}}
	}
}

// upgrade raises the format version by one. A server may reject v3.
func upgrade(t *entry, _ step) *commit {
	format := t.Metadata.Format + 1
	if format > slices.Max(formats) {
		return nil
	}
	return &commit{
		updates: []jsonObject{{"action": "upgrade-format-version", "format-version": format}}, optional: format > 2,
		apply: func(f facts) { f["format-version"] = strconv.Itoa(format) },
	}
}
