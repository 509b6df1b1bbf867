package codec

import (
	"encoding/json"
	"math"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/onceberg/onceberg/runtime"
)

func TestRespond(t *testing.T) {
	t.Parallel()
	request, op := httptest.NewRequest("GET", "/", nil), &runtime.Operation{Status: 200}
	text := "ü"
	all := []string{"application/vnd.item+json", "text/plain; charset=utf-8", "image/png"}
	for _, test := range []struct {
		result     any
		mediaTypes []string
		mediaType  string
		body       string
	}{
		{map[string]any{"a": "<&>", "n": json.Number("9007199254740993"), "list": []int{}}, nil, "application/json", `{"a":"<&>","list":[],"n":9007199254740993}` + "\n"},
		{&item{}, all, "application/vnd.item+json", `{"name":""}` + "\n"},
		{text, nil, "application/json", `"ü"` + "\n"},
		{text, all, "text/plain; charset=utf-8", "ü"},
		{&text, all, "text/plain; charset=utf-8", "ü"},
		{[]byte("\x00\xff"), all, "image/png", "\x00\xff"},
		{[]byte("\x00\xff"), []string{"*/*"}, "application/octet-stream", "\x00\xff"},
		{&[]byte{1}, all, "image/png", "\x01"},
	} {
		response := httptest.NewRecorder()
		err := Respond(response, request, op, test.result, test.mediaTypes...)
		if mediaType := response.Header().Get("Content-Type"); err != nil || mediaType != test.mediaType || response.Body.String() != test.body {
			t.Errorf("Respond(%v) wrote %s %q and returned %v, want %s %q", test.result, mediaType, response.Body, err, test.mediaType, test.body)
		}
	}
	for _, result := range []any{[]any{1, math.Inf(1)}, (*item)(nil), nil, json.RawMessage{}} {
		response := httptest.NewRecorder()
		if err := Respond(response, request, op, result); err == nil || response.Body.Len() > 0 {
			t.Errorf("Respond(%v) wrote %q and returned %v, want no body and an error", result, response.Body, err)
		}
	}
}

func TestRespondOneOfKeepsChosenStatus(t *testing.T) {
	t.Parallel()
	var guard *runtime.Guard
	op := &runtime.Operation{Method: "GET", Path: "/a", Status: 200}
	handler := guard.Handler(op, op.Path, func(w http.ResponseWriter, r *http.Request) error {
		runtime.SetStatus(r.Context(), 202)
		return RespondOneOf(w, r, op, nil, []Success{{Status: 200}, {Status: 202}})
	})
	response := httptest.NewRecorder()
	handler.ServeHTTP(response, httptest.NewRequest("GET", "/a", nil))
	if response.Code != 202 {
		t.Errorf("GET returned %d, want 202", response.Code)
	}
}
