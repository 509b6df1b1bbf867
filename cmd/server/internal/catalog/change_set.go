package catalog

import (
	"context"
	"fmt"
	"runtime/debug"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/claims"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/entry"
)

// change is a prepared change to a table or view.
type change struct {
	id entry.Identifier
	// base is the entry before the change, or nil for a new entry.
	base *database.Entry
	// next is the entry after the change, or nil if the change is a no-op.
	next *database.Entry
	file entry.File
	// needsWrite is true until the metadata file has been written.
	needsWrite bool
	// claims is nil if the entry's directories don't change.
	claims *claims.Plan
	// expired lists the metadata files that the table no longer needs.
	expired []string
	// endsStaging is true if a commit creates the table.
	endsStaging bool
}

// isPlainSwap reports whether ch updates an existing entry without changing its directories.
func (ch change) isPlainSwap() bool { return ch.base != nil && ch.next != nil && ch.claims == nil }

// changeSet holds the changes of a request and the entries they are based on.
type changeSet struct {
	ids     []entry.Identifier // sorted, so that concurrent requests don't deadlock
	read    []*database.Entry  // parallel to ids; nil if the name is free
	bases   []entry.Content    // parallel to ids; set only by commitTransaction
	changes []change
	// concurrentReads is the maximum number of entries to read in parallel.
	concurrentReads int
}

func (s *changeSet) add(id entry.Identifier, ch change) {
	ch.id = id
	s.changes = append(s.changes, ch)
}

// entry returns the entry for id with the changes so far applied.
func (s *changeSet) entry(id entry.Identifier) *database.Entry {
	for _, ch := range slices.Backward(s.changes) {
		if ch.next != nil && entry.CompareIdentifiers(ch.id, id) == 0 {
			return ch.next
		}
	}
	return s.stored(id)
}

// stored returns the entry for id as it was read from the database.
func (s *changeSet) stored(id entry.Identifier) *database.Entry {
	i, _ := slices.BinarySearchFunc(s.ids, id, entry.CompareIdentifiers)
	return s.read[i]
}

// readEntries returns the current entry for each ID.
func (s *changeSet) readEntries(ctx context.Context, tx *database.Tx) ([]*database.Entry, error) {
	entries := make([]*database.Entry, len(s.ids))
	err := forEach(len(s.ids), s.concurrentReads, func(i int) (err error) {
		entries[i], err = entry.Find(ctx, &tx.Reader, s.ids[i])
		return err
	})
	return entries, err
}

// lockEntries locks the entries that were read and returns their current versions. A free name
// needs no lock, because the insert detects a conflict.
func (s *changeSet) lockEntries(ctx context.Context, tx *database.Tx) ([]*database.Entry, error) {
	s.concurrentReads = 1 // later reads share the transaction's connection
	return entry.LockAll(ctx, tx, s.read)
}

// verify restarts the transaction if any entry changed since it was read. readAgain is readEntries
// or lockEntries.
func (s *changeSet) verify(ctx context.Context, tx *database.Tx, readAgain func(context.Context, *database.Tx) ([]*database.Entry, error)) error {
	current, err := readAgain(ctx, tx)
	if err != nil {
		return err
	}
	if !slices.EqualFunc(current, s.read, entry.IsSameVersion) {
		return tx.Restart()
	}
	return nil
}

// forEach calls do for each index below count, running at most limit calls at once. After an error
// it starts no new calls, but it doesn't cancel running ones: a canceled upload could still land
// after its file has been cleaned up.
func forEach(count, limit int, do func(i int) error) error {
	if count == 1 { // the common case needs no goroutine
		return do(0)
	}
	calls, failed := errgroup.WithContext(context.Background())
	calls.SetLimit(limit)
	for i := range count {
		calls.Go(func() (err error) {
			defer func() { // the guard only recovers panics on the request's goroutine
				if cause := recover(); cause != nil {
					err = fmt.Errorf("panic: %v\n%s", cause, debug.Stack())
				}
			}()
			if err := failed.Err(); err != nil {
				return err
			}
			return do(i)
		})
	}
	return calls.Wait()
}
