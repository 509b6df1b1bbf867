package keys

import (
	"slices"

	"github.com/onceberg/onceberg/conformance/internal/runner"
)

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
	lifetimeSchema = "rest-catalog-open-api.yaml, schema CatalogConfig, idempotency-key-lifetime"
)

// Rules that several cases test, in our words. Description.Link leads to the specification's text.
const (
	noMoreEffects      = "However often a key arrives, the catalog changes at most once"
	equivalentResponse = "After a final outcome, a retry gets that outcome and is not executed"
	uniqueKey          = "Clients must choose a fresh key for each request; a server need not check this"
	finalOutcomes      = "Successes are stored, and so are refusals that follow from the state of the catalog"
	acceptRetries      = "A key is expected to work during the whole advertised lifetime"
)

// lateRetry is the ID of the case that starts first and ends last.
const lateRetry = "late-retry"

// definitions are all cases, in the order of the report.
var definitions = slices.Concat(basicDefinitions, crossedDefinitions)

var basicDefinitions = []*definition{
	{runner.Description{
		ID: "lifetime", Title: "the configuration contains the lifetime of keys", Level: runner.Must, Server: true,
		Sentence: "The lifetime is a duration in the notation of ISO 8601", Source: lifetimeSchema,
	}, testAdvertisedLifetime},
	{runner.Description{
		ID: "lifetime-java", Title: "Java clients can read the lifetime", Level: runner.Quality, Server: true,
		Sentence: "Clients send keys only if they can read the lifetime", Source: lifetimeSchema,
	}, testLifetimeForJava},
	{runner.Description{
		ID: "reads", Title: "reads ignore keys", Level: runner.Should, Server: true,
		Sentence: "Keys apply only to requests that change the catalog", Source: lifetimeSchema,
	}, testReadsIgnoreKeys},
	{runner.Description{
		ID: "error-format", Title: "errors about keys have Iceberg's format", Level: runner.Quality, Server: true,
		Sentence: "Each error has a body with a message, a type and a code", Source: "rest-catalog-open-api.yaml, schema IcebergErrorResponse",
	}, after((*caseRun).sendToHonoringOperation, testErrorFormat)},
	{runner.Description{
		ID: "lifetime-end", Title: "a retry shortly before the end of the lifetime is replayed", Level: runner.Should, Server: true,
		Sentence: acceptRetries, Source: lifetimeSchema,
	}, testLifetimeEnd},
	{runner.Description{
		ID: "many-keys", Title: "a retry after many requests with other keys is replayed", Level: runner.Should, Server: true,
		Sentence: acceptRetries, Source: lifetimeSchema,
	}, testRetryAfterManyKeys},
	{runner.Description{
		ID: "many-commits", Title: "a retry after many commits to its table is replayed", Level: runner.Should, Server: true,
		Sentence: acceptRetries, Source: keyParameter,
	}, testRetryAfterManyCommits},
	{runner.Description{
		ID: "quick-retry", Title: "a quick retry after another client's commit is replayed", Level: runner.Must, Server: true,
		SafeRetries: true, Sentence: equivalentResponse, Source: keyParameter,
	}, testQuickRetry},
	{runner.Description{
		ID: "clock-ahead", Title: "a retry of a client whose clock is ahead is replayed", Level: runner.Must, Server: true,
		SafeRetries: true, Sentence: equivalentResponse, Source: keyParameter,
	}, testClockAhead},
	{runner.Description{
		ID: "expired-token", Title: "the retry of an applied commit gets no 4xx if its token is no longer valid", Level: runner.Quality, Server: true,
		Sentence: "Only a 5xx tells a client that its commit may have been applied", Source: "rest-catalog-open-api.yaml, operation updateTable, response 500",
	}, testExpiredToken},
	{runner.Description{
		ID: "without-key", Title: "two requests without a key are both executed", Level: runner.Must,
		Sentence: "A client may omit the key", Source: keyParameter,
	}, after((*caseRun).prepare, testWithoutKey)},
	{runner.Description{
		ID: "partial-effect", Title: "a refused request changes nothing", Level: runner.Quality,
		Sentence: "A conflict means that the server has not applied the request", Source: "RFC 9110, section 15.5.10",
	}, after((*caseRun).prepare, testPartialEffect)},
	{runner.Description{
		ID: "replay", Title: "a retry gets an equivalent response and has no effect", Level: runner.Must, SafeRetries: true,
		Sentence: equivalentResponse, Source: keyParameter,
	}, cell{change, nothing}.test},
	{runner.Description{
		ID: "disconnect", Title: "a retry after the client has disconnected has no second effect", Level: runner.Must, SafeRetries: true,
		Sentence: noMoreEffects, Source: keyParameter,
	}, after((*caseRun).prepare, testRetryAfterDisconnect)},
	{runner.Description{
		ID: "undone", Title: "a retry after another client has undone the change has no effect", Level: runner.Must, SafeRetries: true,
		Sentence: equivalentResponse, Source: keyParameter,
	}, after((*caseRun).prepareAndSend, testRetryAfterUndo)},
	{runner.Description{
		ID: "concurrent", Title: "concurrent requests with the same key have one effect", Level: runner.Must, SafeRetries: true,
		Sentence: noMoreEffects, Source: keyParameter,
	}, after((*caseRun).prepare, testConcurrent)},
	{runner.Description{
		ID: "other-operation", Title: "a used key is refused for another operation", Level: runner.Quality,
		Sentence: uniqueKey, Source: keyParameter,
	}, after((*caseRun).prepareAndSend, testOtherOperation)},
	{runner.Description{
		ID: "other-resource", Title: "a used key is refused for another resource", Level: runner.Quality,
		Sentence: uniqueKey, Source: keyParameter,
	}, after((*caseRun).prepareAndSend, testOtherResource)},
	{runner.Description{
		ID: "other-body", Title: "a used key is refused for another body or query", Level: runner.Quality,
		Sentence: uniqueKey, Source: keyParameter,
	}, after((*caseRun).prepareAndSend, testOtherBody)},
	{runner.Description{
		ID: "other-principal", Title: "another principal does not get the stored response", Level: runner.Quality,
		Sentence: uniqueKey, Source: keyParameter,
	}, testOtherPrincipal},
	{runner.Description{
		ID: "malformed-key", Title: "malformed keys are refused with 400", Level: runner.Quality,
		Sentence: "Clients must send a UUID of version 7; a server need not check this", Source: keyParameter,
	}, after((*caseRun).prepare, testMalformedKeys)},
	{runner.Description{
		ID: "key-case", Title: "keys are not case-sensitive", Level: runner.Quality,
		Sentence: "A UUID has the same value in upper and lower case; clients normally keep the spelling", Source: "RFC 9562, section 4",
	}, after((*caseRun).prepareAndSend, testUpperCaseKey)},
	{runner.Description{
		ID: "refusal", Title: "a final 4xx is replayed after its reason is gone", Level: runner.Must,
		Sentence: finalOutcomes, Source: keyParameter,
	}, cell{refusal, undone}.test},
	{runner.Description{
		ID: "authorization", Title: "401 and 403 are not replayed, and replays need a valid token", Level: runner.Should,
		Sentence: "A refusal that depends on the credentials is no final outcome", Source: keyParameter,
	}, after((*caseRun).prepare, testAuthorization)},
	{runner.Description{
		ID: "etag", Title: "a replay has the ETag of the first response", Level: runner.Quality,
		Sentence: equivalentResponse, Source: keyParameter,
	}, after((*caseRun).prepareAndSend, testReplayedETag)},
	{runner.Description{
		ID: "forms", Title: "other forms, such as appends and purges, also have one effect", Level: runner.Must, SafeRetries: true,
		Sentence: noMoreEffects, Source: keyParameter,
	}, testForms},
}

