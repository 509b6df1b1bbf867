package client_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/onceberg/onceberg/client"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/codec"
)

// route sends a request, and returns the operation that it was keyed for and the server that the
// Transport fetched the configuration from. knownServer is optional.
func route(t *testing.T, method, url, knownServer string) (operation, server string) {
	t.Helper()
	transport := newTransport(t, created)
	if knownServer != "" {
		if _, err := transport.getConfig(t, knownServer+"/v1/config"); err != nil {
			t.Fatal(err)
		}
		transport.network.configRequests = nil
	}
	request := newPost(t, url)
	request.Method = method
	if _, _, err := transport.send(t, request); err != nil {
		t.Fatal(err)
	}
	if len(transport.attempts) == 0 {
		return "", ""
	}
	if len(transport.network.configRequests) > 0 {
		server = strings.TrimSuffix(transport.network.configRequests[0].url, "/v1/config")
	}
	return transport.attempts[0].Operation.ID, server
}

func TestRoutes(t *testing.T) {
	t.Parallel()
	const host = "http://h"
	for _, test := range []struct{ method, path, operation, serverPath string }{
		{"POST", "/v1/namespaces", "createNamespace", ""},
		{"POST", "/v1/p/namespaces", "createNamespace", ""},
		{"POST", "/v1/p%2Fq/namespaces", "createNamespace", ""},
		{"POST", "/v1/p/q/r/namespaces", "createNamespace", ""},
		{"POST", "/v1/namespaces/namespaces", "createNamespace", ""}, // the prefix is "namespaces"
		{"DELETE", "/v1/namespaces/namespaces", "dropNamespace", ""},
		{"DELETE", "/v1/namespaces/a%1Fb", "dropNamespace", ""},
		{"DELETE", "/v1/namespaces/a%2Fb", "dropNamespace", ""},
		{"DELETE", "/v1/namespaces/a%252Fb", "dropNamespace", ""},
		{"DELETE", "/v1/namespaces/caf%C3%A9+x", "dropNamespace", ""},
		{"POST", "/v1/namespaces/a/properties", "updateProperties", ""},
		{"POST", "/v1/namespaces/a/tables", "createTable", ""},
		{"POST", "/v1/namespaces/a/tables/t", "updateTable", ""},
		{"POST", "/v1/namespaces/a/tables/rename", "updateTable", ""},
		{"POST", "/v1/tables/rename", "renameTable", ""},
		{"POST", "/v1/p/tables/rename", "renameTable", ""},
		{"POST", "/v1/transactions/commit", "commitTransaction", ""},
		{"POST", "/v1/namespaces/a/views", "createView", ""},
		{"POST", "/v1/namespaces/a/register-view", "registerView", ""},
		{"DELETE", "/v1/namespaces/a/tables/t/plan/p", "cancelPlanning", ""},
		{"DELETE", "/v1/namespaces/a/tables/t", "dropTable", ""},

		{"POST", "/api/catalog/v1/wh/namespaces", "createNamespace", "/api/catalog"},
		{"POST", "/api/v1/catalog/v1/wh/namespaces", "createNamespace", "/api/v1/catalog"},
		{"POST", "/iceberg/v1/restcatalog/v1/projects/p/catalogs/c/namespaces", "createNamespace", "/iceberg/v1/restcatalog"},
		{"POST", "/iceberg/v1/catalogs/123/namespaces/a/tables", "createTable", "/iceberg"},
		{"POST", "/v1/namespaces/v1/tables", "createTable", ""},
		{"DELETE", "/v1/namespaces/v1", "dropNamespace", ""},
		{"DELETE", "/v1/v1/namespaces/v1/tables/v1", "dropTable", "/v1"},

		{"POST", "/v1/p/namespaces/a/tables/t/metrics", "", ""},
		{"POST", "/v1/p/namespaces/a/tables/t/sign", "", ""},
		{"POST", "/v1/p/q/namespaces/a/tables/t/sign", "", ""},
		{"POST", "/v1/namespaces/namespaces/tables/tables/sign", "", ""},
		{"POST", "/v1/%6eamespaces", "", ""},
		{"POST", "/", "", ""},
		{"POST", "", "", ""},
		{"PATCH", "/v1/namespaces", "", ""},
	} {
		operation, server := route(t, test.method, host+test.path, "")
		if want := host + test.serverPath; operation != test.operation || operation != "" && server != want {
			t.Errorf("%s %s: %q at %q; want %q at %q", test.method, test.path, operation, server, test.operation, want)
		}
	}
}

