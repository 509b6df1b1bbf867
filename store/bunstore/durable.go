package bunstore

import (
	"cmp"
	"context"
	"crypto/rand"
	"time"

	"github.com/onceberg/onceberg/internal/database/sqldialect"
	"github.com/onceberg/onceberg/store"
)

// PostgreSQL shows a commit that no synchronous standby has, if a restart or a cancel request has
// ended its wait. MySQL can show a commit before its disk or its semi-synchronous replica has it. Both
// write their logs in order, so a later commit that they confirm proves the earlier one durable.

// durableTimeout limits the wait for that confirmation.
const durableTimeout = 3 * time.Second

// rewriteFinalRow changes a column that has no meaning in a final record. It changes the record
// itself, because a failover may have lost the record since it was read.
const rewriteFinalRow = `UPDATE ` + table + ` SET attempt = attempt % 1000000 + 1
	WHERE idempotency_key = ?key AND owner = ?owner AND http_status IS NOT NULL`

// AwaitDurable implements store.Durable. It commits a row that has already expired.
func (s *Store) AwaitDurable(ctx context.Context) error {
	if s.statements.barrier == "" {
		return nil
	}
	// A session that waits for the standby outlives its client. With a single row, only one can do so.
	a := reservationRow(store.Claim{Key: "barrier", Token: "none"})
	a.Marker = rand.Text()
	_, err := s.changeDurably(ctx, s.statements.barrier, a)
	return s.wrapError(ctx, "wait until changes are durable", err)
}

func (s *Store) changeDurably(ctx context.Context, text string, a *arguments) (changed bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, s.durableTimeout)
	defer cancel()
	err = sqldialect.Retry(ctx, s.isTransient, func() (err error) {
		changed, err = s.change(ctx, s.writer, text, a)
		return err
	})
	return changed, cmp.Or(err, ctx.Err()) // after a cancel request, a success proves nothing
}

// confirm returns nil if a row is a reservation, or a final record that is durable.
func (s *Store) confirm(ctx context.Context, r *row) error {
	if r.Status == nil || !r.MayBeLost {
		return nil
	}
	changed, err := s.changeDurably(ctx, rewriteFinalRow, &arguments{Key: r.Key, Owner: r.Owner})
	if err == nil && !changed {
		return errUnstableKey
	}
	return err
}

// recordOf decodes a row. Until a final record is durable, its request counts as in progress. An
// error instead would tell the client that the request was not applied.
func (s *Store) recordOf(ctx context.Context, r *row) (*store.Record, error) {
	record, err := r.decode()
	if err != nil {
		return nil, err
	}
	if err := s.confirm(ctx, r); err != nil {
		s.logger.WarnContext(ctx, "a response is not replayed until the database confirms that it is durable", "error", err)
		record.Outcome, record.FinalizedAt, record.LeaseExpiresAt = nil, time.Time{}, record.ExpiresAt
	}
	return record, nil
}
