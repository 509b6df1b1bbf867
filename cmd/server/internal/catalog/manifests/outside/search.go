package outside

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"
	"time"

	"github.com/apache/iceberg-go"
	iceio "github.com/apache/iceberg-go/io"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/manifests"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/manifests/readahead"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/manifests/snapshots"
)

// search is a single search for an uncovered file. Its methods return that file, or "".
type search struct {
	*Finder
	scope Scope
	// deadline is the time after which no new manifest is started. It is zero for an exhaustive
	// search.
	deadline time.Time
	// unread holds the manifests with no cached result, and queued is the set of their locations.
	unread []iceberg.ManifestFile
	queued map[string]bool
	// hasMissingFile is true if some file didn't exist. It may be restored, so the result for its
	// manifest list must not be cached.
	hasMissingFile bool
}

func (f *Finder) newSearch(scope Scope) *search {
	return &search{Finder: f, scope: scope, queued: map[string]bool{}}
}

func (s *search) keyOf(location string) [sha256.Size]byte {
	return sha256.Sum256([]byte(s.scope.Name + "\x00\x00" + location))
}

// lookup returns the result for a manifest or manifest list, if it is known without reading the
// file.
func (s *search) lookup(location string) (found string, isKnown bool) {
	place := s.scope.Place(location)
	if place == Uncovered {
		return location, true
	}
	if place == OtherStore {
		return "", !s.exhaustive // an exhaustive search fails when it tries to read the file
	}
	return s.results.Get(s.keyOf(location))
}

func (s *search) remember(location, found string) {
	s.results.Add(s.keyOf(location), strings.Clone(found[:min(len(found), maxLocation)]))
}

// inLists searches the manifests of several manifest lists.
func (s *search) inLists(ctx context.Context, lists []string) (string, error) {
	var unread []string
	for _, list := range lists {
		found, isKnown := s.lookup(list)
		if found != "" {
			return found, nil
		}
		if !isKnown {
			unread = append(unread, list)
		}
	}

	found, err := s.queueLists(ctx, unread)
	if found == "" && err == nil {
		found, err = s.inQueue(ctx)
	}
	if err != nil || s.hasMissingFile {
		return found, err
	}

	if found == "" || len(unread) == 1 { // otherwise we can't tell which lists have the file
		for _, list := range unread {
			s.remember(list, found)
		}
	}
	return found, nil
}

// queueLists calls queue with the manifests of each list.
func (s *search) queueLists(ctx context.Context, lists []string) (found string, _ error) {
	limits := manifests.Limits{Size: maxListSize, Records: maxManifests, Retained: true}
	if s.exhaustive {
		limits.Records = manifests.MaxRecords
	}
	files := readahead.New(s.scope.Open(ctx), lists)
	defer files.Close()
	for _, location := range lists {
		_, err := s.read(ctx, files, location, limits, func(plain *manifests.Reader) error {
			list, err := iceberg.ReadManifestList(plain)
			found = s.queue(list)
			return err
		})
		if found != "" || err != nil {
			return found, err
		}
	}
	return "", nil
}

// queue returns the first cached hit among the manifests, and queues those without a cached result
// for inQueue.
func (s *search) queue(list []iceberg.ManifestFile) string {
	for _, manifest := range list {
		found, isKnown := s.lookup(manifest.FilePath())
		if found != "" {
			return found
		}
		if !isKnown && !s.queued[manifest.FilePath()] {
			manifest = snapshots.WithoutSummaries(manifest)
			s.queued[manifest.FilePath()] = true
			s.unread = append(s.unread, manifest)
		}
	}
	return ""
}

// inQueue searches the queued manifests. The deadline is checked only between manifests, so every
// search makes progress.
func (s *search) inQueue(ctx context.Context) (string, error) {
	files := readahead.New(s.scope.Open(ctx), snapshots.SmallManifests(s.unread))
	defer files.Close()
	for i, manifest := range s.unread {
		isLate := !s.deadline.IsZero() && time.Now().After(s.deadline)
		if isLate && i > 0 {
			return "", fmt.Errorf("%d manifests have not been read yet: %w", len(s.unread)-i, context.DeadlineExceeded)
		}
		found, err := s.inManifest(ctx, files, manifest)
		if found != "" || err != nil {
			return found, err
		}
	}
	return "", nil
}

func (s *search) inManifest(ctx context.Context, files iceio.IO, manifest iceberg.ManifestFile) (string, error) {
	// A search of another snapshot may have read this manifest in the meantime.
	found, isKnown := s.lookup(manifest.FilePath())
	limits := manifests.Limits{Size: manifests.MaxSize, Records: manifests.MaxRecords}
	exists, err := s.read(ctx, files, manifest.FilePath(), limits, func(plain *manifests.Reader) (err error) {
		if !isKnown {
			found, err = s.inEntries(ctx, manifest, plain)
		}
		return err
	})
	if exists && err == nil {
		s.remember(manifest.FilePath(), found)
	}
	return found, err
}

func (s *search) inEntries(ctx context.Context, manifest iceberg.ManifestFile, plain *manifests.Reader) (string, error) {
	entries, err := snapshots.NewEntryReader(manifest, plain)
	if err != nil {
		return "", err
	}
	defer entries.Close()
	for ctx.Err() == nil {
		entry, err := entries.ReadEntry()
		if err == io.EOF { //nolint:errorlint // a wrapped io.EOF is an incomplete record or a broken connection
			return "", nil
		}
		if err != nil {
			return "", err
		}
		file := entry.DataFile().FilePath()
		if entry.Status() != iceberg.EntryStatusDELETED && s.scope.Place(file) == Uncovered {
			return file, nil
		}
	}
	return "", ctx.Err()
}

// read calls parse with a file's decompressed content. A file that is definitely missing can't lead
// a client to other files, so it is an error only in an exhaustive search.
func (s *search) read(ctx context.Context, files iceio.IO, location string, limits manifests.Limits, parse func(*manifests.Reader) error) (exists bool, err error) {
	isLarge := false
	defer func() {
		if value := recover(); value != nil { // iceberg-go panics on some corrupt files
			err = fmt.Errorf("decode: %v", value)
		}
		if isLarge {
			s.large.Release(1)
		}
		if err != nil {
			err = fmt.Errorf("read %s: %w", location, err)
		}
	}()
	file, err := files.Open(location)
	if errors.Is(err, fs.ErrNotExist) && !s.exhaustive {
		s.hasMissingFile = true
		return false, nil
	}
	if err != nil {
		return false, err
	}
	defer file.Close()

	limits.BeforeLarge = func() error {
		err := s.large.Acquire(ctx, 1)
		isLarge = err == nil
		return err
	}
	plain := manifests.NewReader(file, limits)
	defer plain.Close()
	err = parse(plain)
	return true, cmp.Or(plain.Err(), err)
}
