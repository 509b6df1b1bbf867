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
	for name, test := range map[string]struct{ body, replay string }{
		"a token":           {strings.Replace(indexBody, "{", `{"token":"x",`, 1), indexBody},
		"a secret property": {strings.Replace(indexBody, `"u"`, `"u","s3.secret-access-key":"x"`, 1), indexBody},
		"large metadata":    {large, large},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				server := newIndexServer(t, respondWith(200, test.body), nil)
				r := request{path: indexesPath, key: newKey()}
				server.send(r).want(200, test.body)
				server.send(r).wantReplay(200, test.replay)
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
