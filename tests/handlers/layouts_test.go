package handlers

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/codec"
)

// basesWithoutPrefix are what other specs use in place of /v1/{prefix}.
var basesWithoutPrefix = []string{"", "/v1", "/v1/{catalog}", "/api/v1/catalogs/{catalog}"}

func TestNamesAreCheckedWithoutPrefix(t *testing.T) {
	t.Parallel()
	for _, base := range basesWithoutPrefix {
		rename := &runtime.Rule{Effect: "rename", Name: "source-and-destination", Load: base + "/namespaces/{ns}/tables/{table}"}
		for _, test := range []struct {
			id        string
			rule      *runtime.Rule
			ambiguous int
		}{
			{"move", rename, http.StatusBadRequest},
			{"renameTable", nil, http.StatusBadRequest},
			// These two belong to a non-Iceberg API.
			{"move", nil, http.StatusNoContent},
			{"renameTable", &runtime.Rule{Effect: "unknown"}, http.StatusNoContent},
		} {
			op := &runtime.Operation{ID: test.id, Method: http.MethodPost, Path: base + "/tables/rename", Rule: test.rule}
			for body, want := range map[string]int{
				`{"source":{"namespace":["hr","pay"],"name":"a"}}`:             http.StatusNoContent,
				`{"source":{"namespace":["hr\u001fpay"]}}`:                     test.ambiguous,
				`{"source":{"namespace":["hr"]},"Source":{"namespace":["x"]}}`: test.ambiguous,
			} {
				if w := serveRawJSON(t, runtime.Config{}, op, "", body); w.Code != want {
					t.Errorf("%s %s %s: got %d %s, want %d", op.ID, op.Path, body, w.Code, w.Body, want)
				}
			}
		}
	}
}

func TestAuthorizeSeesParentWithoutPrefix(t *testing.T) {
	t.Parallel()
	for _, base := range basesWithoutPrefix {
		var parent []string
		config := runtime.Config{Authorize: func(_ context.Context, req *runtime.Request) (err error) {
			parent, err = req.ParentLevels()
			return err
		}}
		op := &runtime.Operation{ID: "listNamespaces", Method: http.MethodGet, Path: base + "/namespaces"}
		serveRawJSON(t, config, op, "?parent=hr%1Fpay", "{}")
		if !slices.Equal(parent, []string{"hr", "pay"}) {
			t.Errorf("%s: Authorize saw parent %q, want [hr pay]", op.Path, parent)
		}
	}
}

// serveRawJSON sends one request to a handler that decodes its body as generated code does.
func serveRawJSON(t *testing.T, config runtime.Config, op *runtime.Operation, query, body string) *httptest.ResponseRecorder {
	t.Helper()
	guard, err := runtime.NewGuard(nil, config)
	if err != nil {
		t.Fatal(err)
	}
	defer guard.Close(t.Context())
	handler := guard.Handler(op, op.Path, func(w http.ResponseWriter, r *http.Request) error {
		request := codec.NewRequest(r, codec.CheckerFor(nil))
		request.Body[json.RawMessage]("")
		if err := request.Err(); err != nil {
			return err
		}
		w.WriteHeader(http.StatusNoContent)
		return nil
	})
	target := strings.ReplaceAll(op.Path, "{catalog}", "main") + query
	r := httptest.NewRequestWithContext(t.Context(), op.Method, target, strings.NewReader(body))
	r.Header.Set("Content-Type", "application/json")
	w := httptest.NewRecorder()
	handler.ServeHTTP(w, r)
	return w
}
