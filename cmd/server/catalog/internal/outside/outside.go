// Package outside finds files of a table that are not in its folders, such as those that add_files has imported.
//
// A [Finder] searches the manifests of the current snapshot. It reads each manifest once, for at most 5 seconds in a
// request. It reads at least 1,000 files of a manifest, and skips the rest after 2.5 seconds. It does not check tables
// with more than 20,000 manifests.
package outside

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/apache/iceberg-go"
	iceio "github.com/apache/iceberg-go/io"
	lru "github.com/hashicorp/golang-lru/v2"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"github.com/onceberg/onceberg/cmd/server/catalog/metadata/manifests"
	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/rawjson"
	"github.com/onceberg/onceberg/internal/metadata/tables"
)

const (
	// timeout limits one search. The next search for the table continues with the remaining manifests.
	timeout = 5 * time.Second
	// minEntries of each manifest are read before its time limit applies, so that slow storage cannot hide all of its files.
	minEntries = 1000
	// maxResults limits the cache. Each result needs about 150 bytes.
	maxResults = 100_000
	// maxLocation limits the bytes of a result, which a client chooses.
	maxLocation = 512
	// maxManifests keeps the results of one table well below maxResults.
	maxManifests = 20_000
	// maxSearches and maxReads limit the memory of all searches together. Only one read can need more than 1 MiB.
	maxSearches = 2
	maxReads    = 8
)

// Place is the position of a file relative to the folders of a table.
type Place int

// The places.
const (
	Covered Place = iota
	Uncovered
	// OtherStore is for files that other credentials reach, such as those on a local disk.
	OtherStore
)

// Scope describes the folders of a table.
type Scope struct {
	// Name is equal for equal folders.
	Name string
	// Place returns the place of a file.
	Place func(location string) Place
	// Open returns the storage. Only covered files are read.
	Open func(ctx context.Context) iceio.IO
}

// Finder remembers its results, because the files of a table never change. It is safe for concurrent use.
type Finder struct {
	results         *lru.Cache[[sha256.Size]byte, string]
	searches, large *semaphore.Weighted
	exhaustive      bool // set for a HistoryFinder
}

// NewFinder returns a Finder.
func NewFinder() *Finder {
	results, _ := lru.New[[sha256.Size]byte, string](maxResults) // the count is valid
	return &Finder{results: results, searches: semaphore.NewWeighted(maxSearches), large: semaphore.NewWeighted(1)}
}

// Find returns an uncovered file of the table's current snapshot, or an empty text. It skips manifests that it cannot read.
func (f *Finder) Find(ctx context.Context, t *tables.Table, scope Scope) string {
	list := currentManifestList(t)
	found, _ := f.remember(scope, list, func() (string, error) {
		limited, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		if err := f.searches.Acquire(limited, 1); err != nil {
			return "", err
		}
		defer f.searches.Release(1)
		return f.remember(scope, list, func() (string, error) { return f.searchList(limited, scope, list) }) // another request may have finished
	})
	return found
}

func currentManifestList(t *tables.Table) string {
	parts, err := t.Parts()
	if err != nil {
		return ""
	}
	id, ok := parts.CurrentSnapshotID()
	if !ok {
		return ""
	}
	return manifestList(parts.Snapshots.Find(id))
}

func manifestList(snapshot rawjson.Value) string {
	list, _ := rawjson.AsString(rawjson.Member(snapshot, "manifest-list")) // empty if it is missing
	return list
}

// remember returns a manifest or manifest list if it is uncovered, or else the result of searching it. After an error, the next call
// searches again.
func (f *Finder) remember(scope Scope, location string, search func() (string, error)) (string, error) {
	switch scope.Place(location) {
	case Uncovered:
		return location, nil
	case OtherStore:
		if f.exhaustive {
			return "", fmt.Errorf("read %q: the server has no access to this location", location)
		}
		return "", nil
	case Covered:
	}
	key := sha256.Sum256([]byte(scope.Name + "\x00\x00" + location))
	if found, ok := f.results.Get(key); ok {
		return found, nil
	}
	found, err := search()
	found = strings.Clone(found[:min(len(found), maxLocation)])
	if err == nil {
		f.results.Add(key, found)
	}
	return found, err
}

func (f *Finder) searchList(ctx context.Context, scope Scope, location string) (string, error) {
	var list []iceberg.ManifestFile
	limits := manifests.Limits{Size: 32 << 20, Records: maxManifests, Retained: true}
	if f.exhaustive {
		limits.Records = manifests.MaxRecords
	}
	err := f.read(ctx, scope, location, limits, func(plain io.Reader) (err error) {
		list, err = iceberg.ReadManifestList(plain)
		return err
	})
	if err != nil {
		return "", err
	}
	found := make([]string, len(list))
	var reads errgroup.Group
	reads.SetLimit(maxReads)
	for i, manifest := range list {
		reads.Go(func() (err error) {
			found[i], err = f.remember(scope, manifest.FilePath(), func() (string, error) { return f.searchManifest(ctx, scope, manifest) })
			return err
		})
	}
	err = reads.Wait()
	if i := slices.IndexFunc(found, func(file string) bool { return file != "" }); i >= 0 {
		return found[i], nil
	}
	return "", err
}

func (f *Finder) searchManifest(ctx context.Context, scope Scope, manifest iceberg.ManifestFile) (found string, err error) {
	start := time.Now()
	limits := manifests.Limits{Size: manifests.MaxSize, Records: manifests.MaxRecords}
	err = f.read(ctx, scope, manifest.FilePath(), limits, func(plain io.Reader) error {
		entries, err := iceberg.NewManifestReader(manifest, plain)
		if err != nil {
			return err
		}
		defer entries.Close()
		// Without its own time limit, a huge manifest would delay every search.
		hasTime := func(count int) bool { return f.exhaustive || count < minEntries || time.Since(start) < timeout/2 }
		for count := 0; found == "" && ctx.Err() == nil && hasTime(count); count++ {
			entry, err := entries.ReadEntry()
			if err != nil {
				return err
			}
			if file := entry.DataFile().FilePath(); entry.Status() != iceberg.EntryStatusDELETED && scope.Place(file) == Uncovered {
				found = file
			}
		}
		return nil
	})
	return found, err
}

// read calls parse with the decompressed content of a file. Unless the search is exhaustive, it returns only errors after which
// another attempt can succeed.
func (f *Finder) read(ctx context.Context, scope Scope, location string, limits manifests.Limits, parse func(io.Reader) error) (err error) {
	isLarge := false
	defer func() {
		if value := recover(); value != nil { // iceberg-go panics for some damaged files
			err = fmt.Errorf("decode %s: %v", location, value)
		}
		if isLarge {
			f.large.Release(1)
		}
		switch {
		case f.exhaustive && err != nil:
			err = fmt.Errorf("read %s: %w", location, err)
		case !fault.Is(err, fault.Unavailable) && !fault.Is(err, fault.Denied):
			err = ctx.Err()
		}
	}()
	file, err := scope.Open(ctx).Open(location)
	if err != nil {
		return err
	}
	defer file.Close()
	limits.BeforeLarge = func() error {
		err := f.large.Acquire(ctx, 1)
		isLarge = err == nil
		return err
	}
	plain := manifests.NewReader(file, limits)
	defer plain.Close()
	if err = parse(plain); errors.Is(err, io.EOF) {
		err = nil
	}
	return cmp.Or(plain.Err(), err)
}
