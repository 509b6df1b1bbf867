// Package purge finds the files of a dropped table.
package purge

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"github.com/apache/iceberg-go"
	iceio "github.com/apache/iceberg-go/io"
	"github.com/apache/iceberg-go/table"

	"github.com/onceberg/onceberg/cmd/server/catalog/metadata/files"
	"github.com/onceberg/onceberg/cmd/server/catalog/metadata/manifests"
	"github.com/onceberg/onceberg/internal/metadata/rawjson"
	"github.com/onceberg/onceberg/internal/metadata/tables"
)

const (
	// purgeBatch is the maximum number of files in a batch.
	purgeBatch = 10_000
	// maxManifests is the maximum number of manifests in a table.
	maxManifests = 1_000_000
)

// Table calls remove with all files of a dropped table, in several batches. It never removes a folder, because another
// table may use it. If the property gc.enabled is false, other tables may use the data files, so they remain.
//
// A file is removed only after all files that it refers to, so that a failed purge can be repeated. Data files and delete
// files come first, then manifests, then manifest lists, older metadata files and statistics. The metadata file comes last.
// If remove returns an error, Table ends before the next of these steps.
//
// Table ignores manifests that are missing, or in a location that the catalog may not read. For any other error in
// reading a manifest it fails, because it cannot find the data files without the manifest.
func Table(ctx context.Context, t *tables.Table, files iceio.IO, remove func(locations []string) error) (err error) {
	defer func() { // iceberg-go panics for some damaged manifests
		if value := recover(); value != nil {
			err = fmt.Errorf("table metadata %s: a manifest cannot be decoded: %v", t.MetadataLocation, value)
		}
	}()
	s, err := t.Parts()
	if err != nil {
		return err
	}
	files = manifests.IO{IO: files}
	found, lists, err := allManifests(ctx, s, files)
	if err != nil {
		return err
	}
	unused := &fileRemover{remove: remove, seen: map[string]bool{}}
	if s.BoolProperty("gc.enabled", true) {
		for _, manifest := range found {
			if err := unused.addListedFiles(ctx, manifest, files); err != nil {
				return err
			}
		}
	}
	if err := unused.finishStep(); err != nil {
		return err
	}
	for _, manifest := range found {
		unused.add(manifest.FilePath())
	}
	if err := unused.finishStep(); err != nil {
		return err
	}
	unused.add(lists...)
	unused.add(s.AuxiliaryFiles()...)
	if err := unused.finishStep(); err != nil {
		return err
	}
	return remove([]string{t.MetadataLocation})
}

// pathMember returns the path in a member of a JSON object, or an empty text.
func pathMember(object rawjson.Value, name string) string {
	path, _ := rawjson.AsString(rawjson.Member(object, name)) // another value names no file
	return path
}

// snapshotManifests returns the manifests of a snapshot. In format version 1, it may name them instead of a manifest list.
func snapshotManifests(id int64, snapshot rawjson.Value, files iceio.IO) (found []iceberg.ManifestFile, _ error) {
	embedded := rawjson.Member(snapshot, "manifests")
	if list := pathMember(snapshot, "manifest-list"); list != "" || embedded == nil {
		return table.Snapshot{ManifestList: list}.Manifests(files)
	}
	paths, err := rawjson.ArrayOf(rawjson.AsString)(embedded)
	for _, path := range paths {
		found = append(found, iceberg.NewManifestFile(1, path, 0, 0, id).Build())
	}
	return found, err
}

// allManifests returns the manifests of all snapshots without duplicates, and the locations of their manifest lists.
func allManifests(ctx context.Context, s *tables.Parts, files iceio.IO) (found []iceberg.ManifestFile, lists []string, err error) {
	seen := map[string]bool{}
	for _, snapshot := range s.Snapshots.Items() {
		if err := ctx.Err(); err != nil {
			return nil, nil, err
		}
		lists = append(lists, pathMember(snapshot.Text, "manifest-list"))
		some, err := snapshotManifests(snapshot.ID, snapshot.Text, files)
		if isUnreadable(err) {
			continue
		}
		if err != nil {
			return nil, nil, fmt.Errorf("manifests of snapshot %d: %w", snapshot.ID, err)
		}
		for _, manifest := range some {
			if !seen[manifest.FilePath()] {
				seen[manifest.FilePath()] = true
				found = append(found, manifest)
			}
		}
		if len(found) > maxManifests {
			return nil, nil, fmt.Errorf("the snapshots have more than %d manifests", maxManifests)
		}
	}
	return found, lists, nil
}

// isUnreadable reports whether err means that a manifest is missing, or in a location that the catalog may not read. A purge
// then cannot remove the files that the manifest lists.
func isUnreadable(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, files.ErrInvalidLocation)
}

// fileRemover collects the locations of files, and passes them to remove when there are purgeBatch of them. It omits duplicates.
type fileRemover struct {
	remove func(locations []string) error
	paths  []string
	seen   map[string]bool
	// err is the first error of remove.
	err error
}

func (f *fileRemover) add(paths ...string) {
	for _, path := range paths {
		if path == "" || f.seen[path] {
			continue
		}
		f.seen[path] = true
		if f.paths = append(f.paths, path); len(f.paths) == purgeBatch {
			f.removeCollected()
		}
	}
}

// finishStep removes the remaining files, and returns the first error of remove.
func (f *fileRemover) finishStep() error {
	f.removeCollected()
	return f.err
}

// removeCollected removes the files that were added since its last call.
func (f *fileRemover) removeCollected() {
	if len(f.paths) == 0 {
		return
	}
	if err := f.remove(f.paths); f.err == nil {
		f.err = err
	}
	f.paths = nil
	clear(f.seen)
}

// addListedFiles adds the files that a manifest lists. It includes entries marked as deleted, because their files exist
// as long as the snapshot does.
func (f *fileRemover) addListedFiles(ctx context.Context, manifest iceberg.ManifestFile, files iceio.IO) error {
	for entry, err := range manifest.Entries(files, false) {
		if isUnreadable(err) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("manifest %s: %w", manifest.FilePath(), err)
		}
		if err := ctx.Err(); err != nil {
			return err
		}
		f.add(entry.DataFile().FilePath())
	}
	return nil
}
