package sqltx

import (
	"context"
	"log/slog"
	"sync"
)

// Warnings logs the ways in which handlers misuse their transaction as a pool. Each message is
// logged once.
type Warnings struct {
	Logger *slog.Logger
	logged sync.Map // set of warnings already logged
}

// warning is a log message that describes a problem and its fix.
type warning struct {
	level   slog.Level
	message string
}

var (
	lateStatement = warning{
		slog.LevelError,
		"a statement was refused, because its context belongs to a mutation whose transaction has ended; " +
			"the mutation was not committed, or the statement has used a transaction that it got before the commit; " +
			"let the function wait for its goroutines, or give them a context that does not come from the request",
	}
	concurrentRollback = warning{
		slog.LevelWarn,
		"a mutation rolled back a savepoint, and its statements have run concurrently; " +
			"the rollback also undoes what other goroutines have written since the savepoint; " +
			"use the transaction from one goroutine at a time, or wait for the others before RunInTx or BeginTx",
	}
	statementDuringRows = warning{
		slog.LevelWarn,
		"a mutation started a statement while rows were open, and pgdriver then drops the remaining rows without an error; " +
			"close the rows before the next statement, or open the pool with sqlstore.OpenDB",
	}
	otherPool = warning{
		slog.LevelWarn,
		"the pool of Join is not the pool of the store, but a mutation runs its statements in the store's database; " +
			"create the guard on the pool that you pass to Join, and use a pool for another database without Join",
	}
	limitOnJoin = warning{
		slog.LevelWarn,
		"SetMaxOpenConns on the result of Join does not limit mutations, because they would wait for each other; " +
			"set the limit on the pool that you pass to Join",
	}
	postgresSessionLock = warning{
		slog.LevelError,
		"a mutation uses a lock of the connection, such as pg_advisory_lock; the unlock comes before the commit, " +
			"so another request can read old rows and overwrite the change; " +
			"use pg_advisory_xact_lock or SELECT ... FOR UPDATE, which last until the commit",
	}
	mysqlSessionLock = warning{
		slog.LevelError,
		"a mutation uses GET_LOCK, which is a lock of the connection; the unlock comes before the commit, " +
			"so another request can read old rows and overwrite the change; " +
			"use SELECT ... FOR UPDATE, which lasts until the commit",
	}
)

// log logs entry unless it was already logged. It does nothing on a nil receiver.
func (w *Warnings) log(ctx context.Context, entry warning) {
	if w == nil {
		return
	}
	if _, isLogged := w.logged.LoadOrStore(entry, true); !isLogged {
		w.Logger.Log(ctx, entry.level, entry.message+" (logged once)")
	}
}

func (t *Tx) warn(entry warning) { t.work.Warnings.log(t.ctx, entry) }

// WarnOfOtherPool warns that a statement on a joined pool is running in a transaction that belongs
// to a different pool.
func (t *Tx) WarnOfOtherPool() { t.warn(otherPool) }
