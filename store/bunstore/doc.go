// Package bunstore keeps idempotency records in a PostgreSQL, MySQL, MariaDB or SQLite database that
// the caller has opened. It links no database driver. Package sqlstore adds the drivers, and opens a
// database from a DSN.
//
// [New] returns the store, and [Migrate] creates its table.
//
// # Transactions
//
// With [Store.Transact], the backend's writes and the record share a transaction. The backend gets it
// from the context, with [DB], [Tx] or package pgxtx:
//
//	record, err := s.Transact(ctx, claim, func(ctx context.Context) (store.Outcome, store.Decision, error) {
//		_, err := bunstore.DB(ctx, db).NewInsert().Model(&table).Exec(ctx)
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
package bunstore
