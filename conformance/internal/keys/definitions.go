package keys

import (
	"slices"

	"github.com/onceberg/onceberg/conformance/internal/runner"
)

// definition is a case with its test function.
type definition struct {
	runner.Description
	// run returns nil if the case passes, and a *runner.Outcome if it fails or is skipped. Any
	// other error makes the case inconclusive.
	run func(*caseRun) error
	// cause is the bug that the case is designed to find. See assignCause.
	cause runner.Cause
}

// Values of Description.Source.
const (
	keyParameter   = "rest-catalog-open-api.yaml, parameter Idempotency-Key"
	lifetimeSchema = "rest-catalog-open-api.yaml, schema CatalogConfig, idempotency-key-lifetime"
)

// Paraphrases of the rules that several cases test. Description.Link points to the spec's own text.
const (
	noMoreEffects      = "Requests with the same key change the catalog at most once"
	equivalentResponse = "Once a request has a final outcome, a retry returns that outcome without being executed"
	uniqueKey          = "Clients must use a new key for each request; servers are not required to check this"
	finalOutcomes      = "Successes and deterministic 4xx responses are stored and replayed"
	acceptRetries      = "A key should remain valid for the whole advertised lifetime"
)

// lateRetry is the ID of the case that starts first and ends last.
const lateRetry = "late-retry"

// definitions lists all cases in report order.
var definitions = slices.Concat(basicDefinitions, crossedDefinitions)

