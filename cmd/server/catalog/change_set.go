package catalog

import (
	"context"
	"fmt"
	"runtime/debug"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/onceberg/onceberg/cmd/server/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/catalog/internal/claims"
	"github.com/onceberg/onceberg/cmd/server/catalog/internal/entry"
)

// change is a prepared change of a table or view.
type change struct {
	id entry.Identifier
	// base is the entry before the change, or nil for a new entry.
	base *database.Entry
	// next is the entry after the change, or nil if it stays as it is.
	next *database.Entry
	file entry.File
	// needsWrite is true until the metadata file is written.
	needsWrite bool
	// claims is nil if the folders stay the same.
	claims *claims.Plan
	// expired has the metadata files that the table does not need any more.
	expired []string
	// endsStaging is true if a commit creates the table.
	endsStaging bool
}

// isPlainSwap reports whether an existing entry gets a new version, and keeps its folders.
func (ch change) isPlainSwap() bool { return ch.base != nil && ch.next != nil && ch.claims == nil }

// changeSet has the changes of a request, and the entries on which they depend.
type changeSet struct {
	ids     []entry.Identifier // sorted, so that concurrent requests do not deadlock
	read    []*database.Entry  // for each ID; nil if the name is free
	bases   []entry.Content    // for each ID of a table; nil unless the request is a transaction
	changes []change
	// concurrentReads is the number of entries that the set may read at the same time.
	concurrentReads int
}

func (s *changeSet) add(id entry.Identifier, ch change) {
	ch.id = id
	s.changes = append(s.changes, ch)
}

// entry returns an entry as it will be after the changes so far.
func (s *changeSet) entry(id entry.Identifier) *database.Entry {
	for _, ch := range slices.Backward(s.changes) {
		if ch.next != nil && entry.CompareIdentifiers(ch.id, id) == 0 {
			return ch.next
		}
	}
	return s.stored(id)
}

// stored returns an entry as it was read from the database.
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

// lockEntries locks the entries that were read, and returns their current versions. A free name needs no lock, because
// its insertion notices a conflict.
func (s *changeSet) lockEntries(ctx context.Context, tx *database.Tx) ([]*database.Entry, error) {
	s.concurrentReads = 1 // all later reads share the connection of the transaction
	return entry.LockAll(ctx, tx, s.read)
}

// verify restarts the transaction if an entry has changed since it was read. readAgain is readEntries or lockEntries.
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

// forEach calls do for each index below count, with at most limit calls at a time. After an error it begins no further
// call, but cancels none: a cancelled upload could arrive after the deletion of its file.
func forEach(count, limit int, do func(i int) error) error {
	if count == 1 { // the usual request needs no goroutine
		return do(0)
	}
	calls, failed := errgroup.WithContext(context.Background())
	calls.SetLimit(limit)
	for i := range count {
		calls.Go(func() (err error) {
			defer func() { // the guard recovers only the panics of the request's own goroutine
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
