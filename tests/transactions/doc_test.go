// Package transactions_test is a property test of handlers in transactional mode.
//
// It generates small handlers and runs each on a plain pool, in a plain driver transaction, and
// behind the guard. It then checks the invariants in invariants_test.go against the rows in the
// database, apart from the known limits in limits_test.go. A failing handler is shrunk and printed.
//
//	go test ./tests/transactions -handlers 1000 -seed 7
//
// The seed fixes the handlers but not the schedule, so concurrent handlers run several times.
package transactions_test
