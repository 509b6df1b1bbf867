// Package outside finds files of a table that lie outside its directories, such as those imported
// by add_files.
//
// A [Finder] searches the current snapshot's manifests, reading each one only once. An incomplete
// search is an error.
package outside

import (
	"context"
	"crypto/sha256"
	"errors"
	"sync"
	"time"

	iceio "github.com/apache/iceberg-go/io"
	lru "github.com/hashicorp/golang-lru/v2"
	"golang.org/x/sync/semaphore"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/manifests/snapshots"
	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/tables"
)

const (
	// timeout bounds one search. The next search of the table resumes with the remaining manifests.
	timeout = 20 * time.Second
	// maxResults is the size of the cache. Each result takes about 150 bytes.
	maxResults = 250_000
	// maxLocation is the length at which a cached result is truncated, since clients control it.
	maxLocation = 512
	// maxManifests keeps the results of one table well below maxResults.
	maxManifests = 100_000
	// maxListSize is the maximum size of a manifest list in bytes.
	maxListSize = 32 << 20
	// maxSearches limits concurrent searches, to bound their total memory. Only one of them can
	// read a large file at a time.
	maxSearches = 16
)

// Place says where a file is relative to a table's directories.
type Place int

// The places.
const (
	Covered Place = iota
	Uncovered
	// OtherStore is for files that are accessed with other credentials, such as local files.
	OtherStore
)

// Scope describes a table's directories.
type Scope struct {
	// Name identifies the set of directories in cache keys.
	Name string
	// Place classifies a file.
	Place func(location string) Place
	// Open returns the file IO. Only covered files are read.
	Open func(ctx context.Context) iceio.IO
}

// Finder searches for uncovered files. It caches its results, because a table's files are
// immutable. It is safe for concurrent use.
type Finder struct {
	results         *lru.Cache[[sha256.Size]byte, string]
	searches, large *semaphore.Weighted
	exhaustive      bool // set for a HistoryFinder
	// running maps each manifest list being searched to a channel that is closed when that search
	// ends.
	running sync.Map
}

// NewFinder returns a Finder.
func NewFinder() *Finder {
	results, _ := lru.New[[sha256.Size]byte, string](maxResults) // fails only for an invalid size
	return &Finder{results: results, searches: semaphore.NewWeighted(maxSearches), large: semaphore.NewWeighted(1)}
}

// Find returns an uncovered file in the table's current snapshot, or "" if there is none. If a
// retry could succeed, the error has kind fault.Unavailable. After any error, the table may have
// uncovered files.
func (f *Finder) Find(ctx context.Context, t *tables.Table, scope Scope) (string, error) {
	found, err := f.findInCurrentSnapshot(ctx, t, scope)
	isInterrupted := errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)
	if isInterrupted || fault.Is(err, fault.Unavailable) {
		return "", fault.Wrap(err, fault.Unavailable, "Cannot issue credentials yet: the server is still reading the table's manifests. Try again")
	}
	return found, err
}

func (f *Finder) findInCurrentSnapshot(ctx context.Context, t *tables.Table, scope Scope) (string, error) {
	parts, err := t.Parts()
	if err != nil {
		return "", err
	}
	id, ok := parts.CurrentSnapshotID()
	if !ok {
		return "", nil
	}
	s := f.newSearch(scope)
	s.deadline = time.Now().Add(timeout)
	snapshot := parts.Snapshots.Find(id)
	list := snapshots.ManifestList(snapshot)
	if list != "" {
		if found, isKnown := s.lookup(list); isKnown {
			return found, nil
		}
	}

	endTurn, err := f.awaitTurn(ctx, s.keyOf(list))
	if err != nil {
		return "", err
	}
	defer endTurn()
	if list != "" {
		return s.inLists(ctx, []string{list})
	}

	embedded, err := snapshots.EmbeddedManifests(id, snapshot)
	if err != nil {
		return "", err
	}
	if found := s.queue(embedded); found != "" {
		return found, nil
	}
	return s.inQueue(ctx)
}

// awaitTurn waits until no other request is searching the same manifest list and a search slot is
// free. That way the many concurrent loads of one job read each manifest once, and leave slots for
// other tables.
func (f *Finder) awaitTurn(ctx context.Context, list [sha256.Size]byte) (endTurn func(), _ error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	done := make(chan struct{})
	for {
		other, isRunning := f.running.LoadOrStore(list, done)
		if !isRunning {
			break
		}
		select {
		case <-other.(chan struct{}):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	freeList := func() {
		f.running.Delete(list)
		close(done)
	}
	if err := f.searches.Acquire(ctx, 1); err != nil {
		freeList()
		return nil, err
	}
	return func() {
		f.searches.Release(1)
		freeList()
	}, nil
}
