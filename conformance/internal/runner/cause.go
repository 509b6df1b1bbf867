package runner

// Cause identifies the server bug behind a failure. Failures of different cases share a Cause if
// one fix would resolve them all. The values are fixed IDs, and "" means that the cause is unknown.
type Cause string

// Causes that the idempotency key suite can identify.
const (
	ConflictInProgress Cause = "409-in-progress"
	UnsharedKeys       Cause = "unshared-keys"
	LostRecords        Cause = "lost-records"
	ReleasedKey        Cause = "released-key"
	LargeResponse      Cause = "large-response"
	MismatchedETag     Cause = "mismatched-etag"
	MissingCredentials Cause = "missing-credentials"
	StuckKey           Cause = "stuck-key"
	Stored503          Cause = "stored-503"
	SecondEffect       Cause = "second-effect"
	ReplayDiffers      Cause = "replay-differs"
	RetryRejected      Cause = "retry-rejected"
	KeyRejected        Cause = "key-rejected"
	UnguardedAttempt   Cause = "unguarded-attempt"
	StateDependent     Cause = "state-dependent-replay"
	ForgottenKey       Cause = "forgotten-key"
	ClientClock        Cause = "client-clock"
	UnstoredRejection  Cause = "unstored-4xx"
	UnstoredNoOp       Cause = "unstored-no-op"
	TokenBoundKey      Cause = "token-bound-key"
	MergedRequests     Cause = "merged-requests"
	UncheckedReuse     Cause = "unchecked-reuse"
	SharedByPrincipals Cause = "shared-by-principals"
	UncheckedFormat    Cause = "unchecked-format"
	CaseSensitiveKey   Cause = "case-sensitive-key"
	LateAuthentication Cause = "late-authentication"
	ExpiredToken       Cause = "expired-token"
	KeyedRead          Cause = "keyed-read"
	InvalidLifetime    Cause = "invalid-lifetime"
	ErrorFormat        Cause = "error-format"
	PartialEffect      Cause = "partial-effect"
	PartialTransaction Cause = "partial-transaction"
	IgnoredScanKey     Cause = "ignored-scan-key"
)

// Explanation describes a Cause to the maintainer of a server.
type Explanation struct {
	Title  string // what the server does
	Why    string // why it matters
	Advice string
	// Sentence and Source, if set, replace the citation in the case's Description.
	Sentence, Source string
}

// Explain returns the explanation of c, or the zero value if the cause is unknown.
func (c Cause) Explain() Explanation { return explanations[c] }

// Because sets the cause of a failure. It returns o.
func (o *Outcome) Because(c Cause) *Outcome {
	o.cause = c
	return o
}

const (
	keyParameter        = "rest-catalog-open-api.yaml, parameter Idempotency-Key"
	retryReturnsOutcome = "Once a request has a final outcome, a retry returns that outcome"
)

