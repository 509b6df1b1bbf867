package tables

import (
	"math"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/internal/metadata"
	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/rawjson"
)

// ref is a branch or a tag.
type ref struct {
	snapshot int64
	// kind is "branch" or "tag".
	kind string
	text rawjson.Value
}

// parseRef parses a ref in the table's metadata.
func parseRef(text rawjson.Value) (*ref, error) {
	r := metadata.NewReader("ref", text)
	return &ref{r.Int64("snapshot-id"), r.String("type"), text}, r.Err()
}

// readRef reads the ref in a set-snapshot-ref update, preserving unknown fields.
func readRef(r *metadata.Reader) *ref {
	parsed := &ref{snapshot: r.Int64("snapshot-id"), kind: strings.ToLower(r.String("type"))}
	isTag := parsed.kind == "tag"
	if !isTag && parsed.kind != "branch" {
		r.Fail("field type: expected branch or tag, got %s", parsed.kind)
	}
	for name, limit := range map[string]int64{
		"min-snapshots-to-keep": math.MaxInt32, "max-snapshot-age-ms": math.MaxInt64, "max-ref-age-ms": math.MaxInt64,
	} {
		value := metadata.ReadOr(r, name, rawjson.AsInt64, 1)
		switch {
		case value <= 0:
			r.Fail("field %s: must be greater than 0", name)
		case value > limit:
			r.Fail("field %s: must not be greater than %d", name, limit)
		case isTag && r.Has(name) && name != "max-ref-age-ms":
			r.Fail("tags do not support setting %s", name)
		}
	}
	object := &rawjson.Object{}
	object.Set("snapshot-id", rawjson.OfInt(parsed.snapshot))
	object.Set("type", rawjson.OfString(parsed.kind))
	for name := range r.Object.All() {
		if r.Has(name) && !slices.Contains([]string{"action", "ref-name", "snapshot-id", "type"}, name) {
			object.Set(name, r.Value(name))
		}
	}
	parsed.text = object.Text()
	return parsed
}

// ref returns the named ref, or nil. All refs were validated when the metadata was read.
func (c *content) ref(name string) *ref {
	text := c.refs.Get(name)
	if text == nil {
		return nil
	}
	found, _ := parseRef(text)
	return found
}

// checkRef returns an error unless a ref points to the expected snapshot. If expected is nil, the
// ref must not exist.
func (s *state) checkRef(name string, expected *int64) error {
	s.overwrites.require(name)
	ref := s.ref(name)
	switch {
	case ref == nil && expected != nil:
		return requirementFailed("branch or tag %s is missing, expected %d", name, *expected)
	case ref != nil && expected == nil:
		return requirementFailed("%s %s was created concurrently", ref.kind, name)
	case ref != nil && ref.snapshot != *expected:
		return requirementFailed("%s %s has changed: expected id %d != %d", ref.kind, name, *expected, ref.snapshot)
	}
	return nil
}

func (s *state) setRef(name string, to *ref) error {
	if len(rawjson.OfString(name)) > rawjson.MaxNameLength {
		return fault.New(fault.Invalid, "Invalid ref-name: more than %d bytes", rawjson.MaxNameLength)
	}
	if !s.snapshots.Has(to.snapshot) || to.snapshot == noSnapshot {
		return fault.New(fault.Invalid, "Cannot set %s to unknown snapshot: %d", name, to.snapshot)
	}
	if err := s.checkKeepsRows(name, to); err != nil {
		return err
	}
	repairsTimes := name == mainBranch && s.hasFutureTime()
	if old := s.refs.Get(name); old != nil && rawjson.Equal(old, to.text) && !repairsTimes {
		return nil
	}
	if name == mainBranch {
		if to.kind != "branch" {
			return fault.New(fault.Invalid, "Cannot set %s to a tag, it must be a branch", name)
		}
		s.addToSnapshotLog(to.snapshot)
		s.currentSnapshot = to.snapshot
	}
	s.refs.Set(name, to.text)
	s.Changed = true
	return nil
}

// checkKeepsRows returns an error if moving the branch would lose rows, because the new snapshot is
// based on an earlier state of it.
func (s *state) checkKeepsRows(name string, to *ref) error {
	from := s.ref(name)
	if from == nil || from.kind != "branch" {
		return nil
	}
	if s.overwrites.losesRows(name, from.snapshot, to.snapshot) {
		return s.outdatedError("Snapshot %d is based on an earlier state of branch %s, which is now at snapshot %d", to.snapshot, name, from.snapshot)
	}
	return nil
}

// removeRef removes a ref. Without main, the table has no current snapshot, but it keeps its
// history.
func (s *state) removeRef(name string) {
	if s.refs.Delete(name) {
		s.Changed = true
		if name == mainBranch {
			s.currentSnapshot = noSnapshot
		}
	}
}

// checkRefsOfRemovedSnapshots returns an error if the commit removes a snapshot that a ref still
// points to. Clients remove the refs they know about, so a concurrent writer must have set this
// one, for example in a rollback. Apache's implementation drops the ref instead, and the client
// then deletes files that the other writer wanted to keep.
func (s *state) checkRefsOfRemovedSnapshots() error {
	if !s.snapshotsRemoved {
		return nil
	}
	for name := range s.refs.All() {
		if ref := s.ref(name); !s.snapshots.Has(ref.snapshot) {
			return s.outdatedError("Cannot remove snapshot %d: %s %s refers to it", ref.snapshot, ref.kind, name)
		}
	}
	return nil
}

// referencedSnapshots returns the IDs of the snapshots that branches and tags point to.
func (c *content) referencedSnapshots() map[int64]bool {
	ids := map[int64]bool{}
	for name := range c.refs.All() {
		if ref := c.ref(name); ref != nil {
			ids[ref.snapshot] = true
		}
	}
	return ids
}
