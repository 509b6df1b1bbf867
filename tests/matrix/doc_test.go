// Package matrix is the fault matrix. It tests that, outside the limits in limits_test.go, onceberg
// is never worse than its absence and loses no data that a response could save. docs/testing.md
// counts the cells that those limits leave worse. A cell has a name with seven parts:
//
//	entry point/set-up/backend/operation/client/fault/event before the retry
//
// The catalog knows nothing of onceberg, and the clients have the retry and clean-up rules of real
// engines. The verdict compares the catalog's final state with the client's report and its deleted
// files. The control of a cell is the same cell without the entry point. All cells run on a fake clock.
//
// A cell fails if a used file is deleted, a change is applied twice, a success or a refusal is false, or somebody gets
// data without the right. It also fails if onceberg stops a harmless request that succeeds in the control. A client cannot
// tell a panic or an internal error of onceberg from "state unknown", so the matrix checks the guard's log and the
// type and message of each 500, and fails the cell for these too.
//
// # Axes
//
//   - Entry point: Protect after and before the authentication, and Middleware, on net/http, Echo 4 and Echo 5;
//     generated Register and Handler; the client; the proxy.
//   - Backend: authentication before the router, on it, on a group or in the handler; timeout, recovery and gzip
//     middlewares; a rate limit and tokens that are valid once; for client and proxy, TLS with HTTP/1.1 and HTTP/2.
//   - Operation: each kind of mutation of tables, views and namespaces.
//   - Client: models of Java 1.12 and 1.11, DuckDB 1.5 and PyIceberg 0.12, from their source; a Go program.
//   - Fault, before or after the change: lost or partial response, silent connection, 5xx, slow handler, deadline, panic,
//     crash, repetition by a gateway; with a transaction also a refusal after a write, a disconnect and a failed COMMIT.
//   - Event: nothing; the token expires; a right is revoked; a stranger retries; reads fail; a rival, which is another
//     client, commits, renames, reuses the name or expires snapshots.
//   - Events that begin before the first attempt: the reads lag for 20 seconds, also while a rival commits or changes the
//     name; the first read fails; a short outage; the object never loads. To save time, the default selection runs
//     these with the status 500, but not with 502, 503 or 504.
//
// # Set-ups
//
//   - defaults: an empty runtime.Config and the memory store, so the guard runs in two-phase mode.
//   - transactional: transactional mode.
//   - authorize: Config.Authorize checks the rights, behind an authentication that calls WithPrincipal.
//   - hooks: the hooks that the catalog server sets, which are Authorize, Reconcile, Replay, Durable and Observer.
//   - hooks-transactional: these hooks in transactional mode, which is the default of the catalog server.
//   - smallest-store: a store without optional interfaces, which ignores all that its contract lets it ignore.
//
// In transactional mode, the store is a model of sqlstore that runs on the fake clock and passes storetest. A transaction
// locks the catalog from its first write to its end, and reads see its changes only after the commit. Each handler of the
// control then has a transaction of its own. The model never loses the response to a database commit; the tests of
// store/bunstore cover that fault.
//
// # Selections
//
//	go test ./tests/matrix -v -short         # the selection of make test, with counts
//	go test ./tests/matrix -v -scale 0.2     # the selection of the core job
//	go test ./tests/matrix -v                # the default selection
//	go test ./tests/matrix -v -scale 10      # ten times as many cells
//	go test ./tests/matrix -v -all -timeout 8h
//	go test ./tests/matrix -run TestMatrix -parts transaction,purge,missing,rollout
//	go test ./tests/matrix -v -steps -cells '^echo4/defaults/router-stock/append/duckdb/lost-after/nothing$'
//
// The default selection runs each combination of operation, client, fault and event once on Protect or
// on generated handlers, and a tenth of them on the other entry points. It does so once with the guard's
// defaults, and once more for the other set-ups together; see selection_test.go.
// These cells are the part "base". Smaller parts have values that fit only some cells:
//
//   - transaction: an application's middleware runs each request in one transaction; see transaction_cells_test.go.
//   - purge and missing: a drop with a purge, and the drop of a missing table; see drop_cells_test.go.
//   - mount: generated handlers are mounted in an existing Echo application.
//   - routes: keyless commits on a server that is wired like the catalog server; see routes_test.go.
//   - rollout: one node has the guard, and another node does not; see rollout_test.go.
//   - distance: the authentication takes 300 ms, and each load 1.5 s; see distance_test.go.
//   - quiet: at that distance, the client disconnects, and the middlewares then write no response.
//
// The core job runs a fifth of the default selection, which has every value of every axis in each
// setup that allows it, and -short runs a sample of that. With the race detector, a fiftieth runs.
//
// limits_test.go lists the kinds of cells that no response can save, each with its reason. The flag -v counts them.
// Each limit names a witness, a cell that only this limit excuses, and every selection checks all
// witnesses. To find one, use -v -each, which lists the limits that excuse each harmed cell.
//
// # Golden counts
//
// The default selection, whole or narrowed with -parts, must match testdata/counts.json exactly,
// and TestDocumentedCounts checks docs/testing.md against that file. After an intended change,
// regenerate the file and review its diff:
//
//	go test ./tests/matrix -run TestMatrix -update
//
// # Other specs
//
// Three more tests run the matrix on operations that the generator has planned from a changed spec:
//
//   - TestRenamedAndMovedToV2 gives all operations other IDs, and moves them below /v2. The results must stay the same.
//   - TestNewOperations adds the creation, update and drop of a new kind of object, with and without derived rules.
//   - TestNewActions adds a PUT, a PATCH and a POST that return a table, without a rule and with only a load.
//
// No limit applies to the last two. A request with a key may get "state unknown", but it is never applied twice, and
// nobody gets data without the right.
//
// # The transcript
//
// A refactoring must not change any response. To check this, write a transcript before and after the change, and compare the files:
//
//	go test ./tests/matrix -run TestMatrix -transcript /tmp/before.txt
//	go test ./tests/matrix -run TestMatrix -transcript /tmp/after.txt
//	diff /tmp/before.txt /tmp/after.txt
//
// The transcript has one line for each cell, sorted by name. After the name, a line looks like this:
//
//	| server: POST 200, POST 200 replayed | client: 0, 200 | runs=1 reads=1 | success=true harm=[] control=[]
//
// The line has the server's responses, and the responses that the client got, with their statuses, error types and
// Retry-After. The status 0 means that no response arrived. The numbers of handler runs, reads and calls of hooks follow,
// then those of the guard's subrequests, events, logged rules and store calls, and then the verdict.
// The transcript has no keys and no times. The guard and the client pause for random times, so the
// matrix extends each pause to a fixed time. To see all requests of one cell and of its control, pass -v -steps -cells.
//
// Timers that are due at the same instant fire in random order, so the harness keeps them apart;
// see yieldToTimers. The proxy's jitter still decides whether one last retry for DuckDB fits into
// its 15 seconds, and the guard's whether a retry polls once before a background release. A few
// lines can therefore differ by that request or poll, but their harms must not.
package matrix
