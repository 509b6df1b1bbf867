package invariant

import (
	"maps"
	"slices"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
	"github.com/onceberg/onceberg/internal/wire/jsonread"
)

// counters lists the fields that never decrease, each with the action that increases it.
var counters = [][2]string{
	{"format-version", "upgrade-format-version"},
	{"last-column-id", schemas.add},
	{"last-partition-id", specs.add},
	{"last-sequence-number", snapshots.add},
	{"next-row-id", snapshots.add},
}

func (f *findings) checkTableChange(s *step) {
	f.checkUnchanged(s, runner.Must, tableFields, "table-uuid", "assign-uuid")
	for _, counter := range counters {
		field, action := counter[0], counter[1]
		if was, is := s.before.number(field), s.after.number(field); is < was {
			f.addRulef(runner.Must, tableFields, field, "has-decreased-from",
				"decreased from %d to %d", was, is)
		} else {
			f.checkUnchanged(s, runner.Should, tableFields, field, action, "upgrade-format-version")
		}
	}
	if s.before.format() < 3 && s.after.number("next-row-id") != 0 && len(s.sent(snapshots.add)) == 0 {
		f.addRulef(runner.Should, upgradedLineage, "next-row-id", "is-after-the",
			"was %d after the upgrade; expected 0", s.after.number("next-row-id"))
	}
	f.checkUnchanged(s, runner.Should, tableFields, "location", "set-location")
	f.checkUnchanged(s, runner.Should, tableFields, "current-schema-id", "set-current-schema")
	f.checkUnchanged(s, runner.Should, tableFields, "default-spec-id", "set-default-spec")
	f.checkUnchanged(s, runner.Should, tableFields, "default-sort-order-id", "set-default-sort-order")
	for _, c := range []collection{schemas, specs, orders, snapshots, keys} {
		f.checkItems(s, runner.Should, c)
		f.checkRemovedItems(s, c)
	}
	f.checkNewSpecs(s)
	f.checkNewDuplicates(s)
	f.checkNewSnapshots(s)
	f.checkRefChanges(s)
	f.checkStatisticsChanges(s)
	f.checkProperties(s, tableFields)
	f.checkNewFile(s, tableMetadata)
	f.checkFileName(s)
	f.checkUpdateTime(s)
	f.checkSnapshotLogChange(s)
	f.checkMetadataLogChange(s)
}

// checkRemovedItems reports items that disappeared without an update. For snapshots this is only a
// quality issue, since a server may expire them on its own. It is more serious for schemas, specs,
// sort orders and keys while snapshots remain, because their files may refer to any of those.
func (f *findings) checkRemovedItems(s *step, c collection) {
	level := runner.Should
	if c == snapshots || len(s.after.list(snapshots.field)) == 0 {
		level = runner.Quality
	}
	for _, item := range s.before.list(c.field) {
		if id := item.text(c.id); s.after.find(c, id) == nil && !s.mentions(id, c.remove) && (c != orders || id != "0") {
			f.addRulef(level, c.source, c.field, "no-longer-has",
				"lost the entry with %s %s without an update", c.id, id)
		}
	}
}

// checkNewSpecs checks that a new partition spec reuses existing IDs where it should. The spec
// addresses these rules to writers, so it only implies them for a server, which assigns the IDs.
func (f *findings) checkNewSpecs(s *step) {
	for i, spec := range s.after.list(specs.field) {
		if !s.isNew(specs, spec.text(specs.id)) {
			continue
		}
		for _, old := range s.before.list(specs.field) {
			if s.after.find(specs, old.text(specs.id)) == nil {
				continue
			}
			if areEquivalent(old.list("fields"), spec.list("fields")) {
				f.addRulef(runner.Should, partitioning, at(specs.field, i), "is-new-but",
					"was added, although it is equivalent to spec %s", old.text(specs.id))
			} else if s.before.format() >= 2 {
				f.checkPartitionIDs(at(specs.field, i), spec, old)
			}
		}
	}
}

func (f *findings) checkPartitionIDs(path string, spec, old object) {
	for i, field := range spec.list("fields") {
		for _, other := range old.list("fields") {
			isSameID := field.text("field-id") == other.text("field-id")
			// In v1, a field is dropped by changing its transform to void.
			isDropped := field.text("transform") == "void" || other.text("transform") == "void"
			if !isDropped && (isSameID && !sameSourceAndTransform(field, other) || !isSameID && isEquivalentField(field, other)) {
				f.addRulef(runner.Should, partitioning, at(path+"/fields", i), "is-but-the",
					"was %s, but spec %s had %s; partition fields must share an ID exactly if they are equivalent",
					rest.EncodeJSON(field), old.text(specs.id), rest.EncodeJSON(other))
			}
		}
	}
}

