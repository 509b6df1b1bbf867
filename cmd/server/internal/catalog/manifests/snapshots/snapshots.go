// Package snapshots finds and opens the manifests of a snapshot.
package snapshots

import (
	"strings"

	"github.com/apache/iceberg-go"

	"github.com/onceberg/onceberg/internal/metadata/rawjson"
)

// ManifestList returns the location of a snapshot's manifest list, or "" if it has none.
func ManifestList(snapshot rawjson.Value) string {
	// A value that isn't a string names no file.
	list, _ := rawjson.AsString(rawjson.Member(snapshot, "manifest-list"))
	return list
}

// EmbeddedManifests returns the manifests that a v1 snapshot lists inline instead of in a manifest
// list.
func EmbeddedManifests(id int64, snapshot rawjson.Value) (found []iceberg.ManifestFile, _ error) {
	embedded := rawjson.Member(snapshot, "manifests")
	if embedded == nil {
		return nil, nil
	}
	paths, err := rawjson.ArrayOf(rawjson.AsString)(embedded)
	for _, path := range paths {
		found = append(found, iceberg.NewManifestFile(1, path, 0, 0, id).Build())
	}
	return found, err
}

// WithoutSummaries returns a copy of m with only the fields needed to read the manifest.
func WithoutSummaries(m iceberg.ManifestFile) iceberg.ManifestFile {
	return iceberg.NewManifestFile(m.Version(), strings.Clone(m.FilePath()), m.Length(), m.PartitionSpecID(), m.SnapshotID()).
		Content(m.ManifestContent()).SequenceNum(m.SequenceNum(), m.MinSequenceNum()).Build()
}

// SmallManifests returns the locations of the manifests that are worth prefetching. Larger ones
// take longer to decode than an object store takes to respond.
func SmallManifests[M iceberg.ManifestFile](all []M) (locations []string) {
	const maxSize = 256 << 10
	for _, m := range all {
		if m.Length() < maxSize {
			locations = append(locations, m.FilePath())
		}
	}
	return locations
}
