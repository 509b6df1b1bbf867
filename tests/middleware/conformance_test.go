package middleware

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/conformance"
	catalog "github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/runtime"
)

// TestConformance runs the suite on a plain net/http server, below a base path and with a prefix of several segments.
func TestConformance(t *testing.T) {
	testkit.SkipIfShort(t, "runs the whole conformance suite")
	t.Parallel()
	// This catalog has no metadata files, so its records must hold the suite's large table.
	guard, handler := newGuard(t, runtime.Config{MaxStoredMetadata: 4 << 20}), newPlainServer()
	handler = runtime.Middleware(guard, catalog.Operations)(handler)
	listener := httptest.NewServer(handler)
	defer listener.Close()
	conformance.Test(t, conformance.Target{URL: listener.URL + "/iceberg"}, conformance.Options{Strict: true, Pause: time.Millisecond})
}

type object = map[string]any

// plainRequest combines the fields of all request bodies that the plain server reads.
type plainRequest struct {
	path         string
	Namespace    []string
	Name         string
	Properties   object
	Requirements []object
	Updates      []struct {
		Action  string
		Updates object
	}
}

// plainCatalog stores namespaces and tables by path. It is unaware of keys.
type plainCatalog map[string]object

func newPlainServer() http.Handler {
	const prefix = "projects/1/catalogs/c"
	var mu sync.Mutex
	var endpoints []string
	mux, c := http.NewServeMux(), plainCatalog{}
	for endpoint, serve := range map[string]func(plainRequest) (int, object){
		"POST /v1/{prefix}/namespaces":                              c.createNamespace,
		"GET /v1/{prefix}/namespaces/{namespace}":                   c.load,
		"DELETE /v1/{prefix}/namespaces/{namespace}":                c.drop,
		"POST /v1/{prefix}/namespaces/{namespace}/tables":           c.createTable,
		"GET /v1/{prefix}/namespaces/{namespace}/tables/{table}":    c.load,
		"POST /v1/{prefix}/namespaces/{namespace}/tables/{table}":   c.commit,
		"DELETE /v1/{prefix}/namespaces/{namespace}/tables/{table}": c.drop,
	} {
		endpoints = append(endpoints, endpoint)
		mux.HandleFunc(strings.Replace(endpoint, "/v1/{prefix}", "/iceberg/v1/"+prefix, 1), func(w http.ResponseWriter, r *http.Request) {
			mu.Lock()
			defer mu.Unlock()
			request, status, body := plainRequest{path: r.URL.Path}, http.StatusBadRequest, object{}
			if r.Method != http.MethodPost || json.NewDecoder(r.Body).Decode(&request) == nil {
				status, body = serve(request)
			}
			if status >= 400 {
				body = object{"error": object{"code": status, "type": "RESTException", "message": http.StatusText(status)}}
			}
			w.Header().Set("Content-Type", "application/json")
			w.WriteHeader(status)
			json.NewEncoder(w).Encode(body)
		})
	}
	mux.HandleFunc("GET /iceberg/v1/config", func(w http.ResponseWriter, _ *http.Request) {
		json.NewEncoder(w).Encode(object{"defaults": object{}, "overrides": object{"prefix": prefix}, "endpoints": endpoints})
	})
	return mux
}

func (c plainCatalog) create(path string, o object) (int, object) {
	if c[path] != nil {
		return http.StatusConflict, nil
	}
	c[path] = o
	return http.StatusOK, o
}

func (c plainCatalog) createNamespace(r plainRequest) (int, object) {
	return c.create(r.path+"/"+strings.Join(r.Namespace, "\x1f"), object{"namespace": r.Namespace, "properties": r.Properties})
}

func (c plainCatalog) createTable(r plainRequest) (int, object) {
	metadata := object{"table-uuid": uuid.NewString(), "properties": r.Properties, "last-column-id": 1, "metadata-log": []any{}}
	return c.create(r.path+"/"+r.Name, object{"metadata": metadata, "metadata-location": uuid.NewString()})
}

func (c plainCatalog) load(r plainRequest) (int, object) {
	if c[r.path] == nil {
		return http.StatusNotFound, nil
	}
	return http.StatusOK, c[r.path]
}

func (c plainCatalog) drop(r plainRequest) (int, object) {
	if c[r.path] == nil {
		return http.StatusNotFound, nil
	}
	delete(c, r.path)
	return http.StatusNoContent, nil
}

func (c plainCatalog) commit(r plainRequest) (int, object) {
	table := c[r.path]
	if table == nil {
		return http.StatusNotFound, nil
	}
	metadata := table["metadata"].(object)
	for _, requirement := range r.Requirements {
		if id, ok := requirement["last-assigned-field-id"]; ok && fmt.Sprint(id) != fmt.Sprint(metadata["last-column-id"]) {
			return http.StatusConflict, nil
		}
	}
	for _, update := range r.Updates {
		maps.Copy(metadata["properties"].(object), update.Updates)
		if update.Action == "add-schema" {
			metadata["last-column-id"] = metadata["last-column-id"].(int) + 1
		}
	}
	metadata["metadata-log"] = append(metadata["metadata-log"].([]any), object{"metadata-file": table["metadata-location"]})
	table["metadata-location"] = uuid.NewString()
	return http.StatusOK, table
}
