package tables

import (
	"bytes"

	"github.com/onceberg/onceberg/internal/metadata"
	"github.com/onceberg/onceberg/internal/metadata/rawjson"
)

// checkedHistory counts the leading snapshots and snapshot log entries of a table that have passed
// [ParseFile]. They are most of a large table, so later full checks leave them out.
type checkedHistory struct{ snapshots, log int }

// checkResult returns the error that ParseFile would return for t, the result of a commit.
func (t *Table) checkResult() error {
	c, known := t.index.content, t.index.checked.Load()
	if known == nil || !c.isValidBeyond(*known) { // errors contain positions in the whole file
		if _, err := ParseFile(t.MetadataLocation, t.Metadata); err != nil {
			return err
		}
		known = &checkedHistory{}
	}
	// The limit on nesting is for the whole file, so a deep item must be part of every check.
	countShallow := func(list *metadata.List[int64], n int) int {
		for n < list.Len() && rawjson.IsShallow(list.Items()[n].Text, 2) {
			n++
		}
		return n
	}
	t.index.checked.Store(&checkedHistory{countShallow(c.snapshots, known.snapshots), countShallow(c.snapshotLog, known.log)})
	return nil
}

// isValidBeyond runs ParseFile without the known items, except for those that others depend on:
// snapshots that have a ref or a later snapshot's ID, and the last log entry.
func (c *content) isValidBeyond(known checkedHistory) bool {
	needed := c.referencedSnapshots()
	for _, snapshot := range c.snapshots.Items()[known.snapshots:] {
		needed[snapshot.ID] = true
	}
	var log metadata.List[int64]
	log.SetItems(c.snapshotLog.Items()[max(known.log-1, 0):])
	object := c.Object.Clone()
	object.Set("snapshots", c.snapshots.Text(func(id int64) bool { return needed[id] }))
	object.Set("snapshot-log", log.Text(nil))
	_, err := ParseFile("", object.Text())
	return err == nil
}

// shareChecked marks the checked items that another version of the table also starts with, unless
// it allows fewer sequence numbers. Both tables must be parsed or nil.
func (t *Table) shareChecked(other *Table) {
	if t == nil || other == nil || !t.isIndexed() || !other.isIndexed() {
		return
	}
	countSame := func(a, b *metadata.List[int64], limit int) (n int) {
		for n < min(limit, b.Len()) && bytes.Equal(a.Items()[n].Text, b.Items()[n].Text) {
			n++
		}
		return n
	}
	from, to, known := t.index.content, other.index.content, t.index.checked.Load()
	if known != nil && to.lastSequence >= from.lastSequence {
		other.index.checked.Store(&checkedHistory{
			countSame(from.snapshots, to.snapshots, known.snapshots), countSame(from.snapshotLog, to.snapshotLog, known.log),
		})
	}
}