var basicDefinitions = []*definition{
	{runner.Description{
		ID: "lifetime", Title: "GET /v1/config advertises the key lifetime", Level: runner.Must, Server: true,
		Sentence: "The key lifetime is an ISO 8601 duration", Source: lifetimeSchema,
	}, testAdvertisedLifetime, runner.InvalidLifetime},
	{runner.Description{
		ID: "lifetime-java", Title: "Java clients can parse the key lifetime", Level: runner.Quality, Server: true,
		Sentence: "Clients send keys only if they can read the lifetime", Source: lifetimeSchema,
	}, testLifetimeForJava, runner.InvalidLifetime},
	{runner.Description{
		ID: "reads", Title: "reads ignore keys", Level: runner.Should, Server: true,
		Sentence: "Keys apply only to requests that change the catalog", Source: lifetimeSchema,
	}, testReadsIgnoreKeys, runner.KeyedRead},
	{runner.Description{
		ID: "error-format", Title: "errors about keys use Iceberg's error format", Level: runner.Quality, Server: true,
		Sentence: "Every error body has a message, a type and a code", Source: "rest-catalog-open-api.yaml, schema IcebergErrorResponse",
	}, after((*caseRun).sendToHonoringOperation, testErrorFormat), runner.ErrorFormat},
	{runner.Description{
		ID: "lifetime-end", Title: "a retry shortly before the key expires is replayed", Level: runner.Should, Server: true,
		Sentence: acceptRetries, Source: lifetimeSchema,
	}, testLifetimeEnd, runner.ForgottenKey},
	{runner.Description{
		ID: "many-keys", Title: "a retry after many requests with other keys is replayed", Level: runner.Should, Server: true,
		Sentence: acceptRetries, Source: lifetimeSchema,
	}, testRetryAfterManyKeys, runner.ForgottenKey},
	{runner.Description{
		ID: "many-commits", Title: "a retry after many commits to the same table is replayed", Level: runner.Should, Server: true,
		Sentence: acceptRetries, Source: keyParameter,
	}, testRetryAfterManyCommits, runner.ForgottenKey},
	{runner.Description{
		ID: "quick-retry", Title: "an immediate retry after another client's commit is replayed", Level: runner.Must, Server: true,
		SafeRetries: true, Sentence: equivalentResponse, Source: keyParameter,
	}, testQuickRetry, runner.StateDependent},
	{runner.Description{
		ID: "clock-ahead", Title: "a retry from a client whose clock is ahead is replayed", Level: runner.Must, Server: true,
		SafeRetries: true, Sentence: equivalentResponse, Source: keyParameter,
	}, testClockAhead, runner.ClientClock},
	{runner.Description{
		ID: "clock-behind", Title: "a request from a client whose clock is behind is rejected or applied once", Level: runner.Should, Server: true,
		SafeRetries: true, Sentence: "A key's lifetime starts when the key is first used", Source: lifetimeSchema,
	}, testClockBehind, runner.ClientClock},
	{runner.Description{
		ID: "expired-token", Title: "retrying an applied commit with an expired token doesn't return a 4xx", Level: runner.Quality, Server: true,
		Sentence: "Only a 5xx tells a client that its commit may have been applied", Source: "rest-catalog-open-api.yaml, operation updateTable, response 500",
	}, testExpiredToken, runner.ExpiredToken},
	{runner.Description{
		ID: "without-key", Title: "two identical requests without a key are both executed", Level: runner.Must,
		Sentence: "A client may omit the key", Source: keyParameter,
	}, after((*caseRun).prepare, testWithoutKey), runner.MergedRequests},
	{runner.Description{
		ID: "partial-effect", Title: "a rejected request changes nothing", Level: runner.Quality,
		Sentence: "A conflict means that the request was not applied", Source: "RFC 9110, section 15.5.10",
	}, after((*caseRun).prepare, testPartialEffect), runner.PartialEffect},
	{runner.Description{
		ID: "replay", Title: "a retry gets an equivalent response and is not applied again", Level: runner.Must, SafeRetries: true,
		Sentence: equivalentResponse, Source: keyParameter,
	}, after((*caseRun).prepareAndSend, testReplay), runner.RetryRejected},
	{runner.Description{
		ID: "disconnect", Title: "a request that is retried after a disconnect is applied once", Level: runner.Must, SafeRetries: true,
		Sentence: noMoreEffects, Source: keyParameter,
	}, after((*caseRun).prepare, testRetryAfterDisconnect), runner.UnguardedAttempt},
	{runner.Description{
		ID: "undone", Title: "a retry is not applied again after another client reverts the change", Level: runner.Must, SafeRetries: true,
		Sentence: equivalentResponse, Source: keyParameter,
	}, after((*caseRun).prepareAndSend, testRetryAfterUndo), runner.StateDependent},
	{runner.Description{
		ID: "concurrent", Title: "concurrent requests with the same key are applied once, and all succeed", Level: runner.Must, SafeRetries: true,
		Sentence: noMoreEffects, Source: keyParameter,
	}, after((*caseRun).prepare, testConcurrent), runner.UnguardedAttempt},
	{runner.Description{
		ID: "other-operation", Title: "reusing a key for a different operation is rejected", Level: runner.Quality,
		Sentence: uniqueKey, Source: keyParameter,
	}, after((*caseRun).prepareAndSend, testOtherOperation), runner.UncheckedReuse},
	{runner.Description{
		ID: "other-resource", Title: "reusing a key for a different resource is rejected", Level: runner.Quality,
		Sentence: uniqueKey, Source: keyParameter,
	}, after((*caseRun).prepareAndSend, testOtherResource), runner.UncheckedReuse},
	{runner.Description{
		ID: "other-body", Title: "reusing a key with a different body or query is rejected", Level: runner.Quality,
		Sentence: uniqueKey, Source: keyParameter,
	}, after((*caseRun).prepareAndSend, testOtherBody), runner.UncheckedReuse},
	{runner.Description{
		ID: "other-principal", Title: "a stored response is not replayed to a different principal", Level: runner.Quality,
		Sentence: uniqueKey, Source: keyParameter,
	}, testOtherPrincipal, runner.SharedByPrincipals},
	{runner.Description{
		ID: "malformed-key", Title: "malformed keys are rejected with 400", Level: runner.Quality,
		Sentence: "Clients must send a UUIDv7; servers are not required to check this", Source: keyParameter,
	}, after((*caseRun).prepare, testMalformedKeys), runner.UncheckedFormat},
	{runner.Description{
		ID: "key-case", Title: "keys are case-insensitive", Level: runner.Quality,
		Sentence: "UUIDs are case-insensitive, although clients rarely change the case", Source: "RFC 9562, section 4",
	}, after((*caseRun).prepareAndSend, testUpperCaseKey), runner.CaseSensitiveKey},
	{runner.Description{
		ID: "refusal", Title: "a final 4xx is replayed even if the request would now succeed", Level: runner.Must,
		Sentence: finalOutcomes, Source: keyParameter,
	}, cell{rejection, undone}.test, runner.UnstoredRejection},
	{runner.Description{
		ID: "authorization", Title: "401 and 403 are not replayed, and replays require a valid token", Level: runner.Should,
		Sentence: "A rejection that depends on the credentials is not a final outcome", Source: keyParameter,
	}, after((*caseRun).prepare, testAuthorization), runner.LateAuthentication},
	{runner.Description{
		ID: "etag", Title: "a replay has the same ETag as the original response", Level: runner.Quality,
		Sentence: equivalentResponse, Source: keyParameter,
	}, after((*caseRun).prepareAndSend, testReplayedETag), runner.ReplayDiffers},
	{runner.Description{
		ID: "forms", Title: "other variants, such as appends and purges, are also applied once", Level: runner.Must, SafeRetries: true,
		Sentence: noMoreEffects, Source: keyParameter,
	}, testForms, runner.SecondEffect},
}

