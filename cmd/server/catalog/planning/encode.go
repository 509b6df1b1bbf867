package planning

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/apache/iceberg-go"

	"github.com/onceberg/onceberg/generated"
)

// encoder converts the files of a plan to the types of the response. The response has each delete file once, even if it
// applies to several data files.
type encoder struct {
	plan          *Plan
	deletes       []generated.DeleteFile
	deleteIndexes map[*entry]int64
}

func (e *encoder) encodeTask(data *entry) (encoded generated.FileScanTask, err error) {
	if encoded.DataFile, err = e.encodeDataFile(data); err != nil {
		return encoded, err
	}
	var references []int64
	for _, file := range data.deletes {
		index, exists := e.deleteIndexes[file]
		if !exists {
			deletes, err := e.encodeDeleteFile(file)
			if err != nil {
				return encoded, err
			}
			index = int64(len(e.deletes))
			e.deleteIndexes[file] = index
			e.deletes = append(e.deletes, deletes)
		}
		references = append(references, index)
	}
	if references != nil {
		encoded.DeleteFileReferences = &references
	}
	encoded.ResidualFilter = new(generated.Predicate) // also if it is "true", because some clients require it
	return encoded, encoded.ResidualFilter.UnmarshalJSON(e.plan.residual(data).appendJSON(nil))
}

func (e *encoder) encodeDataFile(of *entry) (generated.DataFile, error) {
	file := of.file
	partition, err := e.encodePartition(of)
	return generated.DataFile{
		Content:         generated.DataFileContentData,
		FilePath:        file.FilePath(),
		FileFormat:      fileFormat(file),
		FileSizeInBytes: file.FileSizeBytes(),
		RecordCount:     file.Count(),
		SpecId:          int64(file.SpecID()),
		Partition:       partition,
		FirstRowId:      file.FirstRowID(),
		KeyMetadata:     keyMetadata(file),
		SortOrderId:     sortOrderID(file),
		SplitOffsets:    splitOffsets(file),
		ColumnSizes:     e.encodeCounts(file.ColumnSizes),
		ValueCounts:     e.encodeCounts(file.ValueCounts),
		NullValueCounts: e.encodeCounts(file.NullValueCounts),
		NanValueCounts:  e.encodeCounts(file.NaNValueCounts),
		LowerBounds:     e.encodeBounds(file.LowerBoundValues),
		UpperBounds:     e.encodeBounds(file.UpperBoundValues),
	}, err
}

// deleteFile has the JSON members of all kinds of delete files. The spec lacks referenced-data-file, but Java clients
// need it for deletion vectors.
type deleteFile struct {
	generated.PositionDeleteFile
	ReferencedDataFile *string `json:"referenced-data-file,omitempty"`
	EqualityIDs        []int   `json:"equality-ids,omitempty"`
}

func (e *encoder) encodeDeleteFile(of *entry) (encoded generated.DeleteFile, err error) {
	file := of.file
	partition, err := e.encodePartition(of)
	if err != nil {
		return encoded, err
	}
	members := deleteFile{
		PositionDeleteFile: generated.PositionDeleteFile{
			Content:            generated.PositionDeleteFileContentPositionDeletes,
			FilePath:           file.FilePath(),
			FileFormat:         fileFormat(file),
			FileSizeInBytes:    file.FileSizeBytes(),
			RecordCount:        file.Count(),
			SpecId:             int64(file.SpecID()),
			Partition:          partition,
			KeyMetadata:        keyMetadata(file),
			SortOrderId:        sortOrderID(file),
			SplitOffsets:       splitOffsets(file),
			ContentOffset:      file.ContentOffset(),
			ContentSizeInBytes: file.ContentSizeInBytes(),
		},
		ReferencedDataFile: file.ReferencedDataFile(),
	}
	if file.ContentType() == iceberg.EntryContentEqDeletes {
		members.Content = generated.PositionDeleteFileContent(generated.EqualityDeleteFileContentEqualityDeletes)
		members.EqualityIDs = file.EqualityFieldIDs()
	}
	text, err := json.Marshal(members)
	if err != nil {
		return encoded, fmt.Errorf("encode delete file %s: %w", file.FilePath(), err)
	}
	return encoded, encoded.UnmarshalJSON(text)
}

func fileFormat(file iceberg.DataFile) generated.FileFormat {
	return generated.FileFormat(strings.ToLower(string(file.FileFormat())))
}

func keyMetadata(file iceberg.DataFile) *generated.BinaryTypeValue {
	if len(file.KeyMetadata()) == 0 {
		return nil
	}
	text := encodeHex(file.KeyMetadata())
	return &text
}

func encodeHex(value []byte) string { return strings.ToUpper(hex.EncodeToString(value)) }

func sortOrderID(file iceberg.DataFile) *int64 {
	if file.SortOrderID() == nil {
		return nil
	}
	id := int64(*file.SortOrderID())
	return &id
}

func splitOffsets(file iceberg.DataFile) *[]int64 {
	if offsets := file.SplitOffsets(); len(offsets) > 0 {
		return &offsets
	}
	return nil
}

func (e *encoder) encodeCounts(counts func() map[int]int64) *generated.CountMap {
	ids, values := selectStats(e.plan.scan.Stats, counts)
	if ids == nil {
		return nil
	}
	return &generated.CountMap{Keys: &ids, Values: &values}
}

// encodeBounds returns the bounds in hexadecimal. The spec requires values of the column's type, but Java and Go clients
// read only binary values.
func (e *encoder) encodeBounds(bounds func() map[int][]byte) *generated.ValueMap {
	ids, binary := selectStats(e.plan.scan.Stats, bounds)
	if ids == nil {
		return nil
	}
	values := make([]generated.PrimitiveTypeValue, len(binary))
	for i, bound := range binary {
		_ = values[i].FromBinaryTypeValue(encodeHex(bound)) // never fails for a string
	}
	return &generated.ValueMap{Keys: &ids, Values: &values}
}

// selectStats returns the statistics of the given columns, in the order of the column IDs.
func selectStats[V any](columns []int, stats func() map[int]V) (ids []int64, values []V) {
	if len(columns) == 0 {
		return nil, nil
	}
	all := stats()
	for _, id := range slices.Sorted(maps.Keys(all)) {
		if slices.Contains(columns, id) {
			ids, values = append(ids, int64(id)), append(values, all[id])
		}
	}
	return ids, values
}
