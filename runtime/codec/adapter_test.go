package codec

import (
	"context"
	"encoding/json"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/runtime"
)

func TestAdapterChecksRawJSON(t *testing.T) {
	t.Parallel()
	operation := &runtime.Operation{ID: "load", Method: http.MethodGet, Path: "/a", Status: http.StatusOK}
	for raw, cause := range map[string]string{`{ "a": 1 }`: "", `{"a":`: "unexpected end of JSON input", ``: "a json.RawMessage is empty"} {
		var api struct {
			Load func(context.Context, struct{}) (json.RawMessage, error)
		}
		api.Load = func(context.Context, struct{}) (json.RawMessage, error) { return json.RawMessage(raw), nil }
		response, log := getWithLog(t, api, operation)
		if cause != "" {
			expectFailure(t, response, log, cause)
		} else if !strings.Contains(response.Body.String(), `{"a":1}`) {
			t.Errorf("raw JSON %q produced %d %s, want a body containing {\"a\":1}", raw, response.Code, response.Body)
		}
	}
}

// getWithLog serves a GET request for an operation, and returns the response and the log.
func getWithLog(t *testing.T, api any, op *runtime.Operation) (*httptest.ResponseRecorder, string) {
	t.Helper()
	var log strings.Builder
	guard, err := runtime.NewGuard(nil, runtime.Config{Logger: slog.New(slog.NewTextHandler(&log, nil))})
	if err != nil {
		t.Fatal(err)
	}
	defer guard.Close(t.Context())
	response := httptest.NewRecorder()
	NewRouter(Routes(api, []*runtime.Operation{op}, nil, guard)).ServeHTTP(response, httptest.NewRequest(http.MethodGet, op.Path, nil))
	return response, log.String()
}

// expectFailure checks the error type of a 500. It also checks the logged cause, because a panic
// produces the same type.
func expectFailure(t *testing.T, response *httptest.ResponseRecorder, log, cause string) {
	t.Helper()
	hasType := strings.Contains(response.Body.String(), `"type":"InternalServerException","code":500`)
	if response.Code != http.StatusInternalServerError || !hasType || !strings.Contains(log, cause) {
		t.Errorf("request returned %d %s and logged %q, want a 500 InternalServerException with cause %q", response.Code, response.Body, log, cause)
	}
}
