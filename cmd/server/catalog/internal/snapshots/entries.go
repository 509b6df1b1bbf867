package snapshots

import (
	"bytes"
	"encoding/binary"
	"io"

	"github.com/apache/iceberg-go"
)

// NewEntryReader returns the reader for the entries of a manifest, whose content is in file.
//
// ClickHouse leaves the key "content" out of the header, and iceberg-go refuses such a file. Java reads it, because the
// manifest list has the same information. So that value goes to the start of the header, where the file's own value replaces it.
func NewEntryReader(manifest iceberg.ManifestFile, file io.Reader) (*iceberg.ManifestReader, error) {
	start := make([]byte, len("Obj\x01"))
	if _, err := io.ReadFull(file, start); err != nil {
		return nil, err
	}
	start = binary.AppendVarint(start, 1) // a block of Avro's map with one pair
	for _, text := range []string{"content", manifest.ManifestContent().String()} {
		start = binary.AppendVarint(start, int64(len(text)))
		start = append(start, text...)
	}
	return iceberg.NewManifestReader(manifest, io.MultiReader(bytes.NewReader(start), file))
}