// checkNewDuplicates reports a new schema or sort order that equals an old one.
func (f *findings) checkNewDuplicates(s *step) {
	for _, c := range []collection{schemas, orders} {
		for i, item := range s.after.list(c.field) {
			isEqual := func(old object) bool {
				return s.after.find(c, old.text(c.id)) != nil && equal(old.without(c.id), item.without(c.id))
			}
			if s.isNew(c, item.text(c.id)) && slices.ContainsFunc(s.before.list(c.field), isEqual) {
				f.addRulef(runner.Quality, c.source, at(c.field, i), "has-a-new",
					"got a new ID, although it equals an earlier entry")
			}
		}
	}
}

// checkNewSnapshots checks that each new snapshot was stored as sent. The server may add summary
// entries.
func (f *findings) checkNewSnapshots(s *step) {
	fields := []string{"parent-snapshot-id", "timestamp-ms", "manifest-list", "schema-id"}
	if s.before.format() >= 2 {
		fields = append(fields, "sequence-number")
	}
	if s.before.format() >= 3 {
		fields = append(fields, "first-row-id", "added-rows", "key-id")
	}
	for i, stored := range s.after.list(snapshots.field) {
		for _, update := range s.sent(snapshots.add) {
			sent, id := update.child("snapshot"), stored.text(snapshots.id)
			if sent.text(snapshots.id) != id || !s.isNew(snapshots, id) {
				continue
			}
			if !stored.has("parent-snapshot-id") && s.after.find(snapshots, sent.text("parent-snapshot-id")) == nil {
				sent = sent.without("parent-snapshot-id") // a server need not keep history
			}
			f.checkStored(at(snapshots.field, i), sent, stored, fields)
			f.checkStored(at(snapshots.field, i)+"/summary", sent.child("summary"), stored.child("summary"), slices.Sorted(maps.Keys(sent.child("summary"))))
		}
	}
}

func (f *findings) checkStored(path string, sent, stored object, fields []string) {
	for _, field := range fields {
		isDefault := field == "sequence-number" && sent.number(field) == stored.number(field)
		if sent.has(field) && sent.text(field) != stored.text(field) && !isDefault {
			f.addf(runner.Should, snapshotFields, path+"/"+jsonread.EscapePointerToken(field), "was %.200q, but the commit sent %.200q", stored.text(field), sent.text(field))
			// Report one symptom per field.
			(*f)[len(*f)-1].Symptom = runner.At + indexes.ReplaceAllString("/"+path, "/0") + "/" + field
		}
	}
}

// checkRefChanges checks that a branch or tag changes only if an update names it or removes its
// snapshot.
func (f *findings) checkRefChanges(s *step) {
	mayChange := func(name, snapshot string) bool {
		return s.mentions(name, "set-snapshot-ref", "remove-snapshot-ref") || snapshot != "" && s.mentions(snapshot, snapshots.remove)
	}
	if was, is := s.before.currentSnapshot(), s.after.currentSnapshot(); was != is && !mayChange("main", was) {
		f.addRulef(runner.Should, tableFields, "current-snapshot-id", "has-changed-from",
			"changed from %q to %q without an update to the main branch", was, is)
	}
	was, is := s.before.child("refs"), s.after.child("refs")
	for _, name := range slices.Compact(slices.Sorted(slices.Values(slices.AppendSeq(slices.Collect(maps.Keys(was)), maps.Keys(is))))) {
		isImplicit := name == "main" && (!was.has(name) || !is.has(name))
		if !equal(was[name], is[name]) && !isImplicit && !mayChange(name, was.child(name).text("snapshot-id")) {
			f.addRulef(runner.Should, references, "refs/"+jsonread.EscapePointerToken(name), "has-changed-from",
				"changed from %s to %s without an update",
				rest.EncodeJSON(was[name]), rest.EncodeJSON(is[name]))
		}
	}
}

func (f *findings) checkStatisticsChanges(s *step) {
	for _, c := range statisticsFiles {
		for _, old := range s.before.list(c.field) {
			id := old.text(c.id)
			switch file := s.after.find(c, id); {
			case s.mentions(id, c.add, c.remove):
			case s.after.find(snapshots, id) != nil && (file == nil || !equal(old.without(), file.without())):
				f.addRulef(runner.Should, c.source, c.field, "has-lost-or",
					"lost or changed the file for snapshot %s without an update", id)
			case file != nil && s.after.find(snapshots, id) == nil && s.mentions(id, snapshots.remove):
				f.addRulef(runner.Quality, c.source, c.field, "keeps-the-file",
					"still listed a file for removed snapshot %s", id)
			}
		}
	}
}
