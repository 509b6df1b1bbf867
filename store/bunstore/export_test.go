package bunstore

import (
	"context"
	"fmt"
	"reflect"
	"strings"
	"sync"
	"time"

	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/store"
)

// Base returns the store's underlying database.
func (s *Store) Base() *bun.DB { return s.pool.DB }

// SetSkew moves the database's clock by d for this store.
func (s *Store) SetSkew(d time.Duration) {
	s.now = fmt.Sprintf("(%s + %d)", nowSQL[s.dialect], d.Milliseconds())
	if ses := s.initialSession.Load(); ses != nil {
		ses.texts.Clear()
	}
}

// Now returns the database's current time.
func (s *Store) Now(ctx context.Context) (time.Time, error) {
	var millis int64
	err := s.pool.DB.NewRaw("SELECT "+s.now).Scan(ctx, &millis)
	return time.UnixMilli(millis).UTC(), err
}

// SetResolveTimeout sets how long the store looks for the record of a lost commit.
func (s *Store) SetResolveTimeout(d time.Duration) { s.resolveTimeout = d }

// SetHeartbeatTimeout sets how long a new reservation or a heartbeat counts as a sign of life.
func (s *Store) SetHeartbeatTimeout(d time.Duration) { s.heartbeatTimeout = d }

// SetSendTimeout sets how long the store tries to send a heartbeat.
func (s *Store) SetSendTimeout(d time.Duration) { s.sendTimeout = d }

// SetResendDelay sets how long a heartbeat may take before it is also sent through the pool.
func (s *Store) SetResendDelay(d time.Duration) { s.resendDelay = d }

// SetDurableTimeout sets how long the store waits for confirmation that a change is durable.
func (s *Store) SetDurableTimeout(d time.Duration) { s.durableTimeout = d }

// DefaultHeartbeatTimeout is the timeout that applies unless SetHeartbeatTimeout is called.
const DefaultHeartbeatTimeout = heartbeatTimeout

// SetSizeTestTimeout sets how long the store waits for connections from a pool of unknown size.
func (s *Store) SetSizeTestTimeout(d time.Duration) { s.heartbeats.conn.sizeTestTimeout = d }

// Internal functions for tests.
var (
	EncodeHeader = encodeHeader
	DecodeHeader = decodeHeader
	Compact      = compact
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

// StopHeartbeats makes all heartbeats fail. The pool must come from sqlstore.OpenDB.
func (s *Store) StopHeartbeats() { s.pool.Heartbeats.Close() }

// CheckMySQLSession is the part of CheckMigrations that checks an application pool's settings.
var CheckMySQLSession = checkMySQLSession

// SendHeartbeat writes one heartbeat now.
func (s *Store) SendHeartbeat(ctx context.Context) error {
	var background sync.WaitGroup
	defer background.Wait()
	return s.heartbeats.send(ctx, &background)
}

// Confirm confirms a final record as if the database had a standby.
func (s *Store) Confirm(ctx context.Context, claim store.Claim) error {
	return s.confirm(ctx, &row{Key: claim.Key, Owner: string(claim.Token), Status: new(int64), MayBeLost: true, Horizon: 3})
}

// ProbeCommit acts as if the response to an attempt's commit was lost.
func (s *Store) ProbeCommit(ctx context.Context, claim store.Claim) error {
	_, err := s.newReservation(ctx, claim).probeCommit(ctx)
	return err
}

// UsedStatements returns the source text of each statement that the store has bound to arguments.
func (s *Store) UsedStatements() (texts []string) {
	for text := range s.initialSession.Load().texts.Range {
		texts = append(texts, text.(string))
	}
	return texts
}

// DialectStatements returns the source text of a database's statements, keyed by field name.
func DialectStatements(database string) map[string]string {
	texts := map[string]string{}
	for dialect, all := range statementsByDialect {
		for field, text := range reflect.ValueOf(*all).Fields() {
			if dialect.Name == database && text.String() != "" {
				texts[field.Name] = text.String()
			}
		}
	}
	return texts
}
