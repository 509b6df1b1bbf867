package planning

import (
	"cmp"
	"math"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"

	"github.com/onceberg/onceberg/internal/metadata/fault"
)

// filePathColumn is the column of a position delete file that has the paths of data files.
var filePathColumn = &column{NestedField: iceberg.NestedField{ID: math.MaxInt32 - 101, Type: iceberg.StringType{}, Required: true}}

// deleteIndex finds the delete files that apply to a data file, by the rules of the table spec.
type deleteIndex struct {
	// global has the equality deletes of unpartitioned specs.
	global      []*deleteEntry
	byPartition map[string][]*deleteEntry
	// byPath has the position deletes for a single data file.
	byPath  map[string][]*deleteEntry
	vectors map[string]*entry
	isEmpty bool
}

// deleteEntry is a delete file with the values that it may delete.
type deleteEntry struct {
	*entry
	columns []*column
	ranges  []valueRange
}

func newDeleteIndex(deletes []*entry, columns *columns) (*deleteIndex, error) {
	index := &deleteIndex{
		byPartition: map[string][]*deleteEntry{}, byPath: map[string][]*deleteEntry{}, vectors: map[string]*entry{}, isEmpty: len(deletes) == 0,
	}
	for _, e := range deletes {
		if err := cmp.Or(e.checkSequence(), index.add(e, columns)); err != nil {
			return nil, err
		}
	}
	return index, nil
}

func (index *deleteIndex) add(e *entry, columns *columns) error {
	d, stats, path := &deleteEntry{entry: e}, &statistics{file: e.file}, e.file.ReferencedDataFile()
	switch {
	case e.file.ContentType() == iceberg.EntryContentEqDeletes:
		for _, id := range e.file.EqualityFieldIDs() {
			if c := columns.comparable[id]; c != nil {
				d.columns, d.ranges = append(d.columns, c), append(d.ranges, stats.rangeOf(c))
			}
		}
		if e.spec.isUnpartitioned() {
			index.global = append(index.global, d)
			return nil
		}
	case table.IsDeletionVector(e.file):
		if path == nil {
			return fault.New(fault.Unsupported, "the deletion vector in %s does not name its data file", e.file.FilePath())
		}
		if index.vectors[*path] != nil {
			return fault.New(fault.Unsupported, "the data file %s has several deletion vectors", *path)
		}
		index.vectors[*path] = e
		return nil
	default:
		paths := stats.rangeOf(filePathColumn)
		if path == nil && paths.lower != nil && paths.upper != nil && *paths.lower == *paths.upper {
			path = (*string)(paths.lower)
		}
		if d.ranges = []valueRange{paths}; path != nil {
			index.byPath[*path] = append(index.byPath[*path], d)
			return nil
		}
	}
	partition := e.spec.partitionKey(e.partition)
	index.byPartition[partition] = append(index.byPartition[partition], d)
	return nil
}

// find returns the delete files for a data file.
func (index *deleteIndex) find(data *entry) (found []*entry, err error) {
	if index.isEmpty {
		return nil, nil
	}
	path, stats := data.file.FilePath(), &statistics{file: data.file}
	onlyPath := rangeOfValue(filePathColumn.Type, path)
	vector := index.vectors[path]
	hasVector := vector != nil && vector.sequence >= data.sequence
	for _, candidates := range [][]*deleteEntry{index.byPath[path], index.byPartition[data.spec.partitionKey(data.partition)], index.global} {
		for _, d := range candidates {
			if d.file.ContentType() == iceberg.EntryContentEqDeletes {
				if d.sequence > data.sequence && d.mayEqual(stats) {
					found = append(found, d.entry)
				}
			} else if !hasVector && d.sequence >= data.sequence && d.ranges[0].overlaps(onlyPath) { // a vector includes them
				found = append(found, d.entry)
			}
		}
	}
	if hasVector {
		found = append(found, vector)
	}
	return found, data.checkSequence()
}

// mayEqual reports whether a row of an equality delete file may equal a row of a data file.
func (d *deleteEntry) mayEqual(data *statistics) bool {
	for i, c := range d.columns {
		if !d.ranges[i].overlaps(data.rangeOf(c)) {
			return false
		}
	}
	return true
}
