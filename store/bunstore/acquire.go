package bunstore

import (
	"context"
	"database/sql"
	"errors"

	"github.com/onceberg/onceberg/internal/database/sqldialect"
	"github.com/onceberg/onceberg/internal/database/sqlpool"
	"github.com/onceberg/onceberg/store"
)

// errUnstableKey means that a key's row changed between two statements. It reaches the caller only
// if that keeps happening.
var errUnstableKey = errors.New("could not reserve or read the key: the key is under heavy contention")

// attempt abstracts the steps of acquire that differ between Reserve and Transact. A step returns
// errUnstableKey if the row isn't in the state that it expects.
type attempt interface {
	// insert reserves a key that has no row.
	insert(ctx context.Context) error
	// resume adopts the attempt's own reservation, written by an earlier statement or call whose
	// response was lost.
	resume(own *row)
	// handleExisting either takes the key over from another attempt's record or yields to it.
	handleExisting(ctx context.Context, old *row, record *store.Record) error
}

// acquire reserves a key or finds the record that holds it. A new key takes one statement.
func (s *Store) acquire(ctx context.Context, at attempt, claim store.Claim) error {
	// During a standby outage the insert is rejected, but a read can still find the record.
	readFirst := claim.Retry || s.pool.HasAbandoned()
	retryable := func(err error) bool { return errors.Is(err, errUnstableKey) || s.isRetryable(err) }
	return sqldialect.Retry(ctx, retryable, func() error {
		if !readFirst {
			readFirst = true // even on error, since the insert may have been applied
			if err := at.insert(ctx); !errors.Is(err, errUnstableKey) {
				return err
			}
		}
		old, err := s.find(ctx, claim.Key)
		switch {
		case err != nil:
			return err
		case old == nil:
			return at.insert(ctx)
		case old.expired():
			return s.replace(ctx, at, deleteExpiredRow, old)
		case old.ownedBy(claim.Token) && old.Status == nil:
			at.resume(old)
			return nil
		}
		record, err := s.recordOf(ctx, old)
		if err != nil {
			return err
		}
		return at.handleExisting(ctx, old, record)
	})
}

// replace deletes the old row using the remove statement, then inserts the reservation.
func (s *Store) replace(ctx context.Context, at attempt, remove string, old *row) error {
	if _, err := s.change(ctx, s.writer, remove, &arguments{Key: old.Key, Owner: old.Owner}); err != nil {
		return err
	}
	return at.insert(ctx)
}

// takeOver replaces a lost attempt's reservation with the one described by a.
func (s *Store) takeOver(ctx context.Context, a *arguments, lost *store.Record) error {
	a.NewOwner = a.Owner
	a.Owner = string(lost.Token)
	a.OldLeaseEnd = lost.LeaseExpiresAt.UnixMilli()
	return s.changeOrUnstable(ctx, takeOverRow, a)
}

// changeOrUnstable runs a statement, and returns errUnstableKey if it affects no row.
func (s *Store) changeOrUnstable(ctx context.Context, text string, a *arguments) error {
	changed, err := s.change(ctx, s.writer, text, a)
	if err == nil && !changed {
		return errUnstableKey
	}
	return err
}

// beginOnSQLite inserts a Transact reservation. It returns errUnstableKey if the key already has a
// row.
func (s *Store) beginOnSQLite(ctx context.Context, a *arguments) error {
	ses, err := s.session(ctx, s.writer)
	if err != nil {
		return err
	}
	// Read first, so that a duplicate doesn't wait for the write lock, which the first attempt may
	// hold.
	switch found, err := s.pool.QueryRow(ctx, s.pool.Reader(), s.bind(ses, findOwner, a), new(string)); {
	case err != nil:
		return err
	case found:
		return errUnstableKey
	}
	return s.pool.CommitWithoutSync(ctx, sqlpool.Change{Statement: s.bind(ses, s.statements.begin, a), ErrNoRow: errUnstableKey})
}

// lockSQLite takes the write lock, which BEGIN may not do on an application's pool. Without it, a
// transaction that started by reading couldn't write after a heartbeat on another connection.
func (s *Store) lockSQLite(ctx context.Context, tx *sql.Tx) error {
	if s.dialect != sqldialect.SQLite || s.writer.Stats().MaxOpenConnections == 1 {
		return nil
	}
	_, err := s.change(ctx, tx, markRow, &arguments{})
	return err
}
