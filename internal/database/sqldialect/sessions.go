package sqldialect

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"

	"github.com/uptrace/bun"
)

// ErrNoStandby means that a write was not sent because earlier commits are still waiting for a
// synchronous standby.
var ErrNoStandby = errors.New("earlier commits are still waiting for a synchronous standby")

// These queries count the user's running statements whose age in seconds is within a range. They
// also return the age of the oldest one that is waiting for a standby, or NULL.
const (
	// With track_activities off, PostgreSQL shows wait events but no ages. It also hides a user's
	// sessions from a role that lacks that user's privileges, so the subquery, which runs first,
	// resets the role for this statement.
	runningOnPostgres = `SELECT count(*), max(coalesce(age, %[2]f)) FILTER (WHERE wait_event = 'SyncRep')
		FROM pg_stat_activity, date_part('epoch', clock_timestamp() - query_start) AS age
		WHERE (SELECT set_config('role', 'none', true)) IS NOT NULL
		AND datname = current_database() AND usename = session_user AND pid <> pg_backend_pid() AND CASE state
		WHEN 'active' THEN age BETWEEN %[1]f AND %[2]f
		WHEN 'disabled' THEN wait_event = 'SyncRep' OR wait_event_type = 'Lock' END`
	// The sessions can be in any database, because a handler may select its tenant with USE. MySQL
	// shows the wait for the standby on only one commit. The others queue behind it, in a state
	// that healthy commits also pass through.
	runningOnMySQL = `SELECT count(*), max(CASE WHEN state LIKE '%%semi-sync%%' OR state = 'waiting for handler commit' AND EXISTS (
			SELECT 1 FROM information_schema.processlist WHERE command = 'Query' AND state LIKE '%%semi-sync%%') THEN time END)
		FROM information_schema.processlist
		WHERE command = 'Query' AND id <> CONNECTION_ID() AND time BETWEEN %f - 1 AND %f LIMIT 1`
)

// CountRunning counts the statements in other sessions that have been running for between minAge
// and maxAge. standbyWait is the age of the oldest one that is waiting for a synchronous standby,
// or zero. It doesn't support SQLite, which has no sessions.
func (d *Dialect) CountRunning(ctx context.Context, db bun.IConn, minAge, maxAge time.Duration) (n int, standbyWait time.Duration, err error) {
	query := runningOnPostgres
	if d == MySQL {
		query = runningOnMySQL
	}
	var seconds sql.NullFloat64
	err = db.QueryRowContext(ctx, fmt.Sprintf(query, minAge.Seconds(), maxAge.Seconds())).Scan(&n, &seconds)
	if seconds.Valid {
		standbyWait = max(time.Duration(seconds.Float64*float64(time.Second)), 1)
	}
	return n, standbyWait, err
}

// CommitWithWarnings commits a PostgreSQL transaction with warnings enabled, in case the
// transaction disabled them. A warning is the only sign that an administrator canceled the wait for
// the standby.
const CommitWithWarnings = "SET LOCAL client_min_messages = warning; COMMIT"
