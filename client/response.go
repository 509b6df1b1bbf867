package client

import (
	"bytes"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/onceberg/onceberg/internal/wire/buffered"
	"github.com/onceberg/onceberg/internal/wire/jsonread"
)

const (
	// maxErrorSize is the number of bytes read from an error response.
	maxErrorSize = 64 << 10
	// statusClientClosedRequest is sent by gateways that stop waiting for the server.
	statusClientClosedRequest = 499
	// statusAuthenticationTimeout is defined by Iceberg's spec.
	statusAuthenticationTimeout = 419
	// keyReusedType is Iceberg's error type for a key that was already used for a different
	// request.
	keyReusedType = "IdempotencyKeyReusedException"
	// gravitinoConflictType is Apache Gravitino's error type for a reused key or, together with
	// Retry-After, for a request in progress.
	gravitinoConflictType = "IdempotencyConflictException"
)

// attempt is the result of sending a request once.
type attempt struct {
	response         *http.Response // nil after a network error
	err              error          // why the response is not final; nil if it is
	retry            bool           // a retry may succeed
	mayHaveApplied   bool           // the server may have applied the mutation
	wasResent        bool           // net/http resent it after a connection broke
	truncatedSuccess []byte         // the JSON received before a 200 was cut off
}

// readResponse reads up to limit bytes of a response and calls classify, except for a temporary
// status or a failed read, which are always retryable. The body of a final response remains
// readable, as a streamedBody if it exceeds limit.
func readResponse(response *http.Response, limit int64, classify func(a *attempt, text []byte)) attempt {
	a := attempt{response: response}
	status := response.StatusCode
	body := response.Body
	if isTemporary(status) {
		defer body.Close()
		text, _ := io.ReadAll(io.LimitReader(body, maxErrorSize))
		response.Body = io.NopCloser(bytes.NewReader(text))
		a.err = newStatusError(response, text)
		a.retry = true
		a.mayHaveApplied = status != http.StatusTooEarly && status != http.StatusTooManyRequests
		return a
	}

	if !isSuccess(status) {
		limit = max(limit, maxErrorSize)
	}
	head, err := buffered.Read(response, limit)
	text := head.Bytes()
	if err != nil {
		_ = body.Close()
		a = attempt{err: fmt.Errorf("incomplete response with status %d: %w", status, err), retry: true, mayHaveApplied: true}
		if status == http.StatusOK && strings.Contains(response.Header.Get("Content-Type"), "json") {
			a.truncatedSuccess = append([]byte{}, text...)
		}
		return a
	}
	if int64(len(text)) < limit {
		_ = body.Close()
		response.Body = head
	} else {
		response.Body = streamedBody{io.MultiReader(head, body), body.Close}
	}

	classify(&a, text)
	if a.err != nil {
		_ = response.Body.Close()
	}
	return a
}

// classify decides whether the response to a mutation is final. It is stricter if an earlier
// attempt may have been applied, because a misleading error would make the client delete the files
// of an applied commit.
func (a *attempt) classify(text []byte, mayHaveApplied bool) {
	status := a.response.StatusCode
	if isSuccess(status) {
		if body, isWhole := a.response.Body.(*buffered.Body); isWhole && !isCatalogBody(a.response, body) {
			a.err = &StatusError{Status: status, Unrecognized: true}
			a.retry = true
			a.mayHaveApplied = true
		}
		return
	}
	statusErr := newStatusError(a.response, text)
	switch {
	case isInProgress(a.response, statusErr.Type):
		a.err = statusErr
		a.retry = true
		a.mayHaveApplied = true
	case !mayHaveApplied:
	// These statuses say nothing about the earlier attempt.
	case status < 400 || status >= 500 || isCallerSpecific(status):
		a.err = statusErr
	// These errors reject the key, not the mutation.
	case statusErr.Type == keyReusedType, statusErr.Type == gravitinoConflictType:
		a.err = statusErr
	case statusErr.Unrecognized && !isReplayed(a.response):
		a.err = statusErr
		a.retry = true
	}
}

// classifyConfig decides whether the response to GET /v1/config is final. Errors from the catalog
// are final, while errors from a proxy are retried.
func classifyConfig(a *attempt, text []byte) {
	status := a.response.StatusCode
	if status == http.StatusOK && len(text) < maxConfigSize && isConfig(text) {
		return
	}
	statusErr := newStatusError(a.response, text)
	a.err = statusErr
	if status >= 300 && status <= 399 {
		statusErr.Message = "to follow redirects, first request the configuration through the Transport"
		return
	}
	a.retry = statusErr.Unrecognized && !isCallerSpecific(status)
}

// isTemporary reports whether a retry may get a better response. 501 and 505 are final.
func isTemporary(status int) bool {
	switch status {
	case http.StatusRequestTimeout, http.StatusTooEarly, http.StatusTooManyRequests, statusClientClosedRequest:
		return true
	case http.StatusNotImplemented, http.StatusHTTPVersionNotSupported:
		return false
	}
	return status >= 500
}

// isDeclined reports whether the Iceberg spec or HTTP allows retrying without a key after this
// response.
func isDeclined(response *http.Response) bool {
	switch response.StatusCode {
	case http.StatusTooEarly, http.StatusTooManyRequests:
		return true
	case http.StatusServiceUnavailable:
		return response.Header.Get("Retry-After") != ""
	}
	return false
}

