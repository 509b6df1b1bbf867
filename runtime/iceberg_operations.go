package runtime

import (
	"cmp"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/onceberg/onceberg/internal/iceberg"
)

// IcebergOperations returns the operations of Iceberg's REST spec, for a server without a generated
// package. The operations must not be changed.
func IcebergOperations() []*Operation { return slices.Clone(icebergOperations()) }

// tableSecrets are the secrets in the response to loadTable.
var tableSecrets = []Secret{
	{"/config", true}, {"/remote-signing-config/headers", true}, {"/remote-signing-config/properties", true}, {"/storage-credentials", false},
}

// A test compares this table with the generated package, which imports this package.
var icebergOperations = sync.OnceValue(func() []*Operation {
	const (
		get, head, post, del = http.MethodGet, http.MethodHead, http.MethodPost, http.MethodDelete
		namespace            = "/namespaces/{namespace}"
		table, view          = namespace + "/tables/{table}", namespace + "/views/{view}"
	)
	credentials, config := Secret{Pointer: "/storage-credentials"}, Secret{"/config", true}
	plain := func(id, method, path string, status int, secrets ...Secret) *Operation {
		return &Operation{ID: id, Method: method, Path: iceberg.BasePath + path, Status: status, Secrets: secrets}
	}
	keyed := func(id, method, path string, status int, secrets ...Secret) *Operation {
		op := plain(id, method, path, status, secrets...)
		op.Idempotent, op.KeyHeader = true, "Idempotency-Key"
		op.StateUnknown = isOneOf(iceberg.ByID(id).Effect, iceberg.Commit, iceberg.Replace)
		return op
	}
	return []*Operation{
		{ID: "getConfig", Method: get, Path: "/v1/config", Status: 200},
		{
			ID: "getToken", Method: post, Path: "/v1/oauth/tokens", Status: 200, OAuthErrors: true,
			Secrets: []Secret{{Pointer: "/access_token"}, {Pointer: "/refresh_token"}},
		},
		plain("listNamespaces", get, "/namespaces", 200),
		keyed("createNamespace", post, "/namespaces", 200),
		plain("loadNamespaceMetadata", get, namespace, 200),
		keyed("dropNamespace", del, namespace, 204),
		plain("namespaceExists", head, namespace, 204),
		keyed("updateProperties", post, namespace+"/properties", 200),
		plain("listTables", get, namespace+"/tables", 200),
		keyed("createTable", post, namespace+"/tables", 200, tableSecrets...),
		plain("listFunctions", get, namespace+"/functions", 200),
		plain("loadFunction", get, namespace+"/functions/{function}", 200),
		keyed("planTableScan", post, table+"/plan", 200, credentials),
		plain("fetchPlanningResult", get, table+"/plan/{plan-id}", 200, credentials),
		keyed("cancelPlanning", del, table+"/plan/{plan-id}", 204),
		keyed("fetchScanTasks", post, table+"/tasks", 200),
		keyed("registerTable", post, namespace+"/register", 200, tableSecrets...),
		plain("loadTable", get, table, 200, tableSecrets...),
		keyed("updateTable", post, table, 200),
		keyed("dropTable", del, table, 204),
		plain("tableExists", head, table, 204),
		keyed("unregisterTable", post, table+"/unregister", 200),
		plain("loadCredentials", get, table+"/credentials", 200, credentials),
		plain("signRequest", post, table+"/sign", 200),
		keyed("renameTable", post, "/tables/rename", 204),
		plain("reportMetrics", post, table+"/metrics", 204),
		keyed("commitTransaction", post, "/transactions/commit", 204),
		plain("listViews", get, namespace+"/views", 200),
		keyed("createView", post, namespace+"/views", 200, config),
		plain("loadView", get, view, 200, config),
		keyed("replaceView", post, view, 200, config),
		keyed("dropView", del, view, 204),
		plain("viewExists", head, view, 204),
		keyed("renameView", post, "/views/rename", 204),
		keyed("registerView", post, namespace+"/register-view", 200, config),
	}
})

// endpoint is an operation of a server.
type endpoint struct {
	op *Operation
	// standard is the operation of Iceberg's spec that op stands for. If there is none, it has only the path
	// after the prefix. It is nil without a guard.
	standard *iceberg.Operation
}

func newEndpoint(op *Operation) endpoint {
	standard := iceberg.Identify(op.ID, op.Method, op.Path)
	if op.Rule != nil {
		standard, _ = iceberg.Declared(*op.Rule).Resolve(op.Method, op.Path, op.Status) // an invalid rule is opaque
	}
	if standard.Effect == iceberg.NoChange { // no read can check such a request
		standard.Rule = iceberg.Rule{}
	}
	return endpoint{op, &standard}
}

// hasRule reports whether the guard knows the effect of the operation.
func (e endpoint) hasRule() bool { return e.standard != nil && e.standard.IsKnown() }

// splitPath splits the escaped path of a request after its prefix.
func (e endpoint) splitPath(u *url.URL) (base string, segments []string, ok bool) {
	template, escaped := strings.Split(e.standard.Path, "/")[1:], cmp.Or(u.RawPath, u.EscapedPath())
	for _, variant := range []string{escaped, path.Clean("/" + escaped), slashDecoder.Replace(escaped)} {
		segments = strings.Split(variant, "/")
		if _, ok := matchEnd(template, segments); ok {
			start := len(segments) - len(template)
			return strings.Join(segments[:start], "/"), segments[start:], true
		}
	}
	return "", nil, false
}

// escapedPath returns the encoded path of a request. In the result, "+" means a space and "%2B" a
// plus. Iceberg's Java client sends paths in this form. In the paths
// of other clients, "+" means a plus, so escapedPath replaces it with "%2B".
func escapedPath(r *http.Request) string {
	path := r.URL.RawPath // as sent, even if net/url considers it invalid
	if path == "" {
		path = r.URL.EscapedPath()
	}
	if !iceberg.EngineOf(r.Header).EncodesSpaceAsPlus() {
		path = strings.ReplaceAll(path, "+", "%2B")
	}
	return path
}
