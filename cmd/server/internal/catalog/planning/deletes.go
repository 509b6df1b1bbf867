package planning

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"hash/fnv"
	"math"
	"slices"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"
)

// filePathColumn is the column of a position delete file that holds data file paths.
var filePathColumn = &column{ID: math.MaxInt32 - 101, Type: iceberg.StringType{}, Required: true}

// deleteIndex finds the delete files that apply to a data file, following the table spec.
type deleteIndex struct {
	// files holds the delete files. A file's position is its ID.
	files packed[plannedDelete]
	// digest is a hash of files.
	digest uint64
	// byPartition lists each partition's delete files, newest first. Equality deletes from
	// unpartitioned specs are under the key allPartitions.
	byPartition map[string][]*deleteEntry
	// newest holds the highest sequence number in each group of deletes that is matched by partition.
	newest map[deleteGroup]int64
	// byPath is sorted by path hash.
	byPath []fileDelete
}

const allPartitions = ""

// deleteGroup identifies the equality or position deletes of one partition spec.
type deleteGroup struct {
	spec       int
	isEquality bool
}

// deleteEntry is a delete file with the ranges of values that it may delete.
type deleteEntry struct {
	id         int
	sequence   int64
	isEquality bool
	keys       []int
	columns    []*column
	ranges     []valueRange
}

// fileDelete is a position delete file or deletion vector that targets a single data file. It is
// kept small because a table can have one per data file.
type fileDelete struct {
	path     pathHash
	sequence int64
	id       int32
	isVector bool
}

type pathHash [16]byte

func hashPath(path string) pathHash {
	sum := sha256.Sum256([]byte(path))
	return pathHash(sum[:])
}

func comparePaths(a, b fileDelete) int { return bytes.Compare(a.path[:], b.path[:]) }

func (p *Plan) indexDeletes(ctx context.Context, all []manifest) (*deleteIndex, error) {
	index := &deleteIndex{byPartition: map[string][]*deleteEntry{}, newest: map[deleteGroup]int64{}}
	err := p.visitEntries(ctx, all, func(e *entry) error {
		if table.IsDeletionVector(e.file) && e.file.ReferencedDataFile() == nil {
			return unsupportedError("the deletion vector in %s does not reference a data file", e.file.FilePath())
		}
		size, err := index.add(e, p.columns)
		if err := cmp.Or(err, e.checkSequence(), p.memory.reserve(ctx, size)); err != nil {
			return err
		}
		return index.files.add(ctx, p.memory, encodeDeleteFile(e))
	})
	if err != nil {
		return nil, err
	}
	slices.SortFunc(index.byPath, func(a, b fileDelete) int { return cmp.Or(comparePaths(a, b), cmp.Compare(a.id, b.id)) })
	for _, list := range index.byPartition {
		slices.SortStableFunc(list, func(a, b *deleteEntry) int { return cmp.Compare(b.sequence, a.sequence) })
	}
	err = index.files.flush(ctx, p.memory)
	digest := fnv.New64a()
	for _, b := range index.files.blocks {
		digest.Write(b.text)
	}
	index.digest = digest.Sum64()
	return index, err
}