// crossedDefinitions vary the first attempt or the events before its retry. They report only
// problems that the basic cases don't reveal.
var crossedDefinitions = []*definition{
	{runner.Description{
		ID: "no-change", Title: "a successful request that changed nothing is replayed", Level: runner.Must, SafeRetries: true,
		Sentence: finalOutcomes, Source: keyParameter,
	}, cross([]*attemptKind{noChange, sameValue, noUpdates}, nothing, undone), runner.UnstoredNoOp},
	{runner.Description{
		ID: "other-refusal", Title: "other 4xx responses, such as for dropping a non-empty namespace, are replayed", Level: runner.Must,
		Sentence: finalOutcomes, Source: keyParameter,
	}, cross([]*attemptKind{otherRejection}, nothing, undone), runner.UnstoredRejection},
	{runner.Description{
		ID: "later-commit", Title: "a retry after a later commit to the same object is replayed", Level: runner.Must, SafeRetries: true,
		Sentence: equivalentResponse, Source: keyParameter,
	}, cross(mainKinds, laterCommit), runner.StateDependent},
	{runner.Description{
		ID: "renamed", Title: "a retry after the object was renamed is replayed", Level: runner.Must, SafeRetries: true,
		Sentence: equivalentResponse, Source: keyParameter,
	}, crossAtAnySize(renamed), runner.StateDependent},
	{runner.Description{
		ID: "dropped", Title: "a retry after the object was dropped or purged is replayed", Level: runner.Must, SafeRetries: true,
		Sentence: equivalentResponse, Source: keyParameter,
	}, crossAtAnySize(dropped, purged), runner.StateDependent},
	{runner.Description{
		ID: "recreated", Title: "a retry after the object was dropped and recreated is replayed", Level: runner.Must, SafeRetries: true,
		Sentence: equivalentResponse, Source: keyParameter,
	}, crossAtAnySize(recreated), runner.StateDependent},
	{runner.Description{
		ID: "new-token", Title: "a retry with a new token for the same principal is replayed", Level: runner.Must, SafeRetries: true,
		Sentence: equivalentResponse, Source: keyParameter,
	}, cross(mainKinds, newToken), runner.TokenBoundKey},
	{runner.Description{
		ID: lateRetry, Title: "a retry at the end of the run is replayed", Level: runner.Should, SafeRetries: true,
		Sentence: acceptRetries, Source: keyParameter,
	}, cross(mainKinds, timePasses), runner.ForgottenKey},
	{runner.Description{
		ID: "large-table", Title: "a commit to a table with over 1 MiB of metadata is applied once", Level: runner.Must, SafeRetries: true,
		Sentence: noMoreEffects, Source: keyParameter,
	}, only(testLargeTable, "updateTable"), runner.LargeResponse},
	{runner.Description{
		ID: "later-etag", Title: "a replay doesn't pair the original metadata with a later commit's ETag", Level: runner.Should,
		Sentence: equivalentResponse, Source: keyParameter,
	}, only(testETagAfterCommit, "createTable", "registerTable", "updateTable"), runner.MismatchedETag},
	{runner.Description{
		ID: "vended-credentials", Title: "a replay has storage credentials if the original response had them", Level: runner.Should,
		Sentence: equivalentResponse, Source: keyParameter,
	}, only(testReplayedCredentials, "createTable"), runner.MissingCredentials},
}
