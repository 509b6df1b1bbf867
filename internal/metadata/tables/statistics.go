package tables

import (
	"github.com/onceberg/onceberg/internal/metadata"
	"github.com/onceberg/onceberg/internal/metadata/rawjson"
)

// statisticsFile is a statistics file of a snapshot.
type statisticsFile struct {
	snapshot int64
	text     rawjson.Value
}

// readStatistics reads a table statistics entry, requiring the fields that Java needs to load the
// table.
func readStatistics(text rawjson.Value) (statisticsFile, error) {
	file, r := readStatisticsFile("statistics", text)
	r.Int64("file-footer-size-in-bytes")
	metadata.Read(r, "blob-metadata", rawjson.ArrayOf(func(text rawjson.Value) (any, error) {
		blob := metadata.NewReader("blob metadata", text)
		blob.String("type")
		blob.Int64("snapshot-id")
		blob.Int64("sequence-number")
		metadata.Read(blob, "fields", rawjson.ArrayOf(rawjson.AsInt32))
		blob.RefuseNull("properties")
		metadata.ReadOptional(blob, "properties", rawjson.AsStringObject)
		return nil, blob.Err()
	}))
	return file, r.Err()
}

func readPartitionStatistics(text rawjson.Value) (statisticsFile, error) {
	file, r := readStatisticsFile("partition-statistics", text)
	return file, r.Err()
}

func readStatisticsFile(noun string, text rawjson.Value) (statisticsFile, *metadata.Reader) {
	r := metadata.NewReader(noun, text)
	r.String("statistics-path")
	r.Int64("file-size-in-bytes")
	return statisticsFile{r.Int64("snapshot-id"), text}, r
}

func (s *state) setStatistics(files *metadata.List[int64], file statisticsFile) error {
	files.Put(file.snapshot, file.text)
	s.Changed = true
	return nil
}
