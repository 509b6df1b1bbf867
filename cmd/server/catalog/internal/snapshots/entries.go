package snapshots

import (
	"bytes"
	"encoding/binary"
	"io"

	"github.com/apache/iceberg-go"
)

// NewEntryReader returns a reader for the entries of manifest, whose content is in file.
//
// ClickHouse omits the "content" key from the header, and iceberg-go rejects such files. Java
// accepts them, because the manifest list has the same information. NewEntryReader therefore
// prepends the list's value to the header, where the file's own value overrides it if present.
func NewEntryReader(manifest iceberg.ManifestFile, file io.Reader) (*iceberg.ManifestReader, error) {
	start := make([]byte, len("Obj\x01"))
	if _, err := io.ReadFull(file, start); err != nil {
		return nil, err
	}
	start = binary.AppendVarint(start, 1) // an Avro map block with one pair
	for _, text := range []string{"content", manifest.ManifestContent().String()} {
		start = binary.AppendVarint(start, int64(len(text)))
		start = append(start, text...)
	}
	return iceberg.NewManifestReader(manifest, io.MultiReader(bytes.NewReader(start), file))
}
