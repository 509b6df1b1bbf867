package names

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/runtime"

	"golden.test/catalog"
	"golden.test/other"
)

func send(handler http.Handler, method, target, body string) int {
	w := httptest.NewRecorder()
	r := httptest.NewRequest(method, "/v1/admin"+target, strings.NewReader(body))
	r.Header.Set("Content-Type", "application/json")
	handler.ServeHTTP(w, r)
	return w.Code
}

func accept[Input any](context.Context, Input) error { return nil }

func TestOnlyCatalogRejectsAmbiguousBodies(t *testing.T) {
	catalogHandler := catalog.Handler(catalog.API{Compact: accept[catalog.CompactInput], Rename: accept[catalog.RenameInput]}, nil)
	otherHandler := other.Handler(other.API{Compact: accept[other.CompactInput], Rename: accept[other.RenameInput]}, nil)
	for _, c := range []struct {
		path, body string
		want       int
	}{
		{"/compact", `{"namespace":["hr","pay"]}`, http.StatusNoContent},
		{"/compact", `{"namespace":["hr\u001fpay"]}`, http.StatusBadRequest},
		{"/compact", `{"source":{},"Source":{}}`, http.StatusNoContent},
		{"/tables/rename", `{"source":{},"Source":{}}`, http.StatusBadRequest},
	} {
		if got := send(catalogHandler, "POST", c.path, c.body); got != c.want {
			t.Errorf("%s %s: got %d, want %d", c.path, c.body, got, c.want)
		}
		if got := send(otherHandler, "POST", c.path, c.body); got != http.StatusNoContent {
			t.Errorf("%s %s: the non-Iceberg API returned %d", c.path, c.body, got)
		}
	}
}

// The name checks must not change the inputs of existing functions, or make them depend on GetConfig.
func TestInputsStayAsDeclared(t *testing.T) {
	handler := catalog.Handler(catalog.API{
		GetConfig: func(context.Context, catalog.GetConfigInput) (*catalog.CatalogConfig, error) {
			return nil, runtime.Errorf(http.StatusServiceUnavailable, "", "unavailable")
		},
		Inspect: func(_ context.Context, in catalog.InspectInput) error {
			if in != catalog.InspectInput(other.InspectInput{Namespace: "hr.pay"}) {
				t.Errorf("got %+v", in)
			}
			return nil
		},
		Children: func(_ context.Context, in catalog.ChildrenInput) error {
			if other.ChildrenInput(in).Parent == nil {
				t.Error("the parent is missing")
			}
			return nil
		},
	}, nil)
	for _, target := range []string{"/namespaces/hr.pay/usage", "/namespaces?parent=hr.pay", "/namespaces?parent="} {
		if status := send(handler, "GET", target, ""); status != http.StatusNoContent {
			t.Errorf("%s: got %d", target, status)
		}
	}
}
