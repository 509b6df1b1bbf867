package keys

import "github.com/onceberg/onceberg/conformance/internal/runner"

// definition is a case with its test function.
type definition struct {
	runner.Description
	// run returns nil if the case passes, and an *runner.Outcome for a failed or skipped case. Any other
	// error makes the case inconclusive.
	run func(*caseRun) error
}

// Values of Description.Source.
const (
	keyParameter   = "rest-catalog-open-api.yaml, parameter Idempotency-Key"
	lifetimeSchema = "rest-catalog-open-api.yaml, CatalogConfig.idempotency-key-lifetime"
)

// Sentences of the specification that several cases test.
const (
	noMoreEffects      = "the server ensures no additional effects for requests that carry the same Idempotency-Key"
	equivalentResponse = "the server returns an equivalent final response without re-running the operation"
	uniqueKey          = "The idempotency key must be globally unique (no reuse across different operations)"
	acceptRetries      = "Servers SHOULD accept retries for at least this duration"
)

// definitions are all cases, in the order of the report.
var definitions = []*definition{
	{runner.Description{
		ID: "lifetime", Title: "the configuration contains the lifetime of keys", Level: runner.Must, Server: true,
		Sentence: "Client reuse window for an Idempotency-Key (ISO-8601 duration, e.g., PT30M, PT24H)", Source: lifetimeSchema,
	}, testAdvertisedLifetime},
	{runner.Description{
		ID: "lifetime-java", Title: "Java clients can read the lifetime", Level: runner.Quality, Server: true,
		Sentence: "Presence of this field indicates the server supports Idempotency-Key semantics", Source: lifetimeSchema,
	}, testLifetimeForJava},
	{runner.Description{
		ID: "reads", Title: "reads ignore keys", Level: runner.Should, Server: true,
		Sentence: "Idempotency-Key semantics for mutation endpoints", Source: lifetimeSchema,
	}, testReadsIgnoreKeys},
	{runner.Description{
		ID: "error-format", Title: "errors about keys have Iceberg's format", Level: runner.Quality, Server: true,
		Sentence: "JSON wrapper for all error responses (non-2xx)", Source: "rest-catalog-open-api.yaml, schema IcebergErrorResponse",
	}, testErrorFormat},
	{runner.Description{
		ID: "lifetime-end", Title: "a retry shortly before the end of the lifetime is replayed", Level: runner.Should, Server: true,
		Sentence: acceptRetries, Source: lifetimeSchema,
	}, testLifetimeEnd},
	{runner.Description{
		ID: "many-keys", Title: "a retry after many requests with other keys is replayed", Level: runner.Should, Server: true,
		Sentence: acceptRetries, Source: lifetimeSchema,
	}, testRetryAfterManyKeys},
	{runner.Description{
		ID: "quick-retry", Title: "a quick retry after another client's commit is replayed", Level: runner.Must, Server: true,
		SafeRetries: true, Sentence: equivalentResponse, Source: keyParameter,
	}, testQuickRetry},
	{runner.Description{
		ID: "clock-ahead", Title: "a retry of a client whose clock is ahead is replayed", Level: runner.Must, Server: true,
		SafeRetries: true, Sentence: equivalentResponse, Source: keyParameter,
	}, testClockAhead},
	{runner.Description{
		ID: "without-key", Title: "two requests without a key are both executed", Level: runner.Must,
		Sentence: "Optional client-provided idempotency key", Source: keyParameter,
	}, testWithoutKey},
	{runner.Description{
		ID: "partial-effect", Title: "a refused request changes nothing", Level: runner.Quality,
		Sentence: "the request could not be completed due to a conflict with the current state", Source: "RFC 9110, section 15.5.10",
	}, testPartialEffect},
	{runner.Description{
		ID: "replay", Title: "a retry gets an equivalent response and has no effect", Level: runner.Must, SafeRetries: true,
		Sentence: equivalentResponse, Source: keyParameter,
	}, testReplay},
	{runner.Description{
		ID: "disconnect", Title: "a retry after the client has disconnected has no second effect", Level: runner.Must, SafeRetries: true,
		Sentence: noMoreEffects, Source: keyParameter,
	}, testRetryAfterDisconnect},
	{runner.Description{
		ID: "undone", Title: "a retry after another client has undone the change has no effect", Level: runner.Must, SafeRetries: true,
		Sentence: equivalentResponse, Source: keyParameter,
	}, testRetryAfterUndo},
	{runner.Description{
		ID: "concurrent", Title: "concurrent requests with the same key have one effect", Level: runner.Must, SafeRetries: true,
		Sentence: noMoreEffects, Source: keyParameter,
	}, testConcurrent},
	{runner.Description{
		ID: "other-operation", Title: "a used key is refused for another operation", Level: runner.Should,
		Sentence: uniqueKey, Source: keyParameter,
	}, testOtherOperation},
	{runner.Description{
		ID: "other-resource", Title: "a used key is refused for another resource", Level: runner.Should,
		Sentence: uniqueKey, Source: keyParameter,
	}, testOtherResource},
	{runner.Description{
		ID: "other-body", Title: "a used key is refused for another body or query", Level: runner.Should,
		Sentence: uniqueKey, Source: keyParameter,
	}, testOtherBody},
	{runner.Description{
		ID: "other-principal", Title: "another principal does not get the stored response", Level: runner.Should,
		Sentence: uniqueKey, Source: keyParameter,
	}, testOtherPrincipal},
	{runner.Description{
		ID: "malformed-key", Title: "malformed keys are refused with 400", Level: runner.Should,
		Sentence: "Key format: UUIDv7 in string form (RFC 9562)", Source: keyParameter,
	}, testMalformedKeys},
	{runner.Description{
		ID: "key-case", Title: "keys are not case-sensitive", Level: runner.Should,
		Sentence: "the alphabetic characters may be all uppercase, all lowercase, or mixed case", Source: "RFC 9562, section 4",
	}, testUpperCaseKey},
	{runner.Description{
		ID: "refusal", Title: "a final 4xx is replayed after its reason is gone", Level: runner.Must,
		Sentence: "Finalize & replay: 200, 201, 204, and deterministic terminal 4xx (including 409 …)", Source: keyParameter,
	}, testReplayedRefusal},
	{runner.Description{
		ID: "authorization", Title: "401 and 403 are not replayed, and replays need a valid token", Level: runner.Should,
		Sentence: "deterministic terminal 4xx", Source: keyParameter,
	}, testAuthorization},
	{runner.Description{
		ID: "etag", Title: "a replay has the ETag of the first response", Level: runner.Quality,
		Sentence: equivalentResponse, Source: keyParameter,
	}, testReplayedETag},
}
