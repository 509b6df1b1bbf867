// Package runtime applies each mutation to an Iceberg REST catalog, or a non-Iceberg API, once, even
// when a client loses the response and retries with the same Idempotency-Key. A [Guard] reserves the
// key, runs your function, finalizes the record with the response, and replays that response on
// every retry.
//
// Most servers need only these names:
//
//   - [Guard], [Config] and [ModeTransactional] set up the guard.
//   - [WithPrincipal] identifies the caller, so that each key is bound to its user.
//   - [Error] and [Errorf] describe an error response, and [WriteError] sends one from middleware.
//   - [SetHeader] sets a response header, and [NotModified] handles an ETag.
//   - [Middleware], [Protect] and [IcebergOperations] put the guard around existing handlers.
//
// # Generated handlers
//
// Add them to Echo with the generated Register or, on a group with your authentication, with
// echov4.Mount.
// Here is a complete server with one operation. Package catalog contains the handlers that
// "gen init" generates from the spec, and the other onceberg imports are runtime/sqlguard and
// store/sqlstore:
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
// The first DELETE /v1/namespaces/sales returns 204. Instead of a 404, a retry gets the same 204
// with an Idempotency-Replayed: true header.
//
// # Existing handlers
//
// Install [Middleware] after authentication, and wrap both in [Protect]:
//
//	handler := runtime.Middleware(guard, runtime.IcebergOperations())(router)
//	handler = runtime.Protect(authenticate(handler), guard)
//
// For your own spec, set Config.SealKey, and pass api.Operations to Middleware and api.Operations... to
// Protect. Handlers that were generated for net/http take the place of Middleware and the router.
// Packages echov4 and echov5 have the same functions for Echo.
//
// # Advanced usage
//
//   - Custom stores: [NewGuard].
//   - Authorization: [Request] in Config.Authorize, and [Principal].
//   - Inspecting the request: [Key], [PathValue], [RawPathValue], [RawBody], [RequestHeader] and,
//     in tests, [WithRawBody].
//   - Customizing the response: [SetStatus] and [AddHeader].
//   - Storing a summary instead of a large response: [WroteMetadata], [Summarize] and
//     [MetadataForSummary].
//   - Changes outside the guard's database: [ModeTwoPhase], [TakenOver], and [ReconcileResult] in
//     Config.Reconcile.
//   - Logs and metrics: [WithLogger], [IsGuardRequest], and [Observer] with [Event] and
//     [StoreCall].
//   - Overriding defaults: [Mode], [InProgressStatus], [StaleKey], [OnStoreError] and
//     [DefaultMaxRequestBody].
//   - Guard errors: [TypeKeyReused], [TypeInProgress] and [TypeStateUnknown]. [IsFinal] reports
//     which responses are stored.
//
// # Support for generated code
//
// The rest of the API serves generated code and router adapters. You need it only if you are
// replacing them:
//
//   - Describing an operation: [Operation], [Rule], [Secret] and [RequestField].
//   - Handlers: [Handler], [ReadBody], [ResponseStatus], [WriteResponse] and [DeferBodyParts].
//   - Errors: [RecordError], [RecordNoRoute], [NotImplemented] and [RouteNotFound].
//   - Advertising the key lifetime in GET /v1/config: [FormatDuration].
//   - Detecting stale code: [SupportsGeneratedCodeV3].
//
// # How a keyed request is handled
//
//  1. The guard calls Config.Authorize, even for a replay.
//  2. If the key was used with a different operation, path, query, principal or body, it returns
//     422.
//  3. If a request with the same key is still running, it waits up to Config.WaitTimeout. After
//     that it returns 503 for Iceberg's API and 409 for non-Iceberg APIs, both with Retry-After.
//  4. If the key has a stored response, it replays that response.
//  5. Otherwise it reserves the key, runs the handler, stores the response, and then sends it.
//
// In ModeTransactional, the handler's changes and the response are committed in one database
// transaction. A crash rolls back both, and the retry takes over the reservation.
//
// In ModeTwoPhase, a 500 or a crash can occur after the change was applied, so the guard reads the
// catalog and runs the retry only if that is safe. When it cannot tell, it returns 500
// CommitStateUnknownException, which makes Iceberg's Java client keep its files.
//
// Whenever the guard overrides a response or rejects a request, it logs the key and the reason; see
// Config.Logger.
//
// # Reading the source
//
// Files are grouped by prefix, and the api_*.go files hold the public API. Start with
// keyed_request.go, then keyed_two_phase.go or keyed_transactional.go. Package
// runtime/internal/reservation implements the key lifecycle, and runtime/internal/recovery
// determines what a lost attempt did. The SQL is in store/bunstore/sql. docs/architecture.md
// describes the layers, and the rest of doc.go traces a request through the code.
package runtime

// The file prefixes, roughly in the order a request meets them:
//
//	api_       the whole public API
//	install_   what Protect, Middleware and Guard.Handler install; finding a request's operation
//	outer_     the outer layer, which settles an attempt once all middleware has returned
//	request_   the inner layer's entry point, and what keyed and keyless requests share
//	keyed_     requests with a key: hash, reserve, run, finalize (keyed_outcome.go), replay
//	keyless_   requests without a key
//	response_  sending, overriding and logging responses
//
// A request with a key takes this path with echov4.Protect in two-phase mode:
//
//  1. serveOuterLayer passes the request to the middleware, which calls the inner layer
//     (serveOperation).
//  2. serveKeyed calls Config.Authorize, validates the key and hashes the request.
//  3. runOrAwaitDuplicate lets one request per key proceed within the process. If a retry will need
//     the object's prior state, TakePreImage loads it.
//  4. tryTwoPhase reserves the key, and runFirstAttempt runs the handler, buffering its response.
//  5. settleAndSend passes the response back through the middleware, and the outer layer holds it.
//     The attempt stays pending because middleware can still roll back.
//  6. Once all middleware has returned, exchange.finish settles the attempt. Recovery investigates
//     any failure, and endReservation finalizes the key. If the response isn't final, it releases
//     the key instead, or expires it after an unknown outcome.
//  7. outerWriter.finish sends the client the response, or its replacement from step 6.
//
// In transactional mode, step 4 is tryTransactional, which commits the response together with the
// handler's changes, so a success goes straight to the client. If timeout middleware responds
// before the handler returns, step 6 runs later, in finishInBackground.
//
// If the client disconnects while the handler is running, every step still runs so that a retry can
// find the outcome, and executionContext applies Config.ExecutionTimeout. There are two exceptions:
//
//   - Middleware that then discards the response may have rolled back, so a success counts only if
//     a subrequest confirms it.
//   - Transactional mode rolls back for DuckDB, which would delete its files (failIfAbandoned).
//
// A retry takes the same first three steps. In step 4, the store returns the key's existing record
// instead of a new reservation:
//
//   - If its hash or principal differs, respondFromRecord returns 422.
//   - If it is finalized, replay asks verdict.OnReplay whether this caller gets the response.
//   - If it is a live reservation, runOrAwaitOtherNode waits, then returns 503 or 409.
//   - If it is an expired two-phase reservation, the guard reserves the key again and calls
//     runAfterLostAttempt. Recovery loads the object, and verdict.AfterLoss chooses success, a
//     rerun or "state unknown".
//
// After a crash, nothing renews the lease, so the reservation expires. A lost transactional attempt
// was rolled back, so the store takes over its reservation without involving recovery.
