// Package purge enumerates a table's files: [Table] for deleting them, and [NeededFiles] for
// verifying that they still exist.
package purge

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"sync"

	"github.com/apache/iceberg-go"
	iceio "github.com/apache/iceberg-go/io"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/files"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/manifests"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/manifests/readahead"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/manifests/snapshots"
	"github.com/onceberg/onceberg/internal/metadata/rawjson"
	"github.com/onceberg/onceberg/internal/metadata/tables"
	"github.com/onceberg/onceberg/internal/metadata/work"
)

const (
	// purgeBatch is the maximum number of files in a batch.
	purgeBatch = 10_000
	// maxManifests is the maximum number of manifests in a table.
	maxManifests = 1_000_000
	// maxManifestPaths limits the total size of the manifests' locations, in bytes.
	maxManifestPaths = 128 << 20
	// maxPath is the maximum length of a location in bytes. No storage supports longer ones.
	maxPath = 8 << 10
	// largeFileWork is the memory reserved for a large manifest or manifest list. By default, no
	// request reserves more.
	largeFileWork = work.DefaultLimit / 4
)

// Table calls remove with batches of all files of a dropped table. It never removes directories,
// which another table may use. If gc.enabled is false, it keeps the data files, since other tables
// may reference them.
//
// A file is removed only after everything it references, so that a failed purge can be retried. The
// order is data and delete files; manifests; manifest lists, older metadata files and statistics;
// and finally the metadata file. If remove returns an error, Table stops before the next of these
// steps.
//
// Table skips manifests that are missing or in a location that the catalog may not read. Any other
// error reading a manifest is fatal, because its data files couldn't be found without it. onSkip is
// called once for each reason that files may be left behind.
func Table(ctx context.Context, t *tables.Table, files iceio.IO, onSkip func(reason string), remove func(locations []string) error) (err error) {
	defer recoverFromDecoder(t, &err)
	s, err := t.Parts()
	if err != nil {
		return err
	}
	var once sync.Once
	skip := func(err error) { once.Do(func() { onSkip(fmt.Sprint("some manifests cannot be read: ", err)) }) }
	found, err := allManifests(ctx, s, files, skip)
	if err != nil {
		return err
	}
	unused := &fileBatcher{process: remove, seen: map[string]bool{}}
	if s.BoolProperty("gc.enabled", true) {
		ahead := readahead.New(files, snapshots.SmallManifests(found))
		defer ahead.Close()
		for _, manifest := range found {
			if err := unused.addListedFiles(ctx, manifest, ahead); isUnreadable(err) {
				skip(err)
			} else if err != nil {
				return err
			}
		}
	} else if len(found) > 0 {
		onSkip("the table has gc.enabled=false, so its data files are kept")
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
	unused.add(manifestLists(s)...)
	unused.add(s.AuxiliaryFiles()...)
	if err := unused.finishStep(); err != nil {
		return err
	}
	return remove([]string{t.MetadataLocation})
}

// recoverFromDecoder converts a panic to an error, because iceberg-go panics on some corrupt
// manifests. It must be deferred.
func recoverFromDecoder(t *tables.Table, err *error) {
	if value := recover(); value != nil {
		*err = fmt.Errorf("table metadata %s: a manifest cannot be decoded: %v", t.MetadataLocation, value)
	}
}

// snapshotManifests returns a snapshot's manifests. A v1 snapshot may list them inline instead of
// in a manifest list.
func snapshotManifests(ctx context.Context, id int64, snapshot rawjson.Value, files iceio.IO) (found []iceberg.ManifestFile, _ error) {
	if list := snapshots.ManifestList(snapshot); list != "" {
		limits := manifests.Limits{Size: manifests.MaxSize, Records: maxManifests, Retained: true}
		err := decode(ctx, files, list, limits, func(plain *manifests.Reader) (err error) {
			found, err = iceberg.ReadManifestList(plain)
			return err
		})
		return found, err
	}
	return snapshots.EmbeddedManifests(id, snapshot)
}

// decode calls parse with the decompressed content of an Avro file, which it streams block by
// block. If the file needs a lot of memory, decode waits for room under the work limit, and may
// call parse again.
func decode(ctx context.Context, files iceio.IO, location string, limits manifests.Limits, parse func(plain *manifests.Reader) error) error {
	_, release, err := work.Hold(ctx, func(ctx context.Context) (struct{}, error) {
		limits.BeforeLarge = func() error { return work.Reserve(ctx, largeFileWork) }
		return struct{}{}, decodeOnce(files, location, limits, parse)
	})
	release()
	return err
}

func decodeOnce(files iceio.IO, location string, limits manifests.Limits, parse func(plain *manifests.Reader) error) error {
	file, err := files.Open(location)
	if err != nil {
		return err
	}
	defer file.Close()
	plain := manifests.NewReader(file, limits)
	defer plain.Close()
	err = parse(plain)
	return cmp.Or(plain.Err(), err)
}

// manifestLists returns the locations of the manifest lists of all snapshots.
func manifestLists(s *tables.Parts) (lists []string) {
	for _, snapshot := range s.Snapshots.Items() {
		if list := snapshots.ManifestList(snapshot.Text); list != "" {
			lists = append(lists, list)
		}
	}
	return lists
}

// allManifests returns the distinct manifests of all snapshots. It calls skip for each unreadable
// manifest list.
func allManifests(ctx context.Context, s *tables.Parts, files iceio.IO, skip func(error)) (found []iceberg.ManifestFile, _ error) {
	ahead := readahead.New(files, manifestLists(s))
	defer ahead.Close()

	seen, pathBytes := map[string]bool{}, 0
	for _, snapshot := range s.Snapshots.Items() {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		some, err := snapshotManifests(ctx, snapshot.ID, snapshot.Text, ahead)
		if isUnreadable(err) {
			skip(err)
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("manifests of snapshot %d: %w", snapshot.ID, err)
		}
		for _, manifest := range some {
			if !seen[manifest.FilePath()] {
				manifest = snapshots.WithoutSummaries(manifest)
				seen[manifest.FilePath()] = true
				pathBytes += len(manifest.FilePath())
				found = append(found, manifest)
			}
		}
		if len(found) > maxManifests || pathBytes > maxManifestPaths {
			return nil, fmt.Errorf("the snapshots have more than %d manifests, or their paths total more than %d bytes",
				maxManifests, maxManifestPaths)
		}
	}
	return found, nil
}

// isUnreadable reports whether err means that a manifest is missing or in a location that the
// catalog may not read. A purge then can't remove the files it lists.
func isUnreadable(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, files.ErrInvalidLocation)
}

