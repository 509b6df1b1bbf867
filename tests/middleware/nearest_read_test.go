package middleware

import (
	"context"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/labstack/echo/v4"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/echov4"
)

// guardedObject is a server whose handlers check permissions. Each GET returns its status from
// reads, or 200 by default.
type guardedObject struct {
	reads map[string]int
	seen  []string
}

func (o *guardedObject) serve(w http.ResponseWriter, r *http.Request) {
	if r.Method == http.MethodGet {
		o.seen = append(o.seen, r.URL.EscapedPath())
		if status := o.reads[r.URL.EscapedPath()]; status != 0 {
			w.WriteHeader(status)
			return
		}
	}
	io.WriteString(w, `{"data":"private"}`)
}

func withReads(op *runtime.Operation, paths ...string) []*runtime.Operation {
	operations := []*runtime.Operation{op}
	for _, path := range paths {
		operations = append(operations, &runtime.Operation{ID: path, Method: http.MethodGet, Path: path})
	}
	return operations
}

func TestReplayIsAuthorizedByNearestRead(t *testing.T) {
	const (
		list, listURL   = "/v1/{prefix}/namespaces", "/v1/p/namespaces"
		table, tableURL = list + "/{namespace}/tables/{table}", listURL + "/a%1Fb/tables/t%20t"
	)
	unknown, servers := &runtime.Rule{Effect: "unknown"}, maps.Clone(guardPositions)
	servers["Echo"] = func(g *runtime.Guard, operations []*runtime.Operation, h http.HandlerFunc) http.Handler {
		e := echo.New()
		echov4.Protect(e, g, operations...)
		e.Any("/*", echo.WrapHandler(h))
		return e
	}
	statedLoad := &runtime.Rule{Effect: "unknown", Name: "path", Load: table}
	nonIceberg := keyed("POST", "/orders/{id}/cancel", 200, unknown)
	nonIceberg.CheckKey = func(string) error { return nil }
	for name, c := range map[string]struct {
		operations    []*runtime.Operation
		request, read string
		unimplemented string
		notIn         string
	}{
		"PUT":   {operations: withReads(keyed("PUT", table, 200, unknown), list, table), request: "PUT " + tableURL, read: tableURL},
		"PATCH": {operations: withReads(keyed("PATCH", table, 200, unknown), list, table), request: "PATCH " + tableURL, read: tableURL},
		"action": {
			operations: withReads(keyed("POST", table+"/a/{b}", 200, unknown), list, table),
			request:    "POST " + tableURL + "/a/b", read: tableURL,
		},
		"custom method": { // http.ServeMux has no such patterns
			operations: withReads(keyed("POST", table+":undrop", 200, unknown), list, table),
			request:    "POST " + tableURL + ":undrop", read: tableURL,
			notIn: "Middleware Protect",
		},
		"a nearer read": {
			operations: withReads(keyed("PUT", table+"/tags/{tag}", 200, unknown), list, table, table+"/tags"),
			request:    "PUT " + tableURL + "/tags/x", read: tableURL + "/tags",
		},
		"the nearest read is not implemented": {
			operations: withReads(keyed("PUT", table+"/tags", 200, unknown), list, table, table+"/tags"),
			request:    "PUT " + tableURL + "/tags", read: tableURL,
			unimplemented: tableURL + "/tags",
		},
		"a stated load": {
			operations: withReads(keyed("PUT", table+"/tags", 200, statedLoad), list, table, table+"/tags"),
			request:    "PUT " + tableURL + "/tags", read: tableURL,
		},
		"code of earlier releases": {
			operations: withReads(keyed("PUT", table, 200, nil), list, table),
			request:    "PUT " + tableURL, read: tableURL,
		},
		"non-Iceberg API": {
			operations: withReads(nonIceberg, "/orders", "/orders/{id}"),
			request:    "POST /orders/1/cancel", read: "/orders/1", notIn: "Protect",
		},
	} {
		for position, serve := range servers {
			if strings.Contains(c.notIn, position) {
				continue
			}
			t.Run(name+"/"+position, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					object, key := &guardedObject{reads: map[string]int{c.unimplemented: http.StatusNotImplemented}}, newKey()
					server := serve(guardOn(t, newRecords(t), runtime.Config{}), c.operations, object.serve)
					wantResponse(t, send(server, c.request, key), 200, `{"data":"private"}`, false)
					wantResponse(t, send(server, c.request, key), 200, `{"data":"private"}`, true)
					got := slices.DeleteFunc(object.seen, func(path string) bool { return path == c.unimplemented })
					if !slices.Equal(got, []string{c.read}) {
						t.Errorf("the guard sent subrequests to %q, want only %s", got, c.read)
					}
					for _, status := range []int{http.StatusForbidden, http.StatusBadRequest, http.StatusConflict} {
						object.reads[c.read] = status
						wantError(t, send(server, c.request, key), 500, runtime.TypeStateUnknown)
					}
					object.reads[c.read] = http.StatusBadGateway
					wantError(t, send(server, c.request, key), 503, "ServiceUnavailableException")
				})
			})
		}
	}
}

// The application gives the guard only its own operation, and serves loadTable with its own code.
func TestReplayIsAuthorizedByIcebergLoad(t *testing.T) {
	const table, url = "/v1/{prefix}/namespaces/{namespace}/tables/{table}", "/v1/p/namespaces/n/tables/t"
	reconcile := func(context.Context, *runtime.Request) (runtime.ReconcileResult, any, error) {
		return runtime.ReconcileApplied, map[string]string{"data": "private"}, nil
	}
	for _, status := range []int{http.StatusOK, http.StatusBadGateway} { // after a failure, Config.Reconcile has the data
		synctest.Test(t, func(t *testing.T) {
			op, object, key := keyed("PUT", table, 200, &runtime.Rule{Effect: "unknown"}), &guardedObject{}, newKey()
			mux := muxOfOperations(withReads(op, table, "/v1/{prefix}/namespaces"), func(w http.ResponseWriter, r *http.Request) {
				if r.Method == http.MethodPut {
					w.WriteHeader(status)
				}
				object.serve(w, r)
			})
			server := runtime.Protect(mux, guardOn(t, newRecords(t), runtime.Config{Reconcile: reconcile}), op)
			send(server, "PUT "+url, key)
			object.reads = map[string]int{url: http.StatusForbidden}
			wantError(t, send(server, "PUT "+url, key), 500, runtime.TypeStateUnknown)
			if object.reads = nil; !strings.Contains(send(server, "PUT "+url, key).Body.String(), "private") {
				t.Errorf("after status %d, the replay to an authorized caller did not contain the data", status)
			}
		})
	}
}

// Many clients may add an object, but not list all.
func TestNonIcebergReplayDoesNotRequireListAccess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		operations, object, key := withReads(shopOperations("POST", "/orders")[0], "/orders"), &guardedObject{}, newKey()
		server := guardPositions["generated"](guardOn(t, newRecords(t), runtime.Config{}), operations, object.serve)
		send(server, "POST /orders", key)
		if wantResponse(t, send(server, "POST /orders", key), 200, privateData, true); object.seen != nil {
			t.Errorf("the guard sent subrequests to %q, want none", object.seen)
		}
	})
}
