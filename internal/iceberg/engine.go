package iceberg

import (
	"fmt"
	"net/http"
	"strings"
)

// Engine identifies the client that sent a request. Each method that doesn't name a library
// reports a quirk, and gives the safe answer for an unrecognized client.
//
// tests/matrix models each engine, and `make interop` verifies the quirks against the real ones.
type Engine struct{ userAgent, clientVersion string }

// EngineOf identifies the engine from a request's headers.
func EngineOf(h http.Header) Engine {
	return Engine{h.Get("User-Agent"), h.Get("X-Client-Version")}
}

// product returns the version of a product in the User-Agent. The spec lets other products come
// first, and tells servers to ignore the comment that follows them.
func (e Engine) product(name string) (version string, ok bool) {
	products, _, _ := strings.Cut(e.userAgent, " (")
	for token := range strings.FieldsSeq(products) {
		if product, version, _ := strings.Cut(token, "/"); strings.EqualFold(product, name) {
			return strings.TrimPrefix(version, "v"), true
		}
	}
	return "", false
}

func (e Engine) javaVersion() (version string, ok bool) {
	if version, ok := strings.CutPrefix(e.clientVersion, "Apache Iceberg "); ok {
		return version, true
	}
	return e.product("iceberg-java")
}

// IsJava reports whether the engine uses Iceberg's Java library, as Spark, Flink and Trino do.
func (e Engine) IsJava() bool {
	_, ok := e.javaVersion()
	return ok
}

// isJavaBefore reports whether the engine uses a Java library older than 1.limit. A version that
// doesn't parse counts as 1.9, because 1.9.0 calls itself "Apache Iceberg unspecified".
func (e Engine) isJavaBefore(limit int) bool {
	version, isJava := e.javaVersion()
	var major, minor int
	if _, err := fmt.Sscanf(version, "%d.%d", &major, &minor); err != nil {
		major, minor = 1, 9
	}
	return isJava && (major < 1 || major == 1 && minor < limit)
}

// IsDuckDB reports whether the engine is DuckDB.
func (e Engine) IsDuckDB() bool {
	_, ok := e.product("duckdb")
	return ok
}

// IsPyIceberg reports whether the engine uses PyIceberg. Either header is enough, because gateways
// replace User-Agent.
func (e Engine) IsPyIceberg() bool {
	_, ok := e.product("pyiceberg")
	return ok || strings.HasPrefix(e.clientVersion, "PyIceberg")
}

// DeletesAfterAnyError reports whether the engine deletes a commit's files unless the commit
// succeeds. Such an engine ignores the body of a successful response, and retries a commit after
// most errors but not after a 502.
//
// DuckDB 1.4 and 1.5 do this, in IcebergTransaction. The fix for later versions is
// https://github.com/duckdb/duckdb-iceberg/pull/1120.
func (e Engine) DeletesAfterAnyError() bool {
	version, _ := e.product("duckdb")
	return strings.HasPrefix(version, "1.4.") || strings.HasPrefix(version, "1.5.")
}

// RepeatsWithoutKey reports whether the engine retries every mutation without a key: after a
// network error, after 30 seconds without a response, and after 408, 429, 500, 503 and 504.
//
// DuckDB 1.5 does this, in HTTPUtil. The result is true for all versions of DuckDB, but see
// RepeatsOnlyBrokenPost.
func (e Engine) RepeatsWithoutKey() bool { return e.IsDuckDB() }

// RepeatsOnlyBrokenPost reports whether the engine resends a POST if its connection breaks, but not
// after any response. DuckDB does this from 2.0 on.
func (e Engine) RepeatsOnlyBrokenPost() bool {
	version, _ := e.product("duckdb")
	return version != "" && !strings.HasPrefix(version, "1.")
}

// RenewsToken reports whether the engine fetches a new token and retries after a 401, provided that
// it has a client secret.
//
// DuckDB 1.5 does this in OAuth2Authorization, and PyIceberg 0.12 in RestCatalog. The result is
// true for all versions of both.
func (e Engine) RenewsToken() bool { return e.IsDuckDB() || e.IsPyIceberg() }

// DeletesAfterExpiredToken reports whether a 401 may make the engine delete a commit's files that
// it would keep after "state unknown".
//
// Java does this, in ErrorHandlers and SnapshotProducer, and so does DuckDB 2.0 if it has no client
// secret. The result is false only for PyIceberg, which keeps its files, and for engines that
// delete them after any error, whose only chance is a new token.
func (e Engine) DeletesAfterExpiredToken() bool { return !e.IsPyIceberg() && !e.DeletesAfterAnyError() }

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

// HasFewRetries reports whether the engine gives up after five retries and waits for Retry-After
// before each, so that short delays would quickly exhaust them.
//
// Java 1.11 and 1.12 do this by default, in ExponentialHttpRequestRetryStrategy. The result is true
// for all versions.
func (e Engine) HasFewRetries() bool { return e.IsJava() }

// EncodesSpaceAsPlus reports whether "+" means a space in the engine's paths. For other engines it
// is a literal plus.
//
// Java does this, because RESTUtil.encodeString encodes names as HTML forms do. The result is true
// for all versions.
func (e Engine) EncodesSpaceAsPlus() bool { return e.IsJava() }

// DecodesSeparator reports whether the engine sends the advertised separator %2E as a plain dot.
//
// PyIceberg does this, in RestCatalog. The result is true for all versions.
func (e Engine) DecodesSeparator() bool { return e.IsPyIceberg() }
