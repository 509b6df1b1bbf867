// Package runtime applies each mutation of an Iceberg REST catalog once, even if the client
// sends it several times because it lost the response. Generated handlers use it; a server
// creates a Guard, and passes it to Protect or to the generated code.
//
// # A request with a key
//
// A client that has lost a response can send the same request again with the same Idempotency-Key.
// Not every engine does; see docs/server/clients.md. For each request the guard does the following:
//
//  1. It calls Config.Authorize, also before a replay: a principal that has lost its rights
//     gets a 403, not the stored response. Guard.Refuse describes the exception for commits.
//  2. It hashes the operation, the path, the query, the principal and the body. If the key was
//     used before with another request, the response is 422 IdempotencyKeyReusedException.
//  3. It waits if another request with the key is running, for at most Config.WaitTimeout.
//     Then the response is 503 for commits and Java clients, otherwise 409, with Retry-After.
//  4. If the key has an outcome, it replays it: status, body, Content-Type, ETag and Location,
//     with the header Idempotency-Replayed: true.
//  5. Otherwise it reserves the key, runs the handler, records the outcome, and then sends the
//     response. The handler continues if the client disconnects.
//
// # Outcomes
//
// Success responses and most 4xx responses are final: they are recorded and replayed. IsFinal
// lists the exceptions. After a response that is not final, such as 401 or 429, and after an
// error that rules out a change (503 with Retry-After, or Error.NotApplied), the next request
// runs the handler again.
//
// Every other failure is an unknown outcome: a 500, a panic, a timeout or a crash. The
// mutation may have been applied. In two-phase mode the guard reads the catalog to find out,
// and the retry runs only if that is safe. If it then fails, the failure may be an effect of the
// first attempt, such as "table already exists", and Iceberg's clients would delete files after it.
// Without proof, the response is therefore 500 CommitStateUnknownException. Config.Reconcile and
// Config.RefuseRerun can decide more cases.
//
// # Modes
//
// In ModeTransactional the handler's changes and the record are a single database transaction. A
// crash leaves neither, so there are no unknown outcomes, except when the database does not
// confirm the commit. The handler runs again only after a rollback, for example after a deadlock.
// Mutations without a key get the same transaction.
//
// ModeTwoPhase works with any backend. The guard reserves the key, runs the handler, and then
// stores the outcome. After a crash the key stays reserved until its lease ends.
//
// # Logs
//
// Whenever the guard replaces or refuses a response, it logs a line with the fields "key" and "rule",
// and reports one event to Config.Observer. docs/troubleshooting.md has the next step for each rule.
// The field "cause" has the error or the status that the guard has replaced. A rule writes no line if it
// only runs the handler, or sends the handler's response or a replay. A line without "rule" reports an
// error of a handler or a middleware. If Config.Authorize refuses a request with 403, its error appears
// only at level debug, because the text may quote a token.
//
// # Terms
//
// docs/architecture.md follows a request through the code. The comments in the source use these terms:
//
//   - The outer layer runs before the application's middlewares, and the inner layer around the handler.
//     "Before the guard" and "behind the guard" refer to the inner layer.
//   - An attempt is one run of the handler. It is lost if its reservation has expired without an outcome.
//   - A subrequest is a GET that the guard sends to its own server. The manual and the log call it a read.
package runtime
