// Package sqltx runs the transactions of the store and of the catalog server. A transaction begins
// at its first use, runs again after a conflict, and undoes its effects outside of the database
// only if it was certainly rolled back.
//
// [Run] gives a handler one [Tx], which has one connection and is committed after the handler has returned.
// bun, [Join] and package pgxtx are three ways to that Tx. Each of their statements takes the same steps:
//
//  1. [Enter] finds the Tx in the context. After the commit, the statement belongs to the pool (late.go).
//  2. Tx.admit refuses the statement if the transaction has ended or is aborted (statement.go).
//     The refusal wraps its cause (first_error.go), unless the caller would mistake that for a new failure (conceal.go).
//  3. The statement runs, and Tx.finish notes its result (statement.go).
//
// The contract is that of any database transaction: one goroutine at a time, no statement while
// rows are open, and no ignored errors. A few mechanisms protect code that was written for a pool:
//
//	bun_turn.go        concurrent statements take turns
//	savepoint.go       a transaction that the handler begins is a [Savepoint]
//	undo_log.go        a rollback doesn't silently undo another goroutine's write
//	pending_writes.go  the commit doesn't overtake a write that has been issued
//	open_rows.go       a statement doesn't silently truncate open rows
//	bun_call.go        statements that hooks run on the pool are left alone
//	early_release.go   the hooks of COMMIT and ROLLBACK can get a connection
//
// That list is closed: the package is not a pool emulator. Where code relies on a pool in another
// way, [Warnings] logs the cause and the fix. Check any change with the property test in
// tests/transactions, which also lists the known limits.
package sqltx
