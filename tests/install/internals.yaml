# The places where onceberg relies on something that its owner hasn't promised to keep. The platforms
# CI job upgrades every dependency and runs the tests listed here by package directory (see
# testUpgradedInternals), so add an entry for each new case.

- relies-on: Echo v4's private premiddleware field, reordered with unsafe
  why: The outer layer must run before existing e.Pre middleware.
  if-it-changes: >-
    We log a warning. That middleware runs twice, and its rejection of a retry can make a client
    delete live files.
  tests:
    runtime/echov4: [TestUnknownMiddlewareFieldDoesNotPanic]

- relies-on: Echo v5's PreMiddlewares returning the live slice, which we reorder
  why: As in v4, the outer layer must run first.
  if-it-changes: Existing e.Pre middleware has the same problems as in v4, and nothing is logged.
  tests:
    tests/mount: [TestRejectedCommitRetry]

- relies-on: The private store field of Echo's context (v4 and v5)
  why: Subrequests need the values from c.Set, and Echo can't list them.
  if-it-changes: >-
    Subrequests pass through all middleware, and use up rate limits and single-use tokens.
  tests:
    runtime/echov4: [TestEchoIsRecognized]
    runtime/echov5: [TestEchoIsRecognized]

- relies-on: The global echo.NotFoundHandler (v4), wrapped when echov4 is imported
  why: It is the only hook behind a group's middleware.
  if-it-changes: Access logs show 404 for an unknown path whose client gets 400.
  tests:
    tests/mount: [TestAccessLogMatchesResponseStatus]

- relies-on: Echo v5's sentinel errors sharing one private type
  why: It tells them from other services' errors, which can have a StatusCode method too.
  if-it-changes: A function that returns echo.ErrForbidden can get 500.
  tests:
    tests/mount: [TestFunctionErrorResponses]

- relies-on: The type names of the chi, Echo, Gin and gorilla/mux routers
  why: Only a router can safely receive a subrequest, and runtime imports none.
  if-it-changes: Subrequests go through the whole http.Server instead.
  tests:
    tests/routers: [TestSubrequestReachesItsOwnRoute]
    runtime/echov4: [TestEchoIsRecognized]
    runtime/echov5: [TestEchoIsRecognized]
  untested: gorilla/mux

- relies-on: The name of chi's context key
  why: A subrequest must not inherit an outer chi router's match.
  if-it-changes: A subrequest runs the mutation's handler.
  tests:
    tests/routers: [TestSubrequestReachesItsOwnRoute]

- relies-on: Fiber's adaptor.HTTPMiddleware on the call stack
  why: It hides responses from the guard, so we reject that setup.
  if-it-changes: The setup is accepted, and the guard doesn't see the handler's response.
  tests:
    tests/routers: [TestFiber2MiddlewareIsRejected, TestFiber3MiddlewareIsRejected]

- relies-on: Echo's ServeHTTP and http.TimeoutHandler's goroutine on the call stack
  why: >-
    Behind timeout middleware the former is missing, and Echo reuses the context of a running handler. The
    response writer's type is the same in safe setups, so it can't tell us when to refuse.
  if-it-changes: If the guard can't reach the Echo, it refuses every mutation that has a deadline.
  tests:
    tests/middleware: [TestTimeoutInUnreachableEcho, TestSafeEchoTimeoutsAreAccepted]

- relies-on: >-
    The private conn field of bun's query builders, and bun's method names at a fixed depth of the
    call stack
  why: A query hook isn't told whether a statement runs on the pool or in the transaction.
  if-it-changes: >-
    Statements that your hooks run on the pool wait for the transaction and fail with it.
  tests:
    store/bunstore: [TestPoolStatementsAreNotPartOfTransaction]

- relies-on: The names of bun's savepoints
  why: >-
    bun sends a statement for every nested Commit and Rollback, and we must reject all but the
    first.
  if-it-changes: >-
    On PostgreSQL, a deferred Rollback after a nested Commit aborts the whole transaction.
  tests:
    store/bunstore: [TestRollbackAfterNestedCommitIsHarmless]

- relies-on: database/sql returning a done context's error unchanged, without sending the statement
  why: A bun hook has no other way to reject a statement.
  if-it-changes: After a failed statement, handlers get the wrong error from later ones.
  tests:
    store/bunstore: [TestConcealedDuplicateIsLogged]

- relies-on: sql.Rows deriving a context, and canceling it on close
  why: >-
    pgdriver silently drops open rows when another statement starts. This is how we detect that on
    an application's own pool.
  if-it-changes: A mutation commits partial work, or fails although its rows were closed.
  tests:
    store/bunstore: [TestOpenRowsOnCallerPgdriverPoolAreRefused]

- relies-on: Goroutine IDs parsed from runtime.Stack
  why: A handler's goroutines share one context and one transaction.
  if-it-changes: >-
    They all look like one: a goroutine may not see another's error, and a savepoint rollback that
    undoes another's write can go unnoticed.
  tests:
    internal/database/sqltx: [TestGoroutinesHaveDistinctIDs]

- relies-on: The type names of pgx's and pgdriver's drivers and connections
  why: Importing the drivers would link them into every binary.
  if-it-changes: >-
    On pgx, the store stops using prepared statements. On pgdriver, a statement that drops open rows
    goes unnoticed.
  tests:
    internal/database/sqldialect: [TestDriversAreRecognizedByTypeName]

