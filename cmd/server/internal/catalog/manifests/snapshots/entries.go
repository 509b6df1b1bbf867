package snapshots

import (
	"github.com/apache/iceberg-go"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/manifests"
)

// NewEntryReader returns a reader for the entries of manifest, whose content is in file.
//
// As in Java, the manifest list decides whether a manifest holds data or deletes. iceberg-go also
// wants that in the header, but ClickHouse omits it, and DuckDB before 1.5.5 always writes "data".
// An entry that contradicts the list is still an error.
func NewEntryReader(manifest iceberg.ManifestFile, file *manifests.Reader) (*iceberg.ManifestReader, error) {
	file.SetContent(manifest.ManifestContent().String())
	return iceberg.NewManifestReader(manifest, file)
}
