// Package guardmodel tests the guard against a model, with seeded random histories of two guards on
// one store, for each store and mode. It checks three rules:
//
//  1. Reserve, then run: no handler runs while its key has a response or another attempt.
//  2. Unknown is the default: an applied change is never undone or reported as failed.
//  3. A key changes only the retry: handlers get the same transaction, body and context without it.
//
// To run more histories:
//
//	go test ./tests/guardmodel -histories 500
package guardmodel
