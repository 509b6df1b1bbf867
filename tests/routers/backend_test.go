package routers

import (
	"context"
	"crypto/rand"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit/plaincatalog"
)

// noResponse is the status of a handler that returns without a response.
const noResponse = 0

// backend is the router-independent part of a server.
type backend struct {
	plaincatalog.Catalog
	t *testing.T

	mutations     atomic.Int32 // number of handler runs
	timeoutBefore atomic.Bool  // the next mutation returns silently without being applied
	timeoutAfter  atomic.Bool  // the next mutation is applied but gets a timeout middleware's 503
}

func newBackend(t *testing.T) *backend {
	b := &backend{t: t}
	b.NewLocation = func() string { return "s3://lake/" + rand.Text() }
	b.TableConfig = func() map[string]string { return map[string]string{"gcs.jsonkey": rand.Text()} }
	return b
}

func (b *backend) routes() []plaincatalog.Route {
	return b.Routes(plaincatalog.Route{
		Method: http.MethodPost, Path: plaincatalog.TablePath + "/plan",
		Handle: func(context.Context, plaincatalog.Request) (int, plaincatalog.Object) {
			return http.StatusOK, plaincatalog.Object{"status": "submitted", "plan-id": rand.Text()}
		},
	})
}

// serve runs a route's handler. The test fails if a guard read reaches a mutation.
func (b *backend) serve(route plaincatalog.Route, method, namespace, table string, body []byte) (int, plaincatalog.Object) {
	if method != route.Method {
		b.t.Errorf("a %s request reached the handler for %s %s", method, route.Method, route.Path)
	}
	request := plaincatalog.Request{Namespace: namespace, Table: table, Body: body}
	if route.Method == http.MethodGet {
		return route.Handle(b.t.Context(), request)
	}
	b.mutations.Add(1)
	if b.timeoutBefore.Swap(false) {
		return noResponse, nil
	}
	status, response := route.Handle(b.t.Context(), request)
	if b.timeoutAfter.Swap(false) {
		return http.StatusServiceUnavailable, plaincatalog.Object{"message": "timeout"}
	}
	return status, response
}

// withColons converts a path template for Gin and Fiber.
var withColons = strings.NewReplacer("{", ":", "}", "")

// unescape returns a copy, because Fiber reuses the memory of its strings.
func unescape(parameter string) string {
	decoded, _ := url.PathUnescape(parameter) // net/http has already rejected invalid paths
	return strings.Clone(decoded)
}
