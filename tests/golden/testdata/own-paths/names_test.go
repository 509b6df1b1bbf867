package names

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"reflect"
	"slices"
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
			t.Errorf("%s %s: another API returned %d", c.path, c.body, got)
		}
	}
}

func TestAuthorizeAndFunctionSeeSameLevels(t *testing.T) {
	var authorized, received []string
	guard, err := runtime.NewGuard(nil, runtime.Config{Authorize: func(_ context.Context, req *runtime.Request) error {
		namespace, namespaceErr := req.NamespaceLevels()
		parent, parentErr := req.ParentLevels()
		authorized = append(namespace, parent...)
		return errors.Join(namespaceErr, parentErr)
	}})
	if err != nil {
		t.Fatal(err)
	}
	defer guard.Close(t.Context())
	handler := catalog.Handler(catalog.API{
		GetConfig: func(context.Context, catalog.GetConfigInput) (*catalog.CatalogConfig, error) {
			return &catalog.CatalogConfig{Overrides: map[string]string{"namespace-separator": "%2E"}}, nil
		},
		Inspect:  func(_ context.Context, in catalog.InspectInput) error { received = in.NamespaceLevels(); return nil },
		Children: func(_ context.Context, in catalog.ChildrenInput) error { received = in.ParentLevels(); return nil },
	}, guard)

	for target, want := range map[string][]string{
		"/namespaces/hr%2Epay/usage":  {"hr", "pay"},
		"/namespaces/hr%1Fpay/usage":  {"hr", "pay"},
		"/namespaces?parent=hr.pay":   {"hr", "pay"},
		"/namespaces?parent=hr%1Fpay": {"hr", "pay"},
		"/namespaces?parent=":         nil,
	} {
		status := send(handler, "GET", target, "")
		if status != http.StatusNoContent || !slices.Equal(authorized, want) || !slices.Equal(received, want) {
			t.Errorf("%s: got %d, authorized %q and received %q, want %q", target, status, authorized, received, want)
		}
	}
}

func TestOtherAPIHasNoLevels(t *testing.T) {
	for _, input := range []reflect.Type{reflect.TypeFor[other.InspectInput](), reflect.TypeFor[other.ChildrenInput]()} {
		if input.NumField() != 1 || input.NumMethod() != 0 {
			t.Errorf("%s has %d fields and %d methods", input, input.NumField(), input.NumMethod())
		}
	}
}
