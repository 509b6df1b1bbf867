package bunstore

import (
	"context"
	"database/sql"

	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/internal/database/sqltx"
)

// DB returns the transaction of the mutation that runs with ctx. In transactional mode every mutation
// has one, with or without a key. For reads and in two-phase mode, DB returns fallback. Both must be
// the same database, but not necessarily the same pool.
//
// The transaction begins with the first call of DB or [Tx]. If that fails, all
// statements of the returned value fail with the error of the begin.
func DB(ctx context.Context, fallback bun.IDB) bun.IDB {
	t := sqltx.From(ctx)
	if t == nil {
		return fallback
	}
	return t.DB()
}

// Tx returns the same transaction as [DB], for code that uses database/sql or
// sqlc. Without a transaction it returns nil and no error. The caller must neither
// commit the transaction nor roll it back.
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
	return t.SQL()
}

// OnRollback registers a function that undoes an effect of the mutation outside of
// the database, such as a new file. It can be called before the transaction has
// begun. The functions run in reverse order when the transaction is rolled back:
//
//   - another attempt has taken over the key;
//   - the outcome is a rejection or not final;
//   - the mutation failed or panicked;
//   - the store runs the mutation again, for example after a deadlock.
//
// They do not run if the outcome of the commit is unknown.
//
// Without a transaction in ctx, OnRollback only returns false.
func OnRollback(ctx context.Context, undo func()) bool {
	t := sqltx.From(ctx)
	if t == nil {
		return false
	}
	t.OnRollback(undo)
	return true
}
