package tables

import (
	"sync"

	"github.com/onceberg/onceberg/internal/metadata"
	"github.com/onceberg/onceberg/internal/metadata/rawjson"
)

// index keeps the content of a table's text. A commit gives its content to the new table, so a series of commits parses
// only the first file. All values in the content share memory with text, and none with the text of an earlier version.
type index struct {
	text    []byte
	once    sync.Once
	content *content
	err     error

	checksumOnce sync.Once
	checksum     uint64
}

// isIndexed reports whether the table has an index of its text. A caller may have assigned another text to Metadata.
func (t *Table) isIndexed() bool {
	return t.index != nil && len(t.Metadata) > 0 && len(t.Metadata) == len(t.index.text) && &t.Metadata[0] == &t.index.text[0]
}

// content returns the parsed metadata. Other requests share it: see [metadata.List.Freeze] for the methods that are safe.
func (t *Table) content() (*content, error) {
	i := t.index
	if !t.isIndexed() {
		i = &index{text: t.Metadata}
	}
	i.once.Do(func() {
		var s *state
		if s, i.err = readState(i.text); i.err == nil {
			i.content = s.freeze()
		}
	})
	return i.content, i.err
}

// indexSize estimates the bytes of the parsed content. A short property needs ten times the memory of its text.
func (t *Table) indexSize() int64 {
	const fieldSize, itemSize = 128, 48
	c, err := t.content()
	if err != nil {
		return 0
	}
	size := fieldSize * int64(c.Object.Len()+c.Properties.Len()+c.refs.Len())
	for _, list := range c.lists() {
		size += itemSize * int64(list.Len())
	}
	return size
}

// readTable returns a state that the caller may change.
func readTable(t *Table) (*state, error) {
	shared, err := t.content()
	if err != nil {
		return nil, metadata.FileError(t.MetadataLocation, err)
	}
	return shared.newState(), nil
}

// newState returns a state with a copy of the content.
func (c content) newState() *state {
	c.Object, c.Properties, c.refs = c.Object.Clone(), c.Properties.Clone(), c.refs.Clone()
	c.Schemas, c.specs, c.orders = c.Schemas.Clone(), c.specs.Clone(), c.orders.Clone()
	c.snapshots, c.snapshotLog = c.snapshots.Clone(), c.snapshotLog.Clone()
	c.statistics, c.partitionStatistics = c.statistics.Clone(), c.partitionStatistics.Clone()
	c.metadataLog, c.keys = c.metadataLog.Clone(), c.keys.Clone()
	return stateOf(c)
}

// list is a [metadata.List] with any type of ID.
type list interface {
	Elements(yield func(*rawjson.Value) bool)
	Freeze()
	Len() int
}

// lists returns all lists by the names of their members.
func (c *content) lists() map[string]list {
	return map[string]list{
		"schemas": c.Schemas, "partition-specs": c.specs, "sort-orders": c.orders,
		"snapshots": c.snapshots, "snapshot-log": c.snapshotLog, "metadata-log": c.metadataLog,
		"statistics": c.statistics, "partition-statistics": c.partitionStatistics, "encryption-keys": c.keys,
	}
}

// freeze returns the content for an index. The state must not be used afterwards.
func (s *state) freeze() *content {
	c := s.content
	c.Now, c.New, c.Changed = 0, false, false
	for _, list := range c.lists() {
		list.Freeze()
	}
	return &c
}

// toTable encodes the state. It copies the text of each item once. The state must not be changed afterwards.
func (s *state) toTable(metadataLocation string) *Table {
	s.writeFields()
	arrays := map[string]rawjson.Elements{}
	for name, list := range s.lists() {
		arrays[name] = list.Elements
	}
	t := newIndexedTable(metadataLocation, s.Object.Pack(arrays))
	// writeMembers has written both objects, so they are valid.
	s.Properties, _ = rawjson.SplitObject(s.Object.Get("properties"))
	s.refs, _ = rawjson.SplitObject(s.Object.Get("refs"))
	t.index.once.Do(func() { t.index.content = s.freeze() })
	return t
}