// isRedirect reports whether response tells the caller to resend the same request to another URL.
func isRedirect(response *http.Response) bool {
	return response.StatusCode == http.StatusTemporaryRedirect || response.StatusCode == http.StatusPermanentRedirect
}

// redirectsToGet reports whether clients follow a redirect with this status by sending a GET instead
// of the original request.
func redirectsToGet(status int) bool {
	return status >= http.StatusMovedPermanently && status <= http.StatusSeeOther
}

// isRedirectedToGet reports whether err is a response for which redirectsToGet is true.
func isRedirectedToGet(err error) bool {
	statusErr, ok := errors.AsType[*StatusError](err)
	return ok && redirectsToGet(statusErr.Status)
}

// newRedirectError describes a redirect that must not be followed. It omits the target's query,
// which may contain a token.
func newRedirectError(response *http.Response) *StatusError {
	target := "another URL"
	if u, err := response.Location(); err == nil {
		target = (&url.URL{Scheme: u.Scheme, Host: u.Host, Path: u.Path}).String()
	}
	return &StatusError{
		Status: response.StatusCode,
		Message: fmt.Sprintf("following the redirect to %s would turn the request into a GET; "+
			"use the server's final URL, or redirect with 307 or 308", target),
	}
}

// isCallerSpecific reports whether a status depends on the request's credentials or connection
// rather than on the operation.
func isCallerSpecific(status int) bool {
	switch status {
	case http.StatusUnauthorized, http.StatusForbidden, http.StatusProxyAuthRequired,
		statusAuthenticationTimeout, http.StatusMisdirectedRequest:
		return true
	}
	return false
}

func isSuccess(status int) bool { return status >= 200 && status <= 299 }

// isReplayed reports whether the server replayed the stored response of an earlier attempt.
func isReplayed(response *http.Response) bool {
	return response.Header.Get("Idempotency-Replayed") == "true"
}

// isInProgress reports whether response says that an earlier request with the same key is still
// running. Servers name this error differently (Lakekeeper uses RequestInProgress), so any 409 with
// a similar type counts: clients delete a commit's files after a 409, whereas an unnecessary retry
// is harmless.
func isInProgress(response *http.Response, errorType string) bool {
	if response.StatusCode != http.StatusConflict {
		return false
	}
	if errorType == gravitinoConflictType {
		return response.Header.Get("Retry-After") != ""
	}
	return isInProgressType(errorType)
}

// isStillRunning reports whether err is an in-progress response, whatever its status.
func isStillRunning(err error) bool {
	statusErr, ok := errors.AsType[*StatusError](err)
	return ok && isInProgressType(statusErr.Type)
}

func isInProgressType(errorType string) bool {
	return strings.Contains(strings.ToLower(strings.ReplaceAll(errorType, "_", "")), "inprogress")
}

// isCatalogBody reports whether a successful response's body is JSON or empty, as a catalog's would
// be. Compressed bodies are not checked.
func isCatalogBody(response *http.Response, body *buffered.Body) bool {
	if text := body.Bytes(); len(bytes.TrimSpace(text)) > 0 {
		// Fields validates an object, and saves the proxy from parsing it again.
		return response.Header.Get("Content-Encoding") != "" || body.Fields() != nil || jsonread.ValidStandard(text)
	}
	// If the body is delimited by closing the connection, an empty JSON body means truncation.
	// Decompression hides the length, and doesn't notice that even gzip's header is missing.
	hadLength := response.Uncompressed && !response.Close
	hasMarkedEnd := response.ContentLength >= 0 || len(response.TransferEncoding) > 0 || hadLength
	untilClose := response.ProtoMajor == 1 && !hasMarkedEnd
	return !untilClose || !strings.Contains(response.Header.Get("Content-Type"), "json")
}

// newStatusError parses an error response. It sets Unrecognized unless the body is in Iceberg's
// error format: an "error" object with a type, and a code equal to the status. Some catalogs send
// the code as a string or omit it, and ours can send 500 with a 503; see iceberg.ErrorCode.
func newStatusError(response *http.Response, text []byte) *StatusError {
	e := &StatusError{Status: response.StatusCode, Unrecognized: true}
	var body struct {
		Error struct {
			Message string          `json:"message"`
			Type    string          `json:"type"`
			Code    json.RawMessage `json:"code"`
		} `json:"error"`
	}
	if json.Unmarshal(text, &body) != nil {
		return e
	}
	e.Type = body.Error.Type
	e.Message = body.Error.Message
	code := strings.Trim(string(body.Error.Code), `"`)
	if code == "" || code == "null" {
		e.Unrecognized = !strings.HasSuffix(e.Type, "Exception")
	} else {
		isForOldJava := e.Status == http.StatusServiceUnavailable && code == "500"
		matchesStatus := code == strconv.Itoa(e.Status) || isForOldJava
		e.Unrecognized = e.Type == "" || !matchesStatus
	}
	return e
}

// networkFailure classifies an attempt that got no response. connected reports whether the request
// obtained a connection to the server.
func networkFailure(err error, connected bool) attempt {
	_, isCertificateError := errors.AsType[*tls.CertificateVerificationError](err)
	_, isRecordError := errors.AsType[tls.RecordHeaderError](err)
	isTLSError := isCertificateError || isRecordError || errors.Is(err, http.ErrSchemeMismatch)
	op, ok := errors.AsType[*net.OpError](err)
	isDialError := ok && op.Op == "dial"
	failedToConnect := isDialError || isTLSError
	return attempt{err: err, retry: !isTLSError, mayHaveApplied: connected || !failedToConnect}
}
