package iceberg

import (
	"fmt"
	"net/http"
	"strings"
)

// Engine identifies the client that sent a request. Clients change their headers and their retries
// with each release, so an unknown client gets the response that is safe for every client, and only
// a recognized one may get another. Each trait's comment says why its default is the safe one. Any
// client can forge its headers, so no trait may grant access to data.
//
// tests/matrix models each engine, and `make interop` verifies the traits against the real ones.
type Engine struct{ userAgent, clientVersion string }

// EngineOf identifies the engine from a request's headers.
func EngineOf(h http.Header) Engine {
	return Engine{h.Get("User-Agent"), h.Get("X-Client-Version")}
}

// product returns the version of a product in the User-Agent. The spec lets other products come
// first, and tells servers to ignore comments, which are in parentheses.
func (e Engine) product(name string) (version string, ok bool) {
	depth := 0
	for token := range strings.FieldsSeq(e.userAgent) {
		product, version, _ := strings.Cut(token, "/")
		if depth <= 0 && strings.EqualFold(product, name) {
			return strings.TrimPrefix(version, "v"), true
		}
		depth += strings.Count(token, "(") - strings.Count(token, ")")
	}
	return "", false
}

func (e Engine) hasProduct(name string) bool {
	_, ok := e.product(name)
	return ok
}

func (e Engine) javaVersion() (version string, ok bool) {
	if version, ok := strings.CutPrefix(e.clientVersion, "Apache Iceberg "); ok {
		return version, true
	}
	return e.product("iceberg-java")
}