- relies-on: The package path of glebarez's SQLite driver
  why: >-
    Only that driver leaves a failed transaction open, so only it needs the write lock in
    AwaitDurable.
  if-it-changes: >-
    After the application's own COMMIT fails, the guard can report a change that was never saved.
  tests:
    tests/gorm/glebarez: [TestOwnFailedCommitIsNotDurable]

- relies-on: Error texts and error type names of the MySQL, pgx and SQLite drivers
  why: Their error types and values can't be used without importing them.
  if-it-changes: >-
    Deadlocks aren't retried, and lost connections, rollbacks and missing tables aren't recognized.
  tests:
    internal/database/sqldialect: [TestDriverErrors, TestMySQL, TestSQLite]
  untested: SQLite drivers other than modernc

- relies-on: pgdriver's login sequence, to which we fake the server's response
  why: >-
    pgx logs in, so that both drivers support its TLS modes and authentication methods, and pgdriver
    then takes over the socket.
  if-it-changes: Our pools can't connect with pgdriver.
  tests:
    internal/database/pgconnect: [TestErrorTypes]

- relies-on: pgx's error texts for an invalid DSN and a server without TLS
  why: >-
    It has no error values for them, and we can't pass on a parse error because it quotes the DSN.
  if-it-changes: Our error doesn't name the invalid parameter, or lacks the sslmode=disable hint.
  tests:
    internal/database/pgconnect: [TestInvalidDSNs, TestServerWithoutTLSGetsHint]

- relies-on: PostgreSQL's and PgBouncer's messages for timeouts, unreachable servers and full disks
  why: Their codes don't say whether the statement committed.
  if-it-changes: A definite failure becomes an unknown outcome.
  tests:
    internal/database/sqldialect: [TestCancelDoesNotProveRollback]
  untested: everything but statement timeouts

- relies-on: PostgreSQL's routine name SyncRepWaitForLSN in a notice
  why: A canceled wait for the standby is otherwise reported as a success.
  if-it-changes: On pgx, we confirm a commit that a failover can lose.
  tests:
    store/bunstore: [TestSuccessWaitsForReplication]

- relies-on: The package path and map layout of nullable.Nullable
  why: The decoder fills it in by reflection, in a single pass.
  if-it-changes: Null and absent fields are decoded incorrectly.
  tests:
    runtime/codec: [TestDecoderMatchesNullableLayout]

- relies-on: oapi-codegen's template names and data
  why: We replace its templates for models and unions.
  if-it-changes: gen fails, or writes unions that lose data.
  tests:
    tests/golden: [TestSuites]

- relies-on: oapi-codegen's comments on fields and body types
  why: We rewrite them, because they don't come from our templates.
  if-it-changes: Generated comments repeat a field's name, or lose a deprecation notice.
  tests:
    generator: [TestDocComments]

- relies-on: oapi-codegen's error texts
  why: Only they name the schema that it can't convert.
  if-it-changes: gen rejects the spec instead of keeping that schema as raw JSON.
  tests:
    generator: [TestOapiCodegenErrorsNameTheSchema]

- relies-on: The go/types error text for a failed import
  why: gen type-checks the models without loading their imports.
  if-it-changes: gen reports that error for valid specs.
  tests:
    tests/golden: [TestSuites]

- relies-on: http.Client setting the deprecated Request.Cancel when it has a timeout
  why: The transport must return first, or only the text of its error survives.
  if-it-changes: After a timeout, callers can't inspect the *client.Error.
  tests:
    client: [TestErrorSurvivesClientTimeout]

- relies-on: net/http's error texts for an HTTP/2 request that the server declined
  why: Only they tell GOAWAY and REFUSED_STREAM from PROTOCOL_ERROR, and they have no exported type.
  if-it-changes: A keyless mutation that meets a GOAWAY gets "state unknown" instead of being resent.
  tests:
    client: [TestHTTP2Resend]

- relies-on: go-oidc wrapping only the errors from fetching keys
  why: It has no error type for them.
  if-it-changes: An issuer outage gets 401, or a bad signature gets 503.
  tests:
    cmd/server/internal/auth: [TestOpenIDOutage]

- relies-on: The YAML library's error texts
  why: We extract line numbers from them, and remove the values they quote.
  if-it-changes: Errors lose their line, or a startup error quotes a secret.
  tests:
    generator/document: [TestParseErrors]
    cmd/server/internal/settings: [TestSecretsAreNotInErrors]
    cmd/server/internal/auth: [TestRulesErrorQuotesNoValue]

- relies-on: The go command's error texts
  why: They tell gen init which module to upgrade or replace.
  if-it-changes: It fails with the go command's error instead.
  tests:
    cmd/gen/internal/starter: [TestGoCommandNamesWhatFailed]

- relies-on: os.Root's error text for an escaping path
  why: The error isn't exported.
  if-it-changes: The access is still blocked, but reported as a storage outage.
  tests:
    internal/metadata/storage: [TestEscapeFromRootIsNotAnOutage]

- relies-on: The AWS SDK's error text for missing credentials, and STS's for an oversized policy
  why: Neither has a structured form.
  if-it-changes: server migrate fails instead of warning. The policy error omits the size.
  tests:
    cmd/server/internal/backend: [TestSDKReportsMissingCredentials]
  untested: STS

- relies-on: The private union field of our own generated unions, set with unsafe in a scratch value
  why: >-
    Its only setter, UnmarshalJSON, rescans the JSON at each level, so walking a deep tree would
    take cubic time. An exported setter would let applications store JSON
    that the union's fields don't reflect.
  if-it-changes: >-
    We check the field's name and type first. Without a match, AsX and Visit miss changes to a
    union's own fields.
  tests:
    tests/golden: [TestSuites]
