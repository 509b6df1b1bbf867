// Package sqltx runs the transactions of the store and of the catalog server. A transaction begins
// at its first use, runs again after a conflict, and undoes its effects outside of the database
// only if it was certainly rolled back.
//
// [Run] gives a handler one [Tx], which has one connection and is committed after the handler has returned.
// bun, [Join] and package pgxtx are three ways to that Tx. Each of their statements takes the same steps:
//
//  1. [Enter] finds the Tx in the context. After the commit, the statement belongs to the pool (late.go).
//  2. Tx.admit refuses the statement if the transaction has ended or is aborted (statement.go).
//     That refusal wraps the error that has caused it, unless a loop could mistake it for its own (first_error.go).
//  3. The statement runs, and Tx.finish notes its result (statement.go).
//
// The statements take turns, so that each error is noted before the next statement is admitted.
// A transaction that the handler begins is a [Savepoint]. The package imitates a pool no further.
// Where code relies on a pool in another way, [Warnings] logs the cause and the cure.
package sqltx