// isJava reports whether the engine uses Iceberg's Java library, as Spark, Flink and Trino do.
func (e Engine) isJava() bool {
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

// ResendsDropAfterServerError reports whether the engine may resend a DELETE, without a key, after the
// proxy has reported its outcome as unknown. Java does this from 1.10 on, in
// ExponentialHttpRequestRetryStrategy.
//
// The default is false, so the proxy never gives a later drop the key of an earlier one.
func (e Engine) ResendsDropAfterServerError() bool { return e.MayBeJava() && !e.isJavaBefore(10) }

// MayBeJava reports whether the engine uses Iceberg's Java library, or at least its HTTP client,
// which is all that shows behind a gateway that removes X-Client-Version.
func (e Engine) MayBeJava() bool { return e.isJava() || e.hasProduct("Apache-HttpClient") }

// IsDuckDB reports whether the engine is DuckDB.
func (e Engine) IsDuckDB() bool { return e.hasProduct("duckdb") }

// IsPyIceberg reports whether the engine uses PyIceberg. Either header is enough, because gateways
// replace User-Agent.
func (e Engine) IsPyIceberg() bool {
	return e.hasProduct("pyiceberg") || strings.HasPrefix(e.clientVersion, "PyIceberg")
}

// AcceptsBareSuccess reports whether the engine judges a commit by the status alone, so that a
// success needs no table in its body. All versions of DuckDB do.
//
// The default is false, because another client might fail to parse such a response and clean up. It
// gets "state unknown" instead.
func (e Engine) AcceptsBareSuccess() bool { return e.IsDuckDB() }

// DeletesAfterAnyError reports whether the engine deletes a commit's files unless the commit
// succeeds. Such an engine retries a commit after most errors, but not after a 502. DuckDB 1.4 and
// 1.5 do this, in IcebergTransaction; the fix is https://github.com/duckdb/duckdb-iceberg/pull/1120.
//
// The default is false, because no error is safe for such an engine, and what gives it another
// chance, such as a 401, would make other clients delete their files.
func (e Engine) DeletesAfterAnyError() bool {
	version, _ := e.product("duckdb")
	return strings.HasPrefix(version, "1.4.") || strings.HasPrefix(version, "1.5.")
}

// RepeatsWithoutKey reports whether the engine retries mutations without a key. DuckDB 1.5 does so
// in HTTPUtil: after a network error, after 30 seconds without a response, and after 408, 429, 500,
// 503 and 504. The result is true for all versions of DuckDB, but see RepeatsOnlyBrokenPost.
//
// The default is false, so the proxy neither invites nor makes a resend that the client might not
// make on a direct connection.
func (e Engine) RepeatsWithoutKey() bool { return e.IsDuckDB() }

// RepeatsOnlyBrokenPost reports whether the engine resends a POST if its connection breaks, but not
// after any response, although it resends a DELETE even after a 502. DuckDB does this from 2.0 on.
//
// The default is false, so the proxy doesn't resend a mutation without a key on the client's behalf.
func (e Engine) RepeatsOnlyBrokenPost() bool {
	version, _ := e.product("duckdb")
	return version != "" && !strings.HasPrefix(version, "1.")
}

// RenewsToken reports whether the engine fetches a new token and retries after a 401, provided that
// it has a client secret. All versions of DuckDB do so in OAuth2Authorization, and of PyIceberg in
// RestCatalog.
//
// The default is false, so the proxy reports an unknown outcome instead of a 401 that would look
// like a failure, and never gives a later request the key of an earlier one.
func (e Engine) RenewsToken() bool { return e.IsDuckDB() || e.IsPyIceberg() }

const keyKeeper = "onceberg-proxy"

// MarkKeyKept tells the server that the proxy will restore the key if the engine replaces it. It
// extends both headers that identify PyIceberg, because a gateway may replace either.
func MarkKeyKept(h http.Header) {
	for _, name := range []string{"User-Agent", "X-Client-Version"} {
		if value := h.Get(name); value != "" {
			h.Set(name, value+" "+keyKeeper)
		}
	}
}

// ReplacesKeyAfterRenewal reports whether a 401 or 419 makes the engine repeat any request under a new
// key, so that a drop could run twice. PyIceberg does this, in RestCatalog, unless the proxy restores
// the first key.
//
// The default is false, because the spec tells clients to keep their key, and they need the 401 to
// renew their token.
func (e Engine) ReplacesKeyAfterRenewal() bool {
	return e.IsPyIceberg() && !e.hasProduct(keyKeeper) && !strings.HasSuffix(e.clientVersion, keyKeeper)
}

// DeletesAfterExpiredToken reports whether a 401 may make the engine delete a commit's files that
// it would keep after "state unknown". Java does this, in ErrorHandlers and SnapshotProducer, and
// so does DuckDB 2.0 if it has no client secret.
//
// The default is true, so a commit that may have been applied gets no 401. The exceptions are
// PyIceberg, which keeps its files, and engines whose only chance is a new token.
func (e Engine) DeletesAfterExpiredToken() bool { return !e.IsPyIceberg() && !e.DeletesAfterAnyError() }

// DeletesAfterUnavailable reports whether the engine may delete a commit's files if the last
// response's body has the code 503. Java does this before 1.10, in ErrorHandlers, and before 1.10.2
// if the commit creates the table.
//
// The default is true, because a gateway can hide Java's headers, and the code 500 makes no
// client delete files. The exceptions are Java from 1.11 on, PyIceberg and DuckDB.
func (e Engine) DeletesAfterUnavailable() bool {
	if e.isJava() {
		return e.isJavaBefore(11)
	}
	return !e.IsPyIceberg() && !e.IsDuckDB()
}

// ResendsAfterBadGateway reports whether the engine resends a POST without a key after a 502, 503
// or 504, but not after a 500 or a broken connection. Java 1.5.1 to 1.9.1 do this, in
// ExponentialHttpRequestRetryStrategy. The result is also true for 1.5.0 and 1.9.2, which resend
// after neither a 500 nor a 502.
//
// The default is false, which makes the proxy report an unknown outcome with 502, as any gateway
// would. No client deletes more after that than after a 500, which makes DuckDB 1.5 resend.
func (e Engine) ResendsAfterBadGateway() bool { return e.isJavaBefore(10) && !e.isJavaBefore(5) }

// HasFewRetries reports whether the engine gives up after five retries and waits for Retry-After
// before each, so that short delays would quickly exhaust them. Java does this by default, in
// ExponentialHttpRequestRetryStrategy.
//
// The default is false, which affects only timing: a client that runs out of retries is left with a
// 503, and keeps its files.
func (e Engine) HasFewRetries() bool { return e.isJava() }

// EncodesSpaceAsPlus reports whether "+" means a space in the engine's paths. It does for Java,
// because RESTUtil.encodeString encodes names as HTML forms do.
//
// The default is false, because a plus is literal in a standard path. Reading it as a space would
// send a client's request for "a+b" to the table "a b".
func (e Engine) EncodesSpaceAsPlus() bool { return e.isJava() }

// DecodesSeparator reports whether the engine sends the advertised separator %2E as a plain dot, as
// PyIceberg does in RestCatalog.
//
// The default is false, because for other clients a dot is part of a name. Splitting there would
// send a request for the namespace "a.b" to the child b of a.
func (e Engine) DecodesSeparator() bool { return e.IsPyIceberg() }
