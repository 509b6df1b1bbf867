// Package sqlstore keeps idempotency records in PostgreSQL, MySQL, MariaDB or SQLite. It implements
// store.Store and store.Exclusive.
//
// [Open] returns a store with its own connection pool. A backend that keeps its catalog in the same
// database opens it with [OpenDB], which sets the options that the store needs, and passes it to
// [New]. [Migrate] creates the table.
//
// # Transactions
//
// With [Store.Transact], the backend's writes and the record share a transaction. The backend gets it
// from the context, with [DB], [Tx] or package pgxtx:
//
//	record, err := s.Transact(ctx, claim, func(ctx context.Context) (store.Outcome, store.Decision, error) {
//		_, err := sqlstore.DB(ctx, db).NewInsert().Model(&table).Exec(ctx)
//		...
//	})
//
// The transaction can be rolled back after the mutation has succeeded, for example because of a
// deadlock. [OnRollback] registers functions that then undo changes outside of
// the database.
//
// # Time
//
// Leases and expiry depend only on the time of the database, so the clocks of the nodes do not
// matter. The retention of a record starts at the time in its key if that is later than the time of
// the database, by at most a day. So a record that was written while the database's clock was
// behind does not expire when the clock is corrected.
//
// # Databases
//
// On PostgreSQL, sessions prepare the most frequent statements. Behind a pooler that changes sessions
// between transactions, the store continues without prepared statements.
//
// MySQL and MariaDB need a max_allowed_packet of twice the largest stored response, because it is sent
// as a hexadecimal literal. [OpenDB] logs a warning if it is below 34 MiB, the size for responses of
// 16 MiB.
//
// SQLite is opened in WAL mode with a single connection for writes, so that transactions wait for
// it in order instead of failing. Reads use other connections. An in-memory database has a single
// connection, so a mutation must use [DB] for its reads, too.
package sqlstore