// add indexes e as the next file in index.files, and returns an estimate of the bytes added.
func (index *deleteIndex) add(e *entry, columns *columns) (size int, err error) {
	const perFileDelete, perEntry, perKey, perBound = 40, 160, 16, 32
	d := &deleteEntry{id: index.files.count, sequence: e.sequence, isEquality: e.file.ContentType() == iceberg.EntryContentEqDeletes}
	if d.isEquality {
		d.keys = e.file.EqualityFieldIDs()
		for _, id := range d.keys {
			if c := columns.comparable[id]; c != nil {
				d.columns, d.ranges = append(d.columns, c), append(d.ranges, e.stats.rangeOf(c))
			}
		}
	} else {
		path, paths := e.file.ReferencedDataFile(), e.stats.rangeOf(filePathColumn)
		if path == nil && paths.lower != nil && paths.upper != nil && *paths.lower == *paths.upper {
			path = (*string)(paths.lower)
		}
		if d.ranges = []valueRange{paths}; path != nil {
			index.byPath = append(index.byPath, fileDelete{hashPath(*path), e.sequence, int32(d.id), table.IsDeletionVector(e.file)})
			return perFileDelete, nil
		}
	}
	partitions := []string{allPartitions}
	if !d.isEquality || !e.spec.isUnpartitioned() {
		if partitions, err = e.partitionKeys(d.isEquality); err != nil {
			return 0, err
		}
		group := deleteGroup{e.spec.id, d.isEquality}
		index.newest[group] = max(index.newest[group], d.sequence)
	}
	size = perEntry + perKey*len(d.keys)
	for _, partition := range partitions {
		index.byPartition[partition] = append(index.byPartition[partition], d)
		size += len(partition)
	}
	for _, r := range d.ranges {
		for _, bound := range []*key{r.lower, r.upper} {
			if size += perBound; bound != nil {
				size += len(*bound)
			}
		}
	}
	return size, nil
}

// find returns the IDs of the delete files that apply to a data file.
func (index *deleteIndex) find(data *entry) ([]int, error) {
	if index.files.count == 0 {
		return nil, nil
	}
	found, hasVector, err := index.findByPath(data)
	if err != nil {
		return nil, err
	}
	partitions, err := index.partitionsOf(data, hasVector)
	if err != nil {
		return nil, err
	}
	onlyPath := rangeOfValue(filePathColumn.Type, data.file.FilePath())
	for _, partition := range partitions {
		for _, d := range index.byPartition[partition] {
			if d.sequence < data.sequence {
				break
			}
			if d.isEquality && d.sequence > data.sequence && d.mayEqual(data.stats) ||
				!d.isEquality && !hasVector && d.ranges[0].overlaps(onlyPath) {
				found, err = append(found, d.id), cmp.Or(err, checkDeleteKeys(d.keys, data))
			}
		}
	}
	return found, cmp.Or(err, data.checkSequence())
}

// partitionsOf returns the keys in byPartition whose deletes may apply to a data file. The file's
// partition values must be valid only if there are deletes to match them with.
func (index *deleteIndex) partitionsOf(data *entry, hasVector bool) (partitions []string, _ error) {
	for _, isEquality := range []bool{false, true} {
		newest, exists := index.newest[deleteGroup{data.spec.id, isEquality}]
		mayApply := newest > data.sequence
		if !isEquality {
			mayApply = newest >= data.sequence && !hasVector
		}
		if !exists || !mayApply {
			continue
		}
		keys, err := data.partitionKeys(isEquality)
		if err != nil {
			return nil, err
		}
		partitions = append(partitions, keys...)
	}
	slices.Sort(partitions)
	return append(slices.Compact(partitions), allPartitions), nil
}

// findByPath returns a data file's deletion vector, which supersedes all position deletes, or else
// the position deletes that target only that file.
func (index *deleteIndex) findByPath(data *entry) (found []int, hasVector bool, _ error) {
	wanted := fileDelete{path: hashPath(data.file.FilePath())}
	i, _ := slices.BinarySearchFunc(index.byPath, wanted, comparePaths)
	for ; i < len(index.byPath) && index.byPath[i].path == wanted.path; i++ {
		switch d := index.byPath[i]; {
		case d.sequence < data.sequence:
		case d.isVector && hasVector:
			return nil, false, unsupportedError("data file %s has multiple deletion vectors", data.file.FilePath())
		case d.isVector:
			found, hasVector = []int{int(d.id)}, true
		case !hasVector:
			found = append(found, int(d.id))
		}
	}
	return found, hasVector, nil
}

// mayEqual reports whether a row in an equality delete file may equal a row in a data file.
func (d *deleteEntry) mayEqual(data *statistics) bool {
	for i, c := range d.columns {
		if !d.ranges[i].overlaps(data.rangeOf(c)) {
			return false
		}
	}
	return true
}
