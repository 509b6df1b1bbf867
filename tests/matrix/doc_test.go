// Package matrix is the fault matrix. It tests that onceberg is never worse than its absence, and that
// it loses no data that a response could save. A cell has a name with seven parts:
//
//	entry point/set-up/backend/operation/client/fault/event before the retry
//
// The catalog knows nothing of onceberg, and the clients have the retry and clean-up rules of real
// engines. The verdict compares the catalog's final state with the client's report and its deleted
// files. The control of a cell is the same cell without the entry point. All cells run on a fake clock.
//
//	go test ./tests/matrix -v -short         # the selection of make test, with counts
//	go test ./tests/matrix -v                # the default selection
//	go test ./tests/matrix -v -scale 10      # ten times as many cells
//	go test ./tests/matrix -v -all -timeout 8h
//	go test ./tests/matrix -run TestMatrix -parts transaction,purge,missing,rollout
//	go test ./tests/matrix -transcript /tmp/transcript.txt
//	go test ./tests/matrix -v -steps -cells '^echo4/defaults/router-stock/append/duckdb/lost-after/nothing$'
//
// The default selection runs each combination of operation, client, fault and event once on Protect or
// on generated handlers, and a tenth of them on the other entry points. It does so once with the guard's
// defaults, and once more for the other set-ups together; see selection_test.go.
// These cells are the part "base". Four smaller parts have values that fit only some cells:
//
//   - transaction: a team's middleware runs each request in one transaction; see transaction_cells_test.go.
//   - purge and missing: a drop with a purge, and the drop of a missing table; see drop_cells_test.go.
//   - rollout: one node has the guard, and another node does not; see rollout_test.go.
//
// limits_test.go lists the kinds of cells that no response can save, each with its reason.
package matrix
