package middleware

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/codec"
)

const (
	indexPath = "/v2/{prefix}/namespaces/{namespace}/indexes/{index}"
	indexURL  = "/v2/p/namespaces/n/indexes/i"
)

func keyed(method, path string, status int, rule *runtime.Rule) *runtime.Operation {
	return &runtime.Operation{ID: method, Method: method, Path: path, Status: status, Idempotent: true, KeyHeader: "Idempotency-Key", Rule: rule}
}

// guardPositions lists the ways to put a guard in front of a handler for some operations.
var guardPositions = map[string]func(*runtime.Guard, []*runtime.Operation, http.HandlerFunc) http.Handler{
	"generated": func(g *runtime.Guard, operations []*runtime.Operation, h http.HandlerFunc) http.Handler {
		table := codec.NewRouteTable(operations)
		for _, op := range operations {
			table.Add(op, g, func(w http.ResponseWriter, r *http.Request) error { h(w, r); return nil })
		}
		return codec.NewRouter(table.Routes())
	},
	"Middleware": func(g *runtime.Guard, operations []*runtime.Operation, h http.HandlerFunc) http.Handler {
		return runtime.Middleware(g, operations)(muxOfOperations(operations, h))
	},
	"Protect": func(g *runtime.Guard, operations []*runtime.Operation, h http.HandlerFunc) http.Handler {
		return runtime.Protect(muxOfOperations(operations, h), g, operations...)
	},
}

func muxOfOperations(operations []*runtime.Operation, h http.HandlerFunc) http.Handler {
	mux := http.NewServeMux()
	for _, op := range operations {
		mux.Handle(op.Endpoint(), h)
	}
	return mux
}

// The drop fails, and the load always returns the same response.
func TestRerunRequiresProof(t *testing.T) {
	const index = `{"metadata":{"table-uuid":"a","index-uuid":"b"}}`
	unknown, consistent := &runtime.Rule{Effect: "unknown"}, runtime.Config{ConsistentReads: true}
	drop := func(load, uuid string) *runtime.Rule {
		return &runtime.Rule{Effect: "drop", Name: "path", Load: load, UUID: uuid}
	}
	reconcile := func(result runtime.ReconcileResult) runtime.Config {
		return runtime.Config{Reconcile: func(context.Context, *runtime.Request) (runtime.ReconcileResult, any, error) { return result, nil, nil }}
	}
	for name, c := range map[string]struct {
		rule   *runtime.Rule
		config runtime.Config
		runs   int
	}{
		"no rule":                      {nil, consistent, 1},
		"an unknown effect":            {unknown, consistent, 1},
		"an empty rule":                {&runtime.Rule{}, consistent, 1},
		"an effect of a later release": {&runtime.Rule{Effect: "archive", Name: "path", Load: indexPath}, consistent, 1},
		"the effect none":              {&runtime.Rule{Effect: "none"}, consistent, 1},
		"a rule without a load":        {drop("", "index-uuid"), consistent, 1},
		"the load of another version":  {drop(strings.Replace(indexPath, "v2", "v1", 1), "index-uuid"), consistent, 1},
		"an object without a UUID":     {drop(indexPath, ""), consistent, 1},
		"the load lacks the UUID":      {drop(indexPath, "other-uuid"), consistent, 1},
		"reads that may lag":           {drop(indexPath, "index-uuid"), runtime.Config{}, 1},
		"the same object":              {drop(indexPath, "index-uuid"), consistent, 2},
		"Reconcile has no proof":       {unknown, reconcile(runtime.ReconcileUnknown), 1},
		"Reconcile has a proof":        {unknown, reconcile(runtime.ReconcileNotApplied), 2},
		"the store may have restarted": {unknown, runtime.Config{Volatile: true}, 0},
	} {
		for position, serve := range guardPositions {
			synctest.Test(t, func(t *testing.T) {
				runs, key := 0, newKey()
				<-time.After(time.Second)
				operations := []*runtime.Operation{keyed("DELETE", indexPath, 204, c.rule), {ID: "load", Method: "GET", Path: indexPath}}
				server := serve(guardOn(t, newRecords(t), c.config), operations, func(w http.ResponseWriter, r *http.Request) {
					if r.Method == http.MethodDelete {
						runs++
						w.WriteHeader(http.StatusBadGateway)
					}
					io.WriteString(w, index)
				})
				send(server, "DELETE "+indexURL, key)
				retry := send(server, "DELETE "+indexURL, key)
				if runs != c.runs || runs < 2 && !strings.Contains(retry.Body.String(), runtime.TypeStateUnknown) {
					t.Errorf("%s, %s: %d runs, want %d; the retry gets %d %s", name, position, runs, c.runs, retry.Code, retry.Body)
				}
			})
		}
	}
}

// The list of namespaces is below /v1, as in Iceberg's proposal for /v2. The handlers check the rights.
func TestReplayOfNewOperations(t *testing.T) {
	const response = `{"metadata":{"index-uuid":"b","properties":{"s3.secret-access-key":"private"}}}`
	update := &runtime.Rule{Effect: "update", Name: "path", Load: indexPath, UUID: "index-uuid", Returns: []string{"*"}}
	for name, c := range map[string]struct {
		rule        *runtime.Rule
		hasLoad     bool
		firstCaller int // without a load, nothing supplies the secret
		otherCaller int // the status for a caller with other credentials and all rights
	}{
		"no rule":                  {&runtime.Rule{Effect: "unknown"}, true, 200, 500},
		"a derived rule":           {update, true, 200, 200},
		"the load is missing":      {update, false, 500, 500},
		"an object without a UUID": {&runtime.Rule{Effect: "update", Name: "path", Load: indexPath, Returns: []string{"*"}}, true, 200, 500},
	} {
		for position, serve := range guardPositions {
			synctest.Test(t, func(t *testing.T) {
				operations := []*runtime.Operation{keyed("POST", indexPath, 200, c.rule), {ID: "list", Method: "GET", Path: "/v1/{prefix}/namespaces"}}
				if c.hasLoad {
					operations = append(operations, &runtime.Operation{ID: "load", Method: "GET", Path: indexPath})
				}
				records, key, isRevoked := newRecords(t), newKey(), false
				server := serve(guardOn(t, records, runtime.Config{}), operations, func(w http.ResponseWriter, _ *http.Request) {
					if isRevoked {
						w.WriteHeader(http.StatusForbidden)
						return
					}
					io.WriteString(w, response)
				})
				retry := func(token string) int {
					got := send(server, "POST "+indexURL, key, "Authorization", token)
					if got.Code == 200 && got.Body.String() != response {
						t.Errorf("%s, %s: got the partial response %s", name, position, got.Body)
					} else if got.Code == 500 && token == "other" {
						wantError(t, got, 500, runtime.TypeStateUnknown)
					}
					return got.Code
				}
				retry("first")
				if record, err := records.Load(t.Context(), key); err != nil || strings.Contains(string(record.Outcome.Payload), "private") {
					t.Errorf("%s, %s: want a record without the secret; Load error = %v", name, position, err)
				}
				first, other := retry("first"), retry("other")
				isRevoked = true
				if revoked := retry("first"); first != c.firstCaller || other != c.otherCaller || revoked == 200 {
					t.Errorf("%s, %s: got %d for the original caller, %d for another and %d after revocation; want %d, %d and not 200",
						name, position, first, other, revoked, c.firstCaller, c.otherCaller)
				}
			})
		}
	}
}
