// Package guardmodel checks the guard against a model. For each store and mode, it runs seeded
// random histories on two guards that share a store, and verifies three rules:
//
//  1. Reserve, then run: no handler runs while its key has a response or another attempt.
//  2. Unknown is the default: an applied change is never undone or reported as failed.
//  3. A key changes only the retry: handlers get the same transaction, body and context without it.
//
// To run more histories:
//
//	go test ./tests/guardmodel -histories 500
package guardmodel