// crossedDefinitions cross kinds of first attempts with events. They report only problems that the basic cases do not show.
var crossedDefinitions = []*definition{
	{runner.Description{
		ID: "no-change", Title: "a success that has changed nothing is replayed", Level: runner.Must, SafeRetries: true,
		Sentence: finalOutcomes, Source: keyParameter,
	}, cross([]*attemptKind{noChange, sameValue, noUpdates}, nothing, undone)},
	{runner.Description{
		ID: "other-refusal", Title: "other refusals, such as that of a namespace with tables, are replayed", Level: runner.Must,
		Sentence: finalOutcomes, Source: keyParameter,
	}, cross([]*attemptKind{otherRefusal}, nothing, undone)},
	{runner.Description{
		ID: "later-commit", Title: "a retry after a later commit to the object is replayed", Level: runner.Must, SafeRetries: true,
		Sentence: equivalentResponse, Source: keyParameter,
	}, cross(mainKinds, laterCommit)},
	{runner.Description{
		ID: "renamed", Title: "a retry after a rename of the object is replayed", Level: runner.Must, SafeRetries: true,
		Sentence: equivalentResponse, Source: keyParameter,
	}, cross(mainKinds, renamed)},
	{runner.Description{
		ID: "dropped", Title: "a retry after a drop or purge of the object is replayed", Level: runner.Must, SafeRetries: true,
		Sentence: equivalentResponse, Source: keyParameter,
	}, cross(mainKinds, dropped, purged)},
	{runner.Description{
		ID: "recreated", Title: "a retry after another object has got the name is replayed", Level: runner.Must, SafeRetries: true,
		Sentence: equivalentResponse, Source: keyParameter,
	}, cross(mainKinds, recreated)},
	{runner.Description{
		ID: "new-token", Title: "a retry with a new token of the same principal is replayed", Level: runner.Must, SafeRetries: true,
		Sentence: equivalentResponse, Source: keyParameter,
	}, cross(mainKinds, newToken)},
	{runner.Description{
		ID: lateRetry, Title: "a retry at the end of the run is replayed", Level: runner.Should, SafeRetries: true,
		Sentence: acceptRetries, Source: keyParameter,
	}, cross(mainKinds, timePasses)},
}
