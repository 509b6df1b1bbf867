package codec

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/runtime"
)

func TestAdapterChecksRawJSON(t *testing.T) {
	t.Parallel()
	operations := []*runtime.Operation{{ID: "load", Method: http.MethodGet, Path: "/a", Status: http.StatusOK}}
	for raw, want := range map[string]string{`{ "a": 1 }`: `{"a":1}`, `{"a":`: `"code":500`, ``: `"code":500`} {
		var api struct {
			Load func(context.Context, struct{}) (json.RawMessage, error)
		}
		api.Load = func(context.Context, struct{}) (json.RawMessage, error) { return json.RawMessage(raw), nil }
		response := httptest.NewRecorder()
		NewRouter(Routes(api, operations, nil, nil)).ServeHTTP(response, httptest.NewRequest(http.MethodGet, "/a", nil))
		if !strings.Contains(response.Body.String(), want) {
			t.Errorf("%q: %d %s", raw, response.Code, response.Body)
		}
	}
}
