package runtime_test

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/onceberg/onceberg/runtime"
)

const (
	indexesPath = "/v1/namespaces/ns/indexes"
	indexBody   = `{"metadata":{"index-uuid":"u"},"metadata-location":"s3://w/1"}`
)

// newIndexServer returns a server whose creation of an index has a derived rule. load may be nil.
func newIndexServer(t *testing.T, create runtime.Handler, load http.HandlerFunc) *testServer {
	const collection = "/v1/{prefix}/namespaces/{namespace}/indexes"
	server, mux := newServer(t, create, func(c *runtime.Config) { c.ConsistentReads = true }), http.NewServeMux()
	mux.HandleFunc("POST "+indexesPath, func(w http.ResponseWriter, r *http.Request) {
		if err := server.handle(w, r); err != nil {
			runtime.WriteError(w, r, err)
		}
	})
	if load != nil {
		mux.Handle("GET "+indexesPath+"/t", load)
	}
	server.http = runtime.Protect(mux, server.guard, &runtime.Operation{
		ID: "createIndex", Method: http.MethodPost, Path: collection, Idempotent: true, KeyHeader: keyHeader,
		Secrets: []runtime.Secret{{Pointer: "/token"}},
		Rule:    &runtime.Rule{Effect: "create", Name: "body", Load: collection + "/{index}", UUID: "index-uuid", Returns: []string{"*"}},
	})
	return server
}

// The server may have given the new index another name, because the requested name was in use.
func TestDerivedCreateIsNeverRerun(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := newIndexServer(t, respondWith(502, `{}`), func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, indexBody) })
		r := request{path: indexesPath, key: newKey()}
		server.send(r)
		server.send(r).wantError(500, runtime.TypeStateUnknown)
		server.wantRuns(1)
	})
}

func TestDerivedRuleReplaysWithoutItsLoad(t *testing.T) {
	t.Parallel()
	large := strings.Replace(indexBody, `"u"`, `"u","text":"`+strings.Repeat("x", 40<<10)+`"`, 1)
	synctest.Test(t, func(t *testing.T) {
		server := newIndexServer(t, respondWith(200, large), nil)
		r := request{path: indexesPath, key: newKey()}
		server.send(r).want(200, large)
		server.send(r).wantReplay(200, large)
	})
}

func TestAdditionToIcebergNeverGetsPartialSuccess(t *testing.T) {
	t.Parallel()
	with := func(fields string) string { return strings.TrimSuffix(indexBody, "}") + "," + fields + "}" }
	const config = `"config":{"s3.session-token":"hidden"}`
	property := strings.Replace(indexBody, `"u"`, `"u","s3.secret-access-key":"hidden"`, 1)
	for name, test := range map[string]struct{ body, load, replay string }{ // "" is no load, or an error
		"load has a new token":      {with(`"token":"hidden"`), with(`"token":"new"`), with(`"token":"new"`)},
		"load has no token":         {with(`"token":"hidden"`), indexBody, ""},
		"load has one of two":       {with(config + `,"token":"hidden"`), with(config), ""},
		"token without a load":      {with(`"token":"hidden"`), "", ""},
		"property without a load":   {property, "", ""},
		"load has the property":     {property, property, property},
		"no object that could load": {`{"token":"hidden"}`, indexBody, `{"token":"hidden"}`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				var load http.HandlerFunc
				if test.load != "" {
					load = func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, test.load) }
				}
				server := newIndexServer(t, respondWith(200, test.body), load)
				r := request{path: indexesPath, key: newKey(), header: bearer("a"), ctx: runtime.WithPrincipal(t.Context(), "ann")}
				server.send(r).want(200, test.body)
				server.wantNoSecretIn(r.key)
				if got := server.send(r); test.replay == "" {
					got.wantError(500, "InternalServerException")
				} else {
					got.wantReplay(200, test.replay)
				}
				server.wantRuns(1)
			})
		})
	}
}

func TestRouteNotFoundCountsAsUnimplementedLoad(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := newIndexServer(t, respondWith(200, indexBody), func(w http.ResponseWriter, r *http.Request) {
			runtime.WriteError(w, r, runtime.RouteNotFound(r))
		})
		r := request{path: indexesPath, key: newKey(), ctx: runtime.WithPrincipal(t.Context(), "alice")}
		server.send(r).want(200, indexBody)
		server.send(r).wantReplay(200, indexBody)
	})
}