// fileBatcher collects file locations and passes them to process in batches of purgeBatch, dropping
// duplicates within a batch.
type fileBatcher struct {
	process func(locations []string) error
	paths   []string
	seen    map[string]bool
	// omitsDeleted says whether to skip manifest entries that are marked as deleted.
	omitsDeleted bool
	// err is the first error from process.
	err error
}

func (f *fileBatcher) add(paths ...string) {
	for _, path := range paths {
		if path == "" || len(path) > maxPath || f.seen[path] {
			continue
		}
		f.seen[path] = true
		if f.paths = append(f.paths, path); len(f.paths) == purgeBatch {
			f.processCollected()
		}
	}
}

// finishStep flushes the remaining files and returns the first error from process.
func (f *fileBatcher) finishStep() error {
	f.processCollected()
	return f.err
}

func (f *fileBatcher) processCollected() {
	if len(f.paths) == 0 {
		return
	}
	if err := f.process(f.paths); f.err == nil {
		f.err = err
	}
	f.paths = nil
	clear(f.seen)
}

// addListedFiles adds the files that a manifest lists. A purge includes entries marked as deleted,
// because their files exist as long as the snapshot does.
func (f *fileBatcher) addListedFiles(ctx context.Context, manifest iceberg.ManifestFile, files iceio.IO) error {
	limits := manifests.Limits{Size: manifests.MaxSize, Records: manifests.MaxRecords}
	err := decode(ctx, files, manifest.FilePath(), limits, func(plain *manifests.Reader) error {
		entries, err := snapshots.NewEntryReader(manifest, plain)
		if err != nil {
			return err
		}
		defer entries.Close()
		for ctx.Err() == nil {
			entry, err := entries.ReadEntry()
			if err != nil {
				return err
			}
			if !f.omitsDeleted || entry.Status() != iceberg.EntryStatusDELETED {
				f.add(entry.DataFile().FilePath())
			}
		}
		return ctx.Err()
	})
	if err == io.EOF { //nolint:errorlint // a wrapped io.EOF is an incomplete record or a broken connection
		return nil
	}
	return fmt.Errorf("manifest %s: %w", manifest.FilePath(), err)
}
