package tables

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"github.com/onceberg/onceberg/commitcheck"
	"github.com/onceberg/onceberg/internal/metadata"
	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/rawjson"
)

type step = metadata.Step[*state]

// Check looks for the commit in a version of a table. Package commitcheck explains why a catalog needs this.
func (c *Commit) Check(t *Table) (commitcheck.Result, error) {
	return commitcheck.Check(c.text(), t.Metadata)
}

// text returns the commit as JSON.
func (c *Commit) text() []byte {
	join := func(steps []step) []byte {
		texts := make([][]byte, len(steps))
		for i, s := range steps {
			texts[i] = s.Members.Object.Text()
		}
		return bytes.Join(texts, []byte(","))
	}
	return fmt.Appendf(nil, `{"requirements":[%s],"updates":[%s]}`, join(c.parsed.Requirements), join(c.parsed.Updates))
}

// AppliedTo reports whether [Commit.Check] finds that the commit was applied. Later commits may have changed its effect.
func (c *Commit) AppliedTo(t *Table) (bool, error) {
	result, err := c.Check(t)
	return result.State == commitcheck.Applied, err
}

// NeverAppliedTo reports whether [Commit.Check] finds that the commit was not applied.
func (c *Commit) NeverAppliedTo(t *Table) (bool, error) {
	result, err := c.Check(t)
	return result.State == commitcheck.NotApplied, err
}

// MayBeIn reports whether the table may use files of the commit. For an ordinary conflict it is faster than [Commit.Check].
func (c *Commit) MayBeIn(t *Table) (bool, error) {
	s, err := readTable(t)
	if err != nil || !c.needsCheck(s) {
		return false, err
	}
	result, err := c.Check(t)
	return result.KeepFiles, err
}

// isAppliedTo reports whether Apply must treat the commit as repeated. That includes a different snapshot with a used ID.
func (c *Commit) isAppliedTo(s *state) bool {
	if !c.needsCheck(s) {
		return false
	}
	if c.addsSnapshot(func(added *snapshot) bool { return s.snapshots.Has(added.id) }) {
		return true
	}
	result, err := commitcheck.Check(c.text(), s.Object.Text())
	return err == nil && result.State == commitcheck.Applied
}

// needsCheck returns false for a new commit and for an ordinary conflict, so that they do not decode all snapshots.
func (c *Commit) needsCheck(s *state) bool {
	return c.Creates() || c.addsSnapshot(func(added *snapshot) bool {
		switch {
		case s.snapshots.Has(added.id):
			return true
		case added.sequence == 0: // format version 1
			return added.parent == nil || *added.parent != s.currentSnapshot
		}
		return added.sequence <= s.lastSequence && !s.hasSequenceNumber(added.sequence)
	})
}

// addsSnapshot reports whether the commit adds a snapshot that matches.
func (c *Commit) addsSnapshot(matches func(*snapshot) bool) bool {
	return slices.ContainsFunc(c.parsed.Updates, func(update step) bool {
		return update.Name == "add-snapshot" && matches(addedSnapshot(update))
	})
}

// hasSequenceNumber reports whether a snapshot of the table has a sequence number. It begins with the newest snapshot.
func (s *state) hasSequenceNumber(number int64) bool {
	for _, item := range slices.Backward(s.snapshots.Items()) {
		if other, err := rawjson.AsInt64(rawjson.Member(item.Text, "sequence-number")); err == nil && other == number {
			return true
		}
	}
	return false
}

func addedSnapshot(update step) *snapshot {
	return metadata.Read(update.Members, "snapshot", readSnapshot)
}

// resultIfStillInEffect returns the result for a commit that was applied before. If an update is no longer in effect, the
// error has the kind [fault.StateUnknown].
func (c *Commit) resultIfStillInEffect(ctx context.Context, s *state, current *Table) (*Result, error) {
	currentState, err := readTable(current)
	if err != nil {
		return nil, err
	}
	for _, update := range c.parsed.Updates {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		switch update.Name {
		case "add-snapshot":
			added := addedSnapshot(update)
			if s.snapshots.Has(added.id) && !rawjson.Equal(s.snapshots.Find(added.id), added.text) { // it may have expired
				return nil, stateUnknownError(nil)
			}
		case "set-snapshot-ref":
			err = s.setRefOfRepeatedCommit(update.Members.String("ref-name"), readRef(update.Members), currentState)
		default:
			err = update.Run(s)
		}
		if err != nil {
			return nil, stateUnknownError(err)
		}
	}
	s.writeToObject()
	currentState.writeToObject()
	for _, compared := range []*state{s, currentState} {
		compared.Object.Delete("snapshot-log") // setting main again adds an entry
	}
	if !rawjson.Equal(s.Object.Text(), currentState.Object.Text()) {
		return nil, stateUnknownError(nil)
	}
	return &Result{Table: current, Repeated: true}, nil
}

func stateUnknownError(cause error) error {
	return fault.Wrap(cause, fault.StateUnknown,
		"The table contains a snapshot of this commit, or was created by it, but not all of its updates are in effect")
}

// setRefOfRepeatedCommit sets a ref to the snapshot in a repeated commit. If later commits have moved the ref to a
// descendant of that snapshot, the ref keeps the descendant. current is the current state of the table.
func (s *state) setRefOfRepeatedCommit(name string, to *ref, current *state) error {
	now := current.ref(name)
	if now == nil || !current.isDescendant(now.snapshot, to.snapshot) {
		return s.setRef(name, to)
	}
	object, err := rawjson.SplitObject(to.text)
	if err != nil {
		return err
	}
	object.Set("snapshot-id", rawjson.OfInt(now.snapshot))
	return s.setRef(name, &ref{now.snapshot, to.kind, object.Text()})
}

// isDescendant reports whether a snapshot has the ID of an ancestor, or descends from it.
func (s *state) isDescendant(id, ancestor int64) bool {
	for range s.snapshots.Len() + 1 {
		if id == ancestor {
			return true
		}
		parent, err := rawjson.AsInt64(rawjson.Member(s.snapshots.Find(id), "parent-snapshot-id"))
		if err != nil {
			return false
		}
		id = parent
	}
	return false
}