// If a path is ambiguous, a server whose configuration is known takes precedence.
func TestKnownServerRoutes(t *testing.T) {
	t.Parallel()
	for _, test := range []struct{ method, path, knownServer, operation string }{
		{"DELETE", "/v1/v1/namespaces/v1/tables/v1", "http://h", "dropTable"},
		{"DELETE", "/v1/v1/namespaces/v1/tables/v1", "http://h/v1", "dropTable"},
		{"DELETE", "/v1/namespaces/v1/namespaces/x", "http://h", "dropNamespace"},
		{"POST", "/v1/p/namespaces/v1/tables/rename", "http://h", "updateTable"},
	} {
		operation, server := route(t, test.method, "http://h"+test.path, test.knownServer)
		if operation != test.operation || server != "" {
			t.Errorf("%s at %s: %q, configuration requested from %q", test.path, test.knownServer, operation, server)
		}
	}
}

// The Transport and the generated router find the same operation for each path.
func TestRoutesMatchRouter(t *testing.T) {
	t.Parallel()
	var found *runtime.Operation
	routes := generated.Routes(generated.API{}, nil)
	for i, r := range routes {
		routes[i].Handler = http.HandlerFunc(func(http.ResponseWriter, *http.Request) { found = r.Operation })
	}
	router := codec.NewRouter(routes)
	rapid.Check(t, func(rt *rapid.T) {
		op := rapid.SampledFrom(generated.Operations).Draw(rt, "operation")
		segments := strings.Split(op.Path, "/")[1:]
		if rapid.Bool().Draw(rt, "no prefix") && len(segments) > 1 && segments[1] == "{prefix}" {
			segments = append(segments[:1:1], segments[2:]...)
		}
		for i, s := range segments {
			if s[0] == '{' {
				segments[i] = rapid.SampledFrom([]string{
					"a", "namespaces", "tables", "views", "rename", "plan", "register", "a%2Fb", "%25", "properties", "commit",
				}).Draw(rt, "segment")
			}
		}
		path := "/" + strings.Join(segments, "/")
		method := rapid.SampledFrom([]string{op.Method, http.MethodPost, http.MethodDelete}).Draw(rt, "method")
		found = nil
		router.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(method, path, http.NoBody))
		if found == nil {
			return // no such method
		}
		want := ""
		if found.Idempotent {
			want = found.ID
		}
		if got, _ := route(t, method, "http://h"+path, "http://h"); got != want {
			rt.Errorf("%s %s: %q; the router finds %q (%s)", method, path, got, want, found.Path)
		}
	})
}

// Fixed segments take precedence over parameters.
func TestFixedSegments(t *testing.T) {
	t.Parallel()
	var operations []*runtime.Operation
	for _, path := range []string{"/v1/{prefix}/things/{thing}", "/v1/{prefix}/things/all", "/v1/{prefix}/{kind}/all"} {
		operations = append(operations, &runtime.Operation{ID: path, Method: "POST", Path: path, Idempotent: true, KeyHeader: generated.KeyHeader})
	}
	for path, want := range map[string]int{"/v1/things/all": 1, "/v1/things/x": 0, "/v1/p/q/x/all": 2} {
		transport := newTransportWith(t, func(o *client.Options) { o.Operations = operations }, created)
		if _, _, err := transport.send(t, newPost(t, "http://h"+path)); err != nil || transport.attempts[0].Operation != operations[want] {
			t.Errorf("%s: %+v %v; want %s", path, transport.attempts, err, operations[want].Path)
		}
	}
}
