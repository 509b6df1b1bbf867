// Package matrix is the fault matrix. It checks that, apart from the limits in limits_test.go,
// using onceberg is never worse than not using it, and never loses data that a different response
// could have saved. docs/testing.md counts the cells that those limits leave harmed. Start
// reading at TestMatrix, then deployment.run in verdict_test.go.
//
// Each test case is a cell, whose name has these components:
//
//	entry point/setup/backend/operation/client/fault/event before the retry[/node]
//
// The catalog is unaware of onceberg, and the clients model the retry and cleanup behavior of real
// engines. The verdict compares the catalog's final state with what the client reported and which
// files it deleted. A cell's control is the same cell without the entry point. All cells run on a
// fake clock.
//
// A cell fails if a file in use is deleted, a change is applied twice, a success or rejection is
// reported falsely, or data reaches an unauthorized caller. It also fails if onceberg blocks a
// harmless request that succeeds in the control. To a client, a panic or internal error in onceberg
// looks like "state unknown", so the matrix also inspects the guard's log and the type and message
// of every 500, and fails the cell if it finds either.
//
// # Axes
//
//   - Entry point: Protect (after or before authentication) and Middleware, on net/http, Echo 4 and
//     Echo 5; the generated Register and Handler; the client; the proxy.
//   - Backend: authentication ahead of the router, on the router, on a group or in the handler;
//     timeout, recovery and gzip middleware; a rate limit and one-time tokens; for the client and
//     proxy, TLS with HTTP/1.1 and HTTP/2.
//   - Operation: every kind of table, view and namespace mutation.
//   - Client: models of Java 1.12 and 1.11, DuckDB 1.5 and PyIceberg 0.12, based on their source,
//     and a Go program.
//   - Fault, injected before or after the change is applied: a lost or truncated response, a silent
//     connection, a 5xx, a slow handler, a deadline, a panic, a crash, or a gateway retry. With a
//     transaction, also a rejection after a write, a disconnect or a failed COMMIT.
//   - Event: nothing; the token expires; a permission is revoked; an unauthorized caller
//     ("stranger" in cell names) retries; reads fail; a concurrent writer ("rival") commits,
//     renames, reuses the name or expires snapshots.
//   - Events that start before the first attempt: reads lag for 20 seconds, optionally while a
//     concurrent writer commits or changes the name; the first read fails; a short outage; the
//     object never loads. To save time, the default selection combines these with status 500 but
//     not with 502, 503 or 504.
//   - Node that gets the retries: the same one, which the name omits; "other-node"; or "restarted",
//     a new process. Nodes share only the records and the catalog.
//
// # Setups
//
//   - defaults: a zero runtime.Config and a shared store, so the guard runs in two-phase mode.
//   - transactional: transactional mode.
//   - authorize: Config.Authorize checks permissions, after authentication calls WithPrincipal.
//   - hooks: the catalog server's hooks, namely Authorize, Reconcile, Replay, Durable and Observer.
//   - hooks-transactional: the same hooks in transactional mode, the catalog server's default.
//   - smallest-store: a store with no optional interfaces that ignores everything its contract
//     allows it to.
//
// In transactional mode, the store is a model of sqlstore that runs on the fake clock and passes
// storetest. A transaction locks the catalog from its first write until it ends, and its changes
// become visible only on commit. In the control, each handler opens its own transaction. The model
// never loses the response to a database commit; the store/bunstore tests cover that fault.
//
// # Selections
//
// Without -scale, the first command runs the selection of make test, and -v adds counts. Scale 0.2
// is the core job's selection, 1 is the default selection, and 10 has ten times as many cells.
// No CI job runs a larger scale, and some cells outside the default selection fail, for the reasons in
// docs/testing.md. The selected cells take turns with the three nodes, unless -node names one.
//
//	go test ./tests/matrix -v
//	go test ./tests/matrix -v -scale 0.2
//	go test ./tests/matrix -v -scale 1
//	go test ./tests/matrix -v -scale 1 -node restarted
//	go test ./tests/matrix -v -scale 10
//	go test ./tests/matrix -v -all -timeout 8h
//	go test ./tests/matrix -run TestMatrix -parts transaction,purge,missing,rollout
//	go test ./tests/matrix -v -steps -cells '^echo4/defaults/router-stock/append/duckdb/lost-after/nothing$'
//
// With ONCEBERG_TEST_FULL=1 or any of this package's flags, the test starts from the default
// selection instead of a sample, unless -short is set.
//
// The default selection runs every combination of operation, client, fault and event once on
// Protect or generated handlers, and a tenth of them on the other entry points. It does this once
// with the guard's defaults, and once more spread across the other setups; see selection_test.go.
// These cells make up the "base" part. Smaller parts cover values that apply to only some cells:
//
//   - transaction: application middleware runs each request in a transaction; see
//     transaction_cells_test.go.
//   - purge and missing: dropping a table with a purge, and dropping a missing table; see
//     drop_cells_test.go.
//   - mount: generated handlers are mounted in an existing Echo application.
//   - routes: keyless commits on a server wired like the catalog server; see routes_test.go.
//   - rollout: one node has the guard and another doesn't; see rollout_test.go.
//   - distance: authentication takes 300 ms and each load 1.5 s; see latency_test.go.
//   - quiet: with the same latency, the client disconnects and the middleware writes no response.
//   - old-java: models of Java 1.6 and 1.9.2 commit through the proxy, to generated handlers and
//     to a server wired like the catalog server; see old_java_test.go.
//   - registered: commits with an action or a requirement that onceberg doesn't know; see
//     registered_test.go.
//   - new-clients: models of DuckDB 2.0 with and without a client secret, of PyIceberg with keys
//     and retries, and of an unknown client that deletes its files after any 4xx; see
//     new_clients_test.go.
//
// The core job runs a fifth of the default selection, which still covers every value of every axis
// in each setup that allows it, and -short runs a sample of that. Under the race detector, a
// fiftieth runs.
//
// limits_test.go lists the kinds of cells that no response can save, each with its reason, and -v
// counts them. Each limit names a witness, a cell that only this limit excuses, and every selection
// checks all witnesses. To find one, use -v -each, which lists the limits that excuse each harmed
// cell.
//
// # Golden counts
//
// The default selection, whole or narrowed with -parts, must match testdata/counts.json exactly,
// and TestDocumentedCounts checks docs/testing.md against that file. After an intended change,
// regenerate the file and review its diff:
//
//	go test ./tests/matrix -run TestMatrix -update
//
// With the default selection, TestReadmeSetupIsUnharmed also runs every cell of the README's setup
// for Java 1.11 and 1.12, on all three nodes, and accepts no limit. The figures in docs/testing.md for that setup's other
// clients include appends and overwrites by Java 1.6 and 1.9.2.
//
// # Other specs
//
// Three more tests run the matrix on operations that the generator plans from a modified spec:
//
//   - TestRenamedAndMovedToV2 renames every operation and moves it under /v2. The results must not
//     change.
//   - TestNewOperations adds create, update and drop operations for a new kind of object, with and
//     without derived rules.
//   - TestNewActions adds a PUT, a PATCH and a POST that return a table, either without a rule or
//     with a rule that names only a load.
//
// No limit applies to the last two. A keyed request may end in "state unknown", but it is never
// applied twice, and no data reaches an unauthorized caller.
//
// # The transcript
//
// A refactoring must not change any response. To check that, compare transcripts from before and
// after the change:
//
//	go test ./tests/matrix -run TestMatrix -transcript /tmp/before.txt
//	go test ./tests/matrix -run TestMatrix -transcript /tmp/after.txt
//	diff /tmp/before.txt /tmp/after.txt
//
// The transcript has one line per cell, sorted by name. After the name, a line looks like this:
//
//	| server: POST 200, POST 200 replayed | client: 0, 200 | runs=1 reads=1 | success=true harm=[] control=[]
//
// It lists the responses that the server sent and those that the client received, with their
// status, error type and Retry-After; status 0 means that no response arrived. Next come the counts
// of handler runs, reads and hook calls, then of the guard's subrequests, events, logged rules and
// store calls, and finally the verdict. The transcript contains no keys or timestamps, and the
// matrix rounds the guard's and the client's jittered pauses up to fixed durations. To see every
// request of one cell and its control, pass -v -steps -cells.
//
// Timers that are due at the same instant fire in random order, so the harness keeps them apart;
// see yieldToTimers. The proxy's jitter still decides whether one last retry for DuckDB fits into
// its 15 seconds, and the guard's whether a retry polls once before a background release. A few
// lines can therefore differ by that request or poll, but their harms must not.
package matrix
