package runtime

import (
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/onceberg/onceberg/runtime/internal/mixedpath"
)

// IcebergOperations returns the operations of Iceberg's REST spec, for a server without a generated
// package. The operations must not be changed.
func IcebergOperations() []*Operation { return slices.Clone(icebergOperations()) }

const icebergBase = "/v1/{prefix}"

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
		return &Operation{ID: id, Method: method, Path: icebergBase + path, Status: status, Secrets: secrets}
	}
	keyed := func(id, method, path string, status int, secrets ...Secret) *Operation {
		op := plain(id, method, path, status, secrets...)
		op.Idempotent, op.KeyHeader, op.StateUnknown = true, "Idempotency-Key", icebergID(id).isTableCommit() || id == "replaceView"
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

// icebergID is the operationId that Iceberg's spec has for a mutation. It is empty for other operations.
type icebergID string

// identify returns the icebergID of an operation, and its path after the prefix. A team's spec may
// have another operationId or another base path.
func identify(op *Operation) (id icebergID, tail string) {
	path := mixedpath.WithoutNames(op.Path)
	for _, standard := range icebergOperations() {
		if !standard.Idempotent || standard.Method != op.Method {
			continue
		}
		tail = strings.TrimPrefix(standard.Path, icebergBase)
		base, ok := strings.CutSuffix(path, mixedpath.WithoutNames(tail))
		if ok && (strings.EqualFold(op.ID, standard.ID) || strings.HasSuffix(base, "/v1/{}") && strings.Contains(op.Path, icebergBase)) {
			return icebergID(standard.ID), tail
		}
	}
	if _, tail, ok := strings.Cut(op.Path, "/{prefix}"); ok {
		return "", tail
	}
	return "", op.Path
}

func (id icebergID) isTableCommit() bool { return id == "updateTable" || id == "commitTransaction" }

func (id icebergID) isPlanning() bool {
	return isOneOf(id, "planTableScan", "fetchScanTasks", "cancelPlanning")
}

// returnsObject reports whether the response has a table or view that the client can also load.
func (id icebergID) returnsObject() bool {
	return isOneOf(id, "createTable", "registerTable", "updateTable", "createView", "registerView", "replaceView")
}

// endpoint is an operation with the results of identify.
type endpoint struct {
	op      *Operation
	iceberg icebergID
	suffix  string // the path after the prefix
}

func newEndpoint(op *Operation) endpoint {
	id, tail := identify(op)
	return endpoint{op, id, tail}
}
