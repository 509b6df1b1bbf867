// Package outside finds files of a table that are not in its folders, such as those that add_files has imported.
//
// A [Finder] searches the manifests of the current snapshot, and reads each manifest once. An incomplete search is an error.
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

	"github.com/onceberg/onceberg/cmd/server/catalog/internal/snapshots"
	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/tables"
)

const (
	// timeout limits one search. The next search for the table continues with the remaining manifests.
	timeout = 20 * time.Second
	// maxResults limits the cache. Each result needs about 150 bytes.
	maxResults = 250_000
	// maxLocation limits the bytes of a result, which a client chooses.
	maxLocation = 512
	// maxManifests keeps the results of one table well below maxResults.
	maxManifests = 100_000
	// maxListSize limits the bytes of a manifest list.
	maxListSize = 32 << 20
	// maxSearches limits the memory of all searches together. Only one of them can read a large file at a time.
	maxSearches = 16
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
	// running has a channel for each manifest list that a request searches. The channel is closed when that search ends.
	running sync.Map
}

// NewFinder returns a Finder.
func NewFinder() *Finder {
	results, _ := lru.New[[sha256.Size]byte, string](maxResults) // the count is valid
	return &Finder{results: results, searches: semaphore.NewWeighted(maxSearches), large: semaphore.NewWeighted(1)}
}

// Find returns an uncovered file of the table's current snapshot, or an empty text if there is no such file. If another attempt
// can succeed, the error has the kind fault.Unavailable. After any error, the table may have an uncovered file.
func (f *Finder) Find(ctx context.Context, t *tables.Table, scope Scope) (string, error) {
	found, err := f.findInCurrentSnapshot(ctx, t, scope)
	isInterrupted := errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)
	if isInterrupted || fault.Is(err, fault.Unavailable) {
		return "", fault.Wrap(err, fault.Unavailable, "Cannot issue credentials yet: the server has not read all manifests of the table. Try again")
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

// awaitTurn waits until there is room for a search, and no other request searches the same manifest list. So the many loads of
// one job read each manifest once, and leave room for other tables.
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
