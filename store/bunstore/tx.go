package bunstore

import (
	"context"
	"database/sql"

	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/internal/database/sqltx"
	"github.com/onceberg/onceberg/internal/rollback"
)

// DB returns the transaction of the mutation that runs with ctx. In transactional mode every mutation
// has one, with or without a key. For reads and in two-phase mode, DB returns fallback. Both must be
// the same database, but not necessarily the same pool.
//
// The changes become visible only after the mutation has returned. So lock rows with FOR UPDATE, and not with a mutex.
// After the commit, DB returns fallback. After a rollback, it returns a database whose statements fail.
//
// The result is one transaction on one connection: use it from one goroutine at a time, close rows
// before the next statement, and return errors. docs/library/transactions.md lists what else works.
//
// The transaction begins with the first call of DB or [Tx]. If that fails, all
// statements of the returned value fail with the error of the begin.
//
// In a transaction, BeginTx and RunInTx of the result set a savepoint. bun then ignores their options. It also gives
// the function of RunInTx another context, which has the values from the first use of the transaction, and no deadline.
// A rollback undoes all statements since the savepoint, also those that ran outside of the nested transaction.
// If your code needs its isolation level or its own context, create its bun.DB on the result of [Join].
func DB(ctx context.Context, fallback bun.IDB) bun.IDB {
	t := sqltx.From(ctx)
	if t == nil {
		return fallback
	}
	if fallback != nil && !sqltx.Exists(ctx) { // the mutation is committed
		return fallback
	}
	return t.DB()
}

// Tx returns the same transaction as [DB], for code that uses database/sql or
// sqlc. Without a transaction it returns nil and no error. The caller must neither
// commit the transaction nor roll it back. For code that does so, use [Join].
//
// The isolation level is the default of the connection. On PostgreSQL that is default_transaction_isolation,
// usually READ COMMITTED. sqlstore.OpenDB sets READ COMMITTED on MySQL and MariaDB, unless the DSN has another
// level. SQLite is serializable.
//
// After a deadlock the store runs the mutation again. It recognizes the deadlock by
// the error that the mutation returns; unlike with DB, it does not see the errors of
// single statements. So the mutation must return them.
func Tx(ctx context.Context) (*sql.Tx, error) {
	t := sqltx.From(ctx)
	if t == nil {
		return nil, nil
	}
	t.AnnounceStatement()
	return t.SQL()
}

// Join returns a way to the transaction of [DB] for code that holds a *sql.DB, such as GORM. Call it once, with the pool
// on which you create the store, and set the limits of connections on that pool. Closing the result does not close pool.
//
// A statement with the context of a mutation runs in the transaction of that mutation. After the commit it runs on pool,
// and after a rollback it fails. All other statements run on pool. If a transaction has begun without the context of a
// mutation, it refuses statements with that context.
//
// In a mutation, the result is no pool: it has one connection, and its changes become visible only after the mutation
// has returned. docs/library/transactions.md lists the differences.
//
// In a mutation, BeginTx sets a savepoint. Rollback undoes all statements since then. If some of these have run outside
// of that transaction, the store refuses to commit the mutation, with store.ErrRefused. That check misses nested
// transactions, and statements on a result of [Tx] that you got before BeginTx, so don't let transactions overlap.
// The isolation level applies to the whole mutation. If the mutation has
// already run a statement and then asks for REPEATABLE READ or more, BeginTx fails, and the store runs the mutation again
// at that level.
func Join(pool *sql.DB) *sql.DB { return sqltx.Join(pool) }

// OnRollback registers a function that undoes an effect of the mutation outside of
// the database, such as a new file. It can be called before the transaction has
// begun. The functions run in reverse order when the transaction is rolled back:
//
//   - another attempt has taken over the key;
//   - the outcome is a rejection or not final;
//   - the mutation failed or panicked;
//   - the store runs the mutation again, for example after a deadlock.
//
// They do not run if the outcome of the commit is unknown. On MySQL and MariaDB, that is so after each
// error of COMMIT, because a database proxy or a cluster can report an error for a commit that is applied.
//
// The store does not notice a statement beside the transaction, so do not delete a file that such a
// statement may have stored in a row.
//
// Without a transaction in ctx, OnRollback only returns false.
func OnRollback(ctx context.Context, undo func()) bool {
	rollback.OnRollback(ctx, undo)
	return sqltx.Exists(ctx)
}
