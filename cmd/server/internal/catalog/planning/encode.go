package planning

import (
	"cmp"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/apache/iceberg-go"

	"github.com/onceberg/onceberg/generated"
)

// plannedFile is a data file in a [packed] list.
type plannedFile struct {
	File dataFileFields
	// Problem is the message from encodePartition, if any.
	Problem string `json:",omitempty"`
	// Deletes holds the IDs of the delete files, delta-encoded so that they compress better.
	Deletes []int `json:",omitempty"`
	// Residual is an index into fileList.residuals.
	Residual int `json:",omitempty"`
}

// dataFileFields lacks the model's JSON methods, for speed: encoding/json scans a value's text
// once more if the value encodes or decodes itself.
type dataFileFields generated.DataFile

// plannedDelete is a delete file in a [packed] list.
type plannedDelete struct {
	File    deleteFile
	Problem string `json:",omitempty"`
}

func (p *Plan) encodeDataFile(of *entry) (*plannedFile, error) {
	deletes, deletesErr := p.index.deletes.find(of)
	count, err := p.safePartitionValues(of)
	if err := cmp.Or(deletesErr, err, p.checkLineage(of)); err != nil {
		return nil, err
	}
	for i := len(deletes) - 1; i > 0; i-- {
		deletes[i] -= deletes[i-1]
	}
	file := of.file
	partition, problem := encodePartition(of.spec.fields[:count], of)
	return &plannedFile{Problem: problem, Deletes: deletes, File: dataFileFields{
		Content:         generated.DataFileContentData,
		FilePath:        file.FilePath(),
		FileFormat:      fileFormat(file),
		FileSizeInBytes: file.FileSizeBytes(),
		RecordCount:     file.Count(),
		SpecID:          int64(file.SpecID()),
		Partition:       partition,
		FirstRowID:      file.FirstRowID(),
		KeyMetadata:     keyMetadata(file),
		SortOrderID:     sortOrderID(file),
		SplitOffsets:    splitOffsets(file),
		ColumnSizes:     p.encodeCounts(file.ColumnSizes),
		ValueCounts:     p.encodeCounts(file.ValueCounts),
		NullValueCounts: p.encodeCounts(file.NullValueCounts),
		NanValueCounts:  p.encodeCounts(file.NaNValueCounts),
		LowerBounds:     p.encodeBounds(file.LowerBoundValues),
		UpperBounds:     p.encodeBounds(file.UpperBoundValues),
	}}, nil
}

// deleteFile has the JSON fields of every kind of delete file. The spec lacks referenced-data-file,
// but Java clients need it for deletion vectors.
type deleteFile struct {
	deleteFileFields
	ReferencedDataFile *string `json:"referenced-data-file,omitempty"`
	EqualityIDs        []int   `json:"equality-ids,omitempty"`
}

// deleteFileFields lacks the model's JSON methods, which would hide the other fields of deleteFile.
type deleteFileFields generated.PositionDeleteFile

func encodeDeleteFile(of *entry) *plannedDelete {
	file := of.file
	partition, problem := encodePartition(of.spec.fields, of)
	encoded := deleteFile{
		Content:            generated.PositionDeleteFileContentPositionDeletes,
		FilePath:           file.FilePath(),
		FileFormat:         fileFormat(file),
		FileSizeInBytes:    file.FileSizeBytes(),
		RecordCount:        file.Count(),
		SpecID:             int64(file.SpecID()),
		Partition:          partition,
		KeyMetadata:        keyMetadata(file),
		SortOrderID:        sortOrderID(file),
		SplitOffsets:       splitOffsets(file),
		ContentOffset:      file.ContentOffset(),
		ContentSizeInBytes: file.ContentSizeInBytes(),
		ReferencedDataFile: file.ReferencedDataFile(),
	}
	if file.ContentType() == iceberg.EntryContentEqDeletes {
		encoded.Content = generated.PositionDeleteFileContent(generated.EqualityDeleteFileContentEqualityDeletes)
		encoded.EqualityIDs = file.EqualityFieldIDs()
	}
	return &plannedDelete{encoded, problem}
}

func (f *deleteFile) toUnion() (encoded generated.DeleteFile, _ error) {
	text, err := json.Marshal(f)
	if err != nil {
		return encoded, fmt.Errorf("encode delete file %s: %w", f.FilePath, err)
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

func splitOffsets(file iceberg.DataFile) []int64 {
	if offsets := file.SplitOffsets(); len(offsets) > 0 {
		return offsets
	}
	return nil
}

func (p *Plan) encodeCounts(counts func() map[int]int64) *generated.CountMap {
	ids, values := selectStats(p.stats, counts)
	if ids == nil {
		return nil
	}
	return &generated.CountMap{Keys: ids, Values: values}
}

// encodeBounds returns the bounds as hex strings. The spec calls for values of the column's type,
// but the Java and Go clients read only binary values.
func (p *Plan) encodeBounds(bounds func() map[int][]byte) *generated.ValueMap {
	ids, binary := selectStats(p.stats, bounds)
	if ids == nil {
		return nil
	}
	values := make([]generated.PrimitiveTypeValue, len(binary))
	for i, bound := range binary {
		_ = values[i].FromBinaryTypeValue(encodeHex(bound)) // never fails for a string
	}
	return &generated.ValueMap{Keys: ids, Values: values}
}

// selectStats returns the statistics of the given columns.
func selectStats[V any](columns []int, stats func() map[int]V) (ids []int64, values []V) {
	if len(columns) == 0 {
		return nil, nil
	}
	all := stats()
	for _, id := range columns {
		if value, exists := all[id]; exists {
			ids, values = append(ids, int64(id)), append(values, value)
		}
	}
	return ids, values
}
