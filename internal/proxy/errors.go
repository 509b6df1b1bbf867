package proxy

import (
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strings"

	"github.com/onceberg/onceberg/client"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/runtime"
)

const maxErrorSize = 64 << 10

// writeFailure responds to a request that got no final response from the catalog.
func (p *Handler) writeFailure(w http.ResponseWriter, r *http.Request, err error) {
	failure, isFromRetries := errors.AsType[*client.Error](err)
	if isFromRetries && failure.NotApplied { // an engine with its own key knows what it sent before
		failure.StateUnknown = false
	}
	p.log.Warn("request failed", "method", r.Method, "path", r.URL.EscapedPath(), "error", err)
	message := "onceberg proxy: " + strings.TrimPrefix(err.Error(), "client: ")
	switch {
	case !isFromRetries:
		writeError(w, r, unknownOutcomeStatus(r, &client.Error{Cause: err}), "ServiceFailureException", message)
	// The engine may safely retry, which rechecks the table.
	case errors.Is(err, client.ErrUnresolved):
		writeError(w, r, http.StatusInternalServerError, runtime.TypeStateUnknown, message)
	case failure.StateUnknown:
		writeError(w, r, unknownOutcomeStatus(r, failure), runtime.TypeStateUnknown, message)
	case errors.Is(err, client.ErrBodyTooLarge):
		writeError(w, r, http.StatusRequestEntityTooLarge, "BadRequestException", message)
	default:
		w.Header().Set("Retry-After", "1")
		writeError(w, r, http.StatusServiceUnavailable, "ServiceUnavailableException", message)
	}
}

// unknownOutcomeStatus returns the status for a request that may have been applied. The status must
// not cause a resend that the engine wouldn't make on a direct connection: DuckDB resends after a
// 500, and some Java versions after a 502.
func unknownOutcomeStatus(r *http.Request, failure *client.Error) int {
	engine := iceberg.EngineOf(r.Header)
	switch {
	// The name is free or has another object, and DuckDB 2.0 would resend its drop after any 5xx.
	case engine.RepeatsOnlyBrokenPost() && r.Method == http.MethodDelete && failure.Key == "" && failure.Reason == nil:
		return http.StatusFailedDependency
	case !engine.ResendsAfterBadGateway():
		return http.StatusBadGateway
	case failure.Key != "": // the proxy has already retried, and a resend would get a new key
		return http.StatusInternalServerError
	case r.Method != http.MethodPost:
		return http.StatusBadGateway
	}
	if last, ok := errors.AsType[*client.StatusError](failure.Cause); ok {
		switch last.Status {
		case http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
			return http.StatusBadGateway
		}
	}
	return http.StatusInternalServerError
}

// rewriteUnavailable gives a 503 the code that its engine needs; see [iceberg.ErrorCode]. It keeps
// the type and message of an Iceberg error, and replaces any other body, such as a gateway's HTML.
func rewriteUnavailable(response *http.Response) {
	code := iceberg.ErrorCode(response.Request, response.StatusCode)
	if code == response.StatusCode {
		return
	}
	var body object
	_ = json.NewDecoder(io.LimitReader(response.Body, maxErrorSize)).Decode(&body) // may not be JSON
	original := body.child("error")
	errorType := cmp.Or(original.text("type"), "ServiceUnavailableException")
	message := cmp.Or(original.text("message"), "onceberg proxy: the catalog or its gateway returned 503")

	replaceBody(response, errorBody(code, errorType, message))
	response.Header.Set("Content-Type", "application/json")
	response.Header.Del("Content-Encoding")
}

func writeError(w http.ResponseWriter, r *http.Request, status int, errorType, message string) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_, _ = w.Write(errorBody(iceberg.ErrorCode(r, status), errorType, message)) // the engine may have disconnected
}

func errorBody(code int, errorType, message string) []byte {
	body := map[string]generated.ErrorModel{"error": {Code: int64(code), Type: errorType, Message: message}}
	text, _ := json.Marshal(body) // cannot fail on these types
	return append(text, '\n')
}
