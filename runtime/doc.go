// Package runtime applies each mutation of an Iceberg REST catalog once, even if a client has lost the response
// and sends the request again with the same Idempotency-Key. A [Guard] reserves the key, runs your function,
// stores the response, and replays it for each retry.
//
// This is a whole server with one operation. Package catalog has the handlers that "gen init" generates from the spec.
// The other packages of onceberg are runtime/sqlguard and store/sqlstore:
//
//	func serveCatalog(ctx context.Context, db *bun.DB, listener net.Listener) error {
//		guard, closeGuard, err := sqlguard.New(ctx, db, runtime.Config{Mode: runtime.ModeTransactional})
//		if err != nil {
//			return err
//		}
//		defer closeGuard()
//
//		dropNamespace := func(ctx context.Context, in catalog.DropNamespaceInput) error {
//			tx := sqlstore.DB(ctx, db) // this transaction also stores the response
//			result, err := tx.ExecContext(ctx, "DELETE FROM namespaces WHERE name = ?", in.Namespace)
//			if err != nil {
//				return err
//			}
//			count, err := result.RowsAffected()
//			if err == nil && count == 0 {
//				return runtime.Errorf(http.StatusNotFound, "", "Namespace does not exist: %s", in.Namespace)
//			}
//			return err
//		}
//
//		e := echo.New()
//		catalog.Register(e, catalog.API{DropNamespace: dropNamespace}, guard)
//		return http.Serve(listener, e)
//	}
//
// The first DELETE /v1/namespaces/sales gets 204. Its retry gets the same 204 with the header
// Idempotency-Replayed: true, and not a 404.
//
// # Names for every server
//
// The server of "gen init" uses only these names:
//
//   - [Guard], [Config] and [ModeTransactional] set the guard up.
//   - [Error] and [Errorf] choose the response to a failure, and [WriteError] sends one from a middleware.
//   - [WithPrincipal] tells the guard who has sent a request, so that a key belongs to that user.
//   - [SetHeader] sets a header of the response, and [NotModified] handles an ETag.
//
// # Names for servers with special needs
//
//   - Handlers that are not generated: [Protect], [Middleware] and [IcebergOperations]. For Echo, use
//     package echov4 or echov5.
//   - Generated handlers on another router than Echo: [Protect] around them and your authentication.
//   - A store of your own: [NewGuard].
//   - A check of rights: [Request] in Config.Authorize, and [Principal].
//   - More of the request: [Key], [PathValue], [RawPathValue], [RawBody] and [RequestHeader]. Tests use [WithRawBody].
//   - More of the response: [SetStatus] and [AddHeader].
//   - A short summary in place of a large stored response: [Summarize] and [MetadataForSummary].
//   - Changes outside of the guard's database: [ModeTwoPhase], [TakenOver], and [ReconcileResult] in Config.Reconcile.
//   - Logs and metrics: [WithLogger], [IsGuardRequest], and [Observer] with [Event] and [StoreCall].
//   - Other defaults: [Mode], [InProgressStatus], [StaleKey], [OnStoreError] and [DefaultMaxRequestBody].
//   - The guard's own errors: [TypeKeyReused], [TypeInProgress] and [TypeStateUnknown]. [IsFinal] says which
//     responses are stored.
//
// # Names for generated code
//
// Generated code and the adapters for routers use these names. You need them only to replace such code:
//
//   - The description of an operation: [Operation], [Rule], [Secret] and [RequestField].
//   - Its handler: [Handler], [ReadBody], [ResponseStatus], [WriteResponse], [DeferBodyParts] and the deprecated [DeferBody].
//   - Its errors: [RecordError], [NotImplemented] and [RouteNotFound].
//   - The lifetime of keys in GET /v1/config: [FormatDuration].
//
// # A request with a key
//
//  1. The guard calls Config.Authorize, also before a replay.
//  2. If the key was used with another operation, path, query, principal or body, the response is 422.
//  3. If a request with the key is still running, the guard waits for at most Config.WaitTimeout. The response is
//     then 503 for commits and Java clients, and otherwise 409. Both have the header Retry-After.
//  4. If the key has a stored response, the guard replays it.
//  5. Otherwise it reserves the key, runs the handler, stores the response, and then sends it.
//
// In ModeTransactional, one database transaction has the handler's changes and the response. A crash leaves
// neither, and the retry takes the reservation over. In ModeTwoPhase, a 500 or a crash may come after the change.
// The guard then reads the catalog, and the retry runs only if that is safe. Without proof, the client gets
// 500 CommitStateUnknownException, after which Iceberg's Java client keeps its files.
//
// If the guard replaces or refuses a response, it logs the key and the reason; see Config.Logger.
//
// # The source
//
// Begin with keyed_request.go, and continue with two_phase.go or transactional.go. Package
// runtime/internal/reservation has the life of a key, and runtime/internal/recovery finds out what a lost attempt
// has done. The folder store/bunstore/sql shows the SQL, and docs/architecture.md follows a request through the code.
package runtime