var explanations = map[Cause]Explanation{
	ConflictInProgress: {
		Title:    "A commit that is still in progress gets 409 with Retry-After",
		Why:      "Clients treat 409 as final and delete the commit's files, although the commit then succeeds.",
		Advice:   "Make the duplicate wait for the first attempt, or return 503 with Retry-After.",
		Sentence: "409 means that the commit failed because a requirement was not met",
		Source:   "rest-catalog-open-api.yaml, operation updateTable, response 409",
	},
	UnsharedKeys: {
		Title: "The server's nodes probably don't share their keys",
		Why: "Retries are replayed on the first attempt's connection but not on a new one, " +
			"and a client that lost a response always opens a new one.",
		Advice: "Store keys in a database that all nodes share.",
	},
	LostRecords: {
		Title:    "Some retries are not replayed, although others like them are",
		Why:      "After a lost response, the retry may repeat the change, undo newer work or fail with a conflict.",
		Advice:   "Find out why a record can be missing, such as a race, a failed write, an eviction or a node with its own store.",
		Sentence: retryReturnsOutcome,
		Source:   keyParameter,
	},
	ReleasedKey: {
		Title:    "A request is applied but gets an error, and its retry is executed again or rejected",
		Why:      "Clients retry after a 5xx, so the change is applied twice or reported as failed.",
		Advice:   "Release a key after a 5xx only if nothing changed. Otherwise return the success, or another 5xx.",
		Sentence: "Requests with the same key change the catalog at most once",
		Source:   keyParameter,
	},
	LargeResponse: {
		Title:  "The retry of a commit to a large table is not replayed",
		Why:    "A table with a few thousand snapshots is this large, so its commits are not safe to retry.",
		Advice: "If a response is too large to store, store its metadata file's location, and keep that file as long as the key.",
	},
	MismatchedETag: {
		Title:  "A replay pairs the original metadata with the ETag of newer metadata",
		Why:    "The client's conditional loads then get 304, so it keeps reading the outdated table.",
		Advice: "Store the ETag with the body, or reload both.",
	},
	MissingCredentials: {
		Title:  "A replay lacks the storage credentials that the original response had",
		Why:    "A client that lost the original response cannot write the table's files.",
		Advice: "Vend new credentials for the replay; they don't need to be stored.",
	},
	StuckKey: {
		Title:    "A key stays in progress after its first attempt has completed",
		Why:      "The client retries until it gives up, and never learns that its request has completed.",
		Advice:   "Record the outcome when the first attempt ends, and never store an in-progress response.",
		Sentence: retryReturnsOutcome,
		Source:   keyParameter,
	},
	Stored503: {
		Title:    "A temporary error, such as 429 or 503, is stored as the outcome of a key",
		Why:      "A brief outage becomes permanent for that request, because no retry can succeed.",
		Advice:   "Release the key after a 429 or 5xx that changed nothing, so that the retry runs.",
		Sentence: "A temporary error is not a final outcome, and is neither stored nor replayed",
		Source:   keyParameter,
	},
	SecondEffect: {
		Title:  "A retry is executed again",
		Why:    "After a lost response, the retry repeats the change, undoes newer work or fails with a conflict.",
		Advice: "Look up the key before executing any mutation, and check that gateways forward the header.",
	},
	ReplayDiffers: {
		Title:    "A replay differs from the original response",
		Why:      "A client that lost the original response continues with wrong or unreadable data.",
		Advice:   "Store the status, Content-Type, ETag and body byte for byte, or reload the object.",
		Sentence: retryReturnsOutcome,
		Source:   keyParameter,
	},
	RetryRejected: {
		Title:    "A retry of a successful request gets an error",
		Why:      "The client concludes that its request failed, although it was applied.",
		Advice:   "Return the stored outcome when a completed request is repeated with its key.",
		Sentence: retryReturnsOutcome,
		Source:   keyParameter,
	},
	KeyRejected: {
		Title:    "A valid request fails only when it has a key",
		Why:      "Clients send keys automatically once the server advertises a lifetime.",
		Advice:   "Handle a request with an unused key like the same request without one.",
		Sentence: "A client may send a key with any operation that declares the header",
		Source:   keyParameter,
	},
	UnguardedAttempt: {
		Title:  "A retry is mishandled while the first attempt is running or after its client disconnects",
		Why:    "Clients retry after a timeout, so the change can be applied twice or reported wrongly.",
		Advice: "Reserve the key atomically before executing, make duplicates wait or return 503, and record the outcome even after a disconnect.",
	},
	StateDependent: {
		Title:    "A retry is not replayed correctly after another client changes the object",
		Why:      "On a busy catalog, an applied request is reported as failed or is applied again.",
		Advice:   "Store outcomes independently of the object, and look up the key before checking the object's state.",
		Sentence: retryReturnsOutcome,
		Source:   keyParameter,
	},
	ForgottenKey: {
		Title:  "Keys are forgotten before the advertised lifetime ends",
		Why:    "Clients keep retrying for the whole lifetime, and a late retry is executed again.",
		Advice: "Keep every key for the advertised lifetime, however many there are, or advertise a shorter one.",
	},
	ClientClock: {
		Title:  "The server relies on the timestamp inside a key",
		Why:    "A client with a wrong clock has its applied request rejected or applied again.",
		Advice: "Measure a key's age from when the server first saw it, and always look the key up first.",
	},
	UnstoredRejection: {
		Title:  "A final 4xx is not replayed",
		Why:    "A delayed duplicate can apply a request that the client was told had failed.",
		Advice: "Store 4xx responses that depend on the catalog's state, such as 404 and 409.",
	},
	UnstoredNoOp: {
		Title:  "A successful request that changed nothing is not replayed",
		Why:    "Its retry can overwrite a change that another client made in the meantime.",
		Advice: "Store the key even when the request needs no change.",
	},
	TokenBoundKey: {
		Title: "A key works only with the token that first sent it",
		Why:   "Clients refresh their tokens between retries.",
		Advice: "Bind keys to the principal instead of the token. " +
			"If you set --new-token, first check that it belongs to the same principal.",
	},
	MergedRequests: {
		Title:    "Identical requests are deduplicated although they don't share a key",
		Why:      "A client that repeats a change on purpose is told it succeeded when nothing happened.",
		Advice:   "Deduplicate only by Idempotency-Key.",
		Sentence: "Only a request with the same key is a retry",
		Source:   keyParameter,
	},
	UncheckedReuse: {
		Title:  "A key that is reused for a different request is not safely rejected",
		Why:    "A client bug that reuses keys goes unnoticed, or exposes another request's response.",
		Advice: "Store a hash of the method, path, query and body with the key, and return a plain 4xx on a mismatch.",
	},
	SharedByPrincipals: {
		Title:  "One principal can read or replace the stored response of another",
		Why:    "Anyone who learns a key can see its response or break its retries.",
		Advice: "Bind each key to the principal that first sent it.",
	},
	UncheckedFormat: {
		Title:  "Malformed keys are not rejected with 400",
		Why:    "Keys that aren't UUIDv7s are more likely to collide, and client bugs go unnoticed.",
		Advice: "Accept exactly one Idempotency-Key header that contains a UUIDv7.",
	},
	CaseSensitiveKey: {
		Title:  "Keys are compared case-sensitively",
		Why:    "A retry is executed again if a client or proxy changes the case of the UUID.",
		Advice: "Parse the key as a UUID, or convert it to lowercase.",
	},
	LateAuthentication: {
		Title:  "Keys are handled before authentication",
		Why:    "A stored 401 blocks a valid retry, and a replay can reach an unauthenticated caller.",
		Advice: "Authenticate before looking up the key, and never store 401 or 403.",
	},
	ExpiredToken: {
		Title:  "The retry of an applied commit gets a 4xx once its token has expired",
		Why:    "A client that cannot refresh its token deletes files that the table uses.",
		Advice: "Return 500 CommitStateUnknownException if the commit may have been applied.",
	},
	KeyedRead: {
		Title:  "A key changes the result of a read",
		Why:    "Clients that add the header to every request get errors or stale data.",
		Advice: "Ignore Idempotency-Key on GET and HEAD.",
	},
	InvalidLifetime: {
		Title:  "The key lifetime is missing from GET /v1/config or unusable",
		Why:    "Clients send keys only if they can read the lifetime.",
		Advice: `Return a duration such as "idempotency-key-lifetime": "PT30M" at the top level of the response.`,
	},
	ErrorFormat: {
		Title:  "Errors about keys don't use Iceberg's error format",
		Why:    "Clients cannot parse the error, so users don't see its message.",
		Advice: "Return error.message, error.type and error.code, as for any other error.",
	},
	PartialEffect: {
		Title:  "A rejected request changes the catalog",
		Why:    "Clients assume that a 4xx left everything as it was.",
		Advice: "Validate first, and apply each request in one transaction.",
	},
	PartialTransaction: {
		Title:    "A transaction succeeds but changes only some of its tables",
		Why:      "The changes to the other tables are lost, although the client was told they were committed.",
		Advice:   "Commit all of the tables or none. If this happens only with a key, look it up once per request, not once per table.",
		Sentence: "A transaction commits the changes to all of its tables atomically",
		Source:   "rest-catalog-open-api.yaml, operation commitTransaction",
	},
	IgnoredScanKey: {
		Title:  "Scan planning ignores the key",
		Why:    "A retry is executed again and can get a different result, although no table changes.",
		Advice: "Handle Idempotency-Key on the scan planning routes, and check that gateways forward it.",
	},
}
