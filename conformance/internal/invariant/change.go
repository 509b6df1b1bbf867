package invariant

import (
	"maps"
	"slices"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
	"github.com/onceberg/onceberg/internal/wire/jsonread"
)

// step is a Change with parsed updates.
type step struct {
	before, after *Document
	updates       []object
}

func newStep(c Change) *step {
	if c.Before == nil || c.After == nil {
		return nil
	}
	return &step{c.Before, c.After, asObject(rest.DecodeJSON(c.Request)).list("updates")}
}

// sent returns the updates with one of the actions.
func (s *step) sent(actions ...string) []object {
	return slices.DeleteFunc(slices.Clone(s.updates), func(update object) bool { return !slices.Contains(actions, update.text("action")) })
}

// mentions reports whether an update with one of the actions refers to value in any of its fields:
// directly, as a list element, as a map key, or as a nested snapshot-id.
func (s *step) mentions(value string, actions ...string) bool {
	for _, update := range s.sent(actions...) {
		for _, field := range update {
			list, _ := field.([]any)
			if asText(field) == value || asObject(field).has(value) || asObject(field).text("snapshot-id") == value ||
				slices.ContainsFunc(list, func(element any) bool { return asText(element) == value }) {
				return true
			}
		}
	}
	return false
}

// isNew reports whether the item with the given ID didn't exist before the step.
func (s *step) isNew(c collection, id string) bool { return s.before.find(c, id) == nil }

// checkUnchanged reports a field that changed even though the commit had none of the actions.
func (f *findings) checkUnchanged(s *step, level runner.Level, source, field string, actions ...string) {
	if was, is := s.before.text(field), s.after.text(field); was != "" && was != is && len(s.sent(actions...)) == 0 {
		f.addRulef(level, source, field, "has-changed-from",
			"changed from %.200q to %.200q without an update", was, is)
	}
}

// checkItems checks that existing items keep their content, and that items are added only by an
// update.
func (f *findings) checkItems(s *step, level runner.Level, c collection) {
	if !s.before.has(c.field) {
		return // v1 may omit the list
	}
	for i, item := range s.after.list(c.field) {
		id := item.text(c.id)
		old := s.before.find(c, id)
		if old == nil {
			if isUnsorted := c == orders && id == "0"; len(s.sent(c.add)) == 0 && !isUnsorted {
				f.addRulef(runner.Should, c.source, at(c.field, i), "is-new-but",
					"was added without an update")
			}
			continue
		}
		var defaults []string
		if old.number("sequence-number") == 0 && item.number("sequence-number") == 0 {
			defaults = []string{"sequence-number"} // an upgrade may write out the v1 default
		}
		if difference := rest.JSONDifference("", old.without(defaults...), item.without(defaults...)); difference != "" && !s.mentions(id, c.remove) {
			f.addRulef(level, c.source, at(c.field, i), "keeps-the-but",
				"kept %s %s, but its content changed at %s", c.id, id, difference)
		}
	}
}

// checkProperties reports properties that disappeared without an update. Values aren't compared,
// because a server may change its own properties.
func (f *findings) checkProperties(s *step, source string) {
	for _, key := range slices.Sorted(maps.Keys(s.before.child("properties"))) {
		if !s.after.child("properties").has(key) && !s.mentions(key, "remove-properties") {
			f.addRulef(runner.Quality, source, "properties/"+jsonread.EscapePointerToken(key), "is-gone-but",
				"was removed without an update")
		}
	}
}

// hasChanged reports whether the step's updates changed the object. A server may compute some
// fields per response, so it compares only IDs, refs and the like, and the properties that the
// updates mention.
func (s *step) hasChanged() bool {
	if len(s.updates) == 0 {
		return false
	}
	for _, field := range []string{"format-version", "location", "current-schema-id", "default-spec-id", "default-sort-order-id", "current-version-id"} {
		if s.before.text(field) != s.after.text(field) {
			return true
		}
	}
	for _, c := range append([]collection{schemas, specs, orders, snapshots, versions}, statisticsFiles...) {
		if len(s.sent(c.add, c.remove)) > 0 && len(s.before.list(c.field)) != len(s.after.list(c.field)) {
			return true
		}
	}
	was, is := s.before.child("properties"), s.after.child("properties")
	for _, key := range slices.Concat(slices.Collect(maps.Keys(was)), slices.Collect(maps.Keys(is))) {
		if was.text(key) != is.text(key) && s.mentions(key, "set-properties", "remove-properties") {
			return true
		}
	}
	return !equal(s.before.child("refs").without(), s.after.child("refs").without())
}

// checkNewFile checks that a change produced a new metadata file, since clients detect changes by
// the file's location.
func (f *findings) checkNewFile(s *step, source string) {
	if s.after.file != "" && s.after.file == s.before.file && s.hasChanged() {
		f.addRulef(runner.Should, source, "/metadata-location", "is-the-same",
			"did not change, but every commit must write a new metadata file")
	}
}

// afterLastRemoved returns the log entries that follow the last entry for an item that is no longer
// in d.
func afterLastRemoved(log []object, d *Document, c collection) []object {
	for i, entry := range slices.Backward(log) {
		if d.find(c, entry.text(c.id)) == nil {
			return log[i+1:]
		}
	}
	return log
}

func isSameEntry(a, b object) bool { return equal(a.without(), b.without()) }

func hasEntry(log []object, entry object) bool {
	return slices.ContainsFunc(log, func(other object) bool { return isSameEntry(entry, other) })
}

// splitLog finds the longest suffix of old that is a prefix of log. It returns the length of that
// overlap and the entries after it.
func splitLog(old, log []object) (kept int, added []object) {
	kept = min(len(old), len(log))
	for !slices.EqualFunc(old[len(old)-kept:], log[:kept], isSameEntry) {
		kept--
	}
	return kept, log[kept:]
}
