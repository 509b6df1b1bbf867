package sqldialect

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"

	"github.com/uptrace/bun"
)

// ErrNoStandby means that a write was not sent, because earlier commits still wait for a synchronous standby.
var ErrNoStandby = errors.New("commits wait for a synchronous standby of the database")

// These queries count the running statements of the user whose age in seconds is between two values. They also
// return the highest age of those that wait for a standby, or NULL.
const (
	// Without track_activities, PostgreSQL shows only the waits, and no age. It shows nothing about the sessions of a user
	// to a role that lacks the rights of this user. So the subquery, which runs first, ends the role for this statement.
	runningOnPostgres = `SELECT count(*), max(coalesce(age, %[2]f)) FILTER (WHERE wait_event = 'SyncRep')
		FROM pg_stat_activity, date_part('epoch', clock_timestamp() - query_start) AS age
		WHERE (SELECT set_config('role', 'none', true)) IS NOT NULL
		AND datname = current_database() AND usename = session_user AND pid <> pg_backend_pid() AND CASE state
		WHEN 'active' THEN age BETWEEN %[1]f AND %[2]f
		WHEN 'disabled' THEN wait_event = 'SyncRep' OR wait_event_type = 'Lock' END`
	// The sessions may be in any database, because a handler can select its tenant with USE.
	// In MySQL, only one commit shows that it waits for the standby. The others wait behind it, in a state that a healthy commit has too.
	runningOnMySQL = `SELECT count(*), max(CASE WHEN state LIKE '%%semi-sync%%' OR state = 'waiting for handler commit' AND EXISTS (
			SELECT 1 FROM information_schema.processlist WHERE command = 'Query' AND state LIKE '%%semi-sync%%') THEN time END)
		FROM information_schema.processlist
		WHERE command = 'Query' AND id <> CONNECTION_ID() AND time BETWEEN %f - 1 AND %f LIMIT 1`
)

// CountRunning returns the number of statements that have been running for minAge to maxAge in other sessions.
// standbyWait is the age of the oldest one that waits for a synchronous standby, or else zero. SQLite has no sessions.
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

// CommitWithWarnings commits a transaction of PostgreSQL. If an administrator cancels the wait for the standby, only
// a warning shows that, and the transaction may have turned warnings off.
const CommitWithWarnings = "SET LOCAL client_min_messages = warning; COMMIT"
