package tables

import (
	"sync"
	"sync/atomic"

	"github.com/onceberg/onceberg/internal/metadata"
	"github.com/onceberg/onceberg/internal/metadata/rawjson"
)

// index caches a table's parsed content. A commit hands its content on to the new table, so a
// series of commits parses only the first file. Every value in the content aliases text, never the
// text of an earlier version.
type index struct {
	text    []byte
	once    sync.Once
	content *content
	err     error

	uncountedColumns int                            // as in content
	checked          atomic.Pointer[checkedHistory] // nil until this or an earlier version has had a full check

	checksumOnce sync.Once
	checksum     uint64
}

// isIndexed reports whether t's index matches Metadata, which a caller may have reassigned.
func (t *Table) isIndexed() bool {
	return t.index != nil && len(t.Metadata) > 0 && len(t.Metadata) == len(t.index.text) && &t.Metadata[0] == &t.index.text[0]
}

// content returns the parsed metadata. It is shared with other requests; see [metadata.List.Freeze]
// for which methods are safe.
func (t *Table) content() (*content, error) {
	i := t.index
	if !t.isIndexed() {
		i = &index{text: t.Metadata}
	}
	i.once.Do(func() {
		var s *state
		if s, i.err = readState(i.text); i.err == nil {
			i.content = s.freeze()
			i.content.uncountedColumns = i.uncountedColumns
		}
	})
	return i.content, i.err
}

// indexSize estimates the memory used by the parsed content. A short property takes ten times the
// size of its JSON.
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

// readTable returns a mutable copy of t's state.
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

// lists returns all lists, keyed by their JSON field names.
func (c *content) lists() map[string]list {
	return map[string]list{
		"schemas": c.Schemas, "partition-specs": c.specs, "sort-orders": c.orders,
		"snapshots": c.snapshots, "snapshot-log": c.snapshotLog, "metadata-log": c.metadataLog,
		"statistics": c.statistics, "partition-statistics": c.partitionStatistics, "encryption-keys": c.keys,
	}
}

// freeze returns the content for an index. The state must not be used afterward.
func (s *state) freeze() *content {
	c := s.content
	c.Now, c.New, c.Changed, c.NeedsFullCheck = 0, false, false, false
	c.uncountedColumns = 0
	for _, list := range c.lists() {
		list.Freeze()
	}
	return &c
}

// toTable encodes the state, copying each item's JSON once. The state must not be modified
// afterward.
func (s *state) toTable(metadataLocation string) *Table {
	s.writeFields()
	arrays := map[string]rawjson.Elements{}
	for name, list := range s.lists() {
		arrays[name] = list.Elements
	}
	t := newIndexedTable(metadataLocation, s.Object.Pack(arrays))
	// Both objects were just written by writeFields, so they are valid.
	s.Properties, _ = rawjson.SplitObject(s.Object.Get("properties"))
	s.refs, _ = rawjson.SplitObject(s.Object.Get("refs"))
	t.index.once.Do(func() { t.index.content = s.freeze() })
	return t
}
