package iceberg

import (
	"fmt"
	"net/http"
	"strings"
)

// Engine identifies the client that sent a request. Each exported method reports a known quirk; all
// of them return false for an unrecognized client.
//
// tests/matrix models each engine, and `make interop` verifies the quirks against the real ones.
type Engine struct{ userAgent, clientVersion string }

// EngineOf identifies the engine from a request's headers.
func EngineOf(h http.Header) Engine {
	return Engine{h.Get("User-Agent"), h.Get("X-Client-Version")}
}

// isJava reports whether the engine uses Iceberg's Java library, as Spark, Flink and Trino do.
func (e Engine) isJava() bool { return strings.HasPrefix(e.clientVersion, "Apache Iceberg ") }

// isJavaBefore reports whether the engine uses a Java library older than 1.limit. A version that
// doesn't parse counts as 1.9, because 1.9.0 calls itself "Apache Iceberg unspecified".
func (e Engine) isJavaBefore(limit int) bool {
	var major, minor int
	if _, err := fmt.Sscanf(e.clientVersion, "Apache Iceberg %d.%d", &major, &minor); err != nil {
		major, minor = 1, 9
	}
	return e.isJava() && (major < 1 || major == 1 && minor < limit)
}

func (e Engine) isDuckDB() bool { return strings.Contains(strings.ToLower(e.userAgent), "duckdb") }

func (e Engine) isPyIceberg() bool { return strings.HasPrefix(e.userAgent, "PyIceberg/") }

// DeletesAfterAnyError reports whether the engine deletes a commit's files unless the commit
// succeeds. Such an engine ignores the body of a successful response, and retries a commit after
// most errors but not after a 502.
//
// DuckDB 1.4 and 1.5 do this, in IcebergTransaction. The fix for later versions is
// https://github.com/duckdb/duckdb-iceberg/pull/1120.
func (e Engine) DeletesAfterAnyError() bool {
	return strings.HasPrefix(e.userAgent, "duckdb/v1.4.") || strings.HasPrefix(e.userAgent, "duckdb/v1.5.")
}

// RepeatsWithoutKey reports whether the engine retries every mutation without a key: after a
// network error, after 30 seconds without a response, and after 408, 429, 500, 503 and 504.
//
// DuckDB 1.5 does this, in HTTPUtil. The result is true for all versions of DuckDB.
func (e Engine) RepeatsWithoutKey() bool { return e.isDuckDB() }

// RenewsToken reports whether the engine is known to fetch a new token and retry after a 401.
//
// DuckDB 1.5 does this in OAuth2Authorization, and PyIceberg 0.12 in RestCatalog. The result is
// true for all versions of both.
func (e Engine) RenewsToken() bool { return e.isDuckDB() || e.isPyIceberg() }

// DeletesAfterExpiredToken reports whether the engine treats a 401 as a failed commit and deletes
// the commit's files. Its retries reuse the first attempt's token.
//
// Java 1.11 and 1.12 do this, in ErrorHandlers and SnapshotProducer. The result is true for all
// versions.
func (e Engine) DeletesAfterExpiredToken() bool { return e.isJava() }

// DeletesAfterUnavailable reports whether the engine treats a commit's final 503 as a failure and
// deletes the commit's files. Such an engine retries according to the status, but chooses its
// exception according to the code in the body.
//
// Java does this before 1.10, in ErrorHandlers, and before 1.10.2 if the commit creates the table.
// The result is true for all versions before 1.11.
func (e Engine) DeletesAfterUnavailable() bool { return e.isJavaBefore(11) }

// ResendsAfterBadGateway reports whether the engine resends a POST without a key after a 502, 503
// or 504, but not after a 500 or a broken connection.
//
// Java 1.5.1 to 1.9.1 do this, in ExponentialHttpRequestRetryStrategy. The result is also true for
// 1.5.0 and 1.9.2, which resend after neither a 500 nor a 502.
func (e Engine) ResendsAfterBadGateway() bool { return e.isJavaBefore(10) && !e.isJavaBefore(5) }

// TakesConflictAsFinal reports whether the engine treats every 409 as "already exists" or "commit
// failed", but retries after a 503 with Retry-After.
//
// Java 1.11 and 1.12 do this, in ErrorHandlers and ExponentialHttpRequestRetryStrategy. The result
// is true for all versions.
func (e Engine) TakesConflictAsFinal() bool { return e.isJava() }

// HasFewRetries reports whether the engine gives up after five retries and waits for Retry-After
// before each, so that short delays would quickly exhaust them.
//
// Java 1.11 and 1.12 do this by default, in ExponentialHttpRequestRetryStrategy. The result is true
// for all versions.
func (e Engine) HasFewRetries() bool { return e.isJava() }

// EncodesSpaceAsPlus reports whether "+" means a space in the engine's paths. For other engines it
// is a literal plus.
//
// Java does this, because RESTUtil.encodeString encodes names as HTML forms do. The result is true
// for all versions.
func (e Engine) EncodesSpaceAsPlus() bool { return e.isJava() }

// DecodesSeparator reports whether the engine sends the advertised separator %2E as a plain dot.
//
// PyIceberg does this, in RestCatalog. The result is true for all versions.
func (e Engine) DecodesSeparator() bool { return e.isPyIceberg() }
