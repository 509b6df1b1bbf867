package bunstore

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/store"
)

// Base returns the database under the store.
func (s *Store) Base() *bun.DB { return s.pool.DB }

// SetSkew moves the database's clock by d for this store.
func (s *Store) SetSkew(d time.Duration) {
	s.now = fmt.Sprintf("(%s + %d)", nowSQL[s.dialect], d.Milliseconds())
	if ses := s.firstSession.Load(); ses != nil {
		ses.texts.Clear()
	}
}

// Now returns the time of the database.
func (s *Store) Now(ctx context.Context) (time.Time, error) {
	var millis int64
	err := s.pool.DB.NewRaw("SELECT "+s.now).Scan(ctx, &millis)
	return time.UnixMilli(millis).UTC(), err
}

// SetResolveTimeout sets how long the store looks for the record of a lost commit.
func (s *Store) SetResolveTimeout(d time.Duration) { s.resolveTimeout = d }

// SetHeartbeatTimeout sets how long a new reservation or a heartbeat shows that an attempt is alive.
func (s *Store) SetHeartbeatTimeout(d time.Duration) { s.heartbeatTimeout = d }

// SetSendTimeout sets how long the store tries to send a heartbeat.
func (s *Store) SetSendTimeout(d time.Duration) { s.sendTimeout = d }

// SetDurableTimeout sets how long the store waits for the confirmation that a change is durable.
func (s *Store) SetDurableTimeout(d time.Duration) { s.durableTimeout = d }

// DefaultHeartbeatTimeout is the value before SetHeartbeatTimeout.
const DefaultHeartbeatTimeout = heartbeatTimeout

// SetSizeTestTimeout sets how long the store waits for the connections of a pool that hides its size.
func (s *Store) SetSizeTestTimeout(d time.Duration) { s.heartbeats.conn.sizeTestTimeout = d }

// Internal functions for tests.
var (
	EncodeHeader = encodeHeader
	DecodeHeader = decodeHeader
)

// Row is a record as the table holds it.
type Row = row

// Find reads the row of a key.
func (s *Store) Find(ctx context.Context, key string) (*Row, error) { return s.find(ctx, key) }

// Record decodes a row.
func Record(r *Row) (*store.Record, error) { return r.decode() }

// RowOfZeros returns a row with zero in every column that can be NULL.
func RowOfZeros() *Row {
	var zero int64
	empty := ""
	return &Row{
		Key: "zeros", Status: &zero, LeaseExpiresAt: &zero, FinalizedAt: &zero,
		Header: &empty, Encoding: &empty, Payload: []byte{},
	}
}

// RowOfNulls returns a row with NULL in every column that can be NULL.
func RowOfNulls() *Row { return &Row{Key: "nulls"} }

// PurgeableKeysSQL returns the query that finds the records to purge.
func (s *Store) PurgeableKeysSQL() string {
	ses, _ := s.session(context.Background(), s.writer)
	return strings.NewReplacer("?limit", "?", "?is_repaired", "FALSE").Replace(s.bind(ses, purgeableKeysSQL, &arguments{}).Text)
}

// StopHeartbeats makes all heartbeats fail, on a pool of sqlstore.OpenDB.
func (s *Store) StopHeartbeats() { s.pool.Heartbeats.Close() }
