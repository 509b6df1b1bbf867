// Package sqltx runs the store's and the catalog server's transactions. A transaction begins on
// first use, is rerun after a conflict, and undoes its side effects outside the database only if it
// is known to have rolled back.
//
// Start with [Run], which gives a handler a [Tx] on a single connection and commits it after the
// handler returns. Handlers reach that Tx through bun, [Join] or package pgxtx, and in each case a
// statement goes through the same steps:
//
//  1. [Enter] finds the Tx in the context. After the commit, the statement runs on the pool instead
//     (late.go).
//  2. Tx.admit rejects the statement if the transaction has ended or is aborted (statement.go). The
//     error wraps its cause (first_error.go), unless the caller would mistake that for a new
//     failure (conceal.go).
//  3. The statement runs, and Tx.finish records its result (statement.go).
//
// The contract is that of any database transaction: one goroutine at a time, no statement while
// rows are open, and no ignored errors. A few mechanisms protect code that was written for a pool:
//
//	bun_turn.go        concurrent statements take turns
//	savepoint.go       a transaction that the handler begins is a [Savepoint]
//	on_commit.go       callbacks that wait for the commit
//	undo_log.go        a rollback doesn't silently undo another goroutine's write
//	pending_writes.go  the commit doesn't overtake a write that has been issued
//	open_rows.go       a statement doesn't silently truncate open rows
//	bun_call.go        statements that hooks run on the pool are left alone
//	early_release.go   COMMIT and ROLLBACK hooks can get a connection
//
// That list is closed: the package is not a pool emulator. Where code relies on a pool in another
// way that could corrupt data, the transaction fails with the cause and the fix (misuse.go).
// [Warnings] logs the rest. Check any change with the property test in tests/transactions, which
// also lists the known limits.
package sqltx
