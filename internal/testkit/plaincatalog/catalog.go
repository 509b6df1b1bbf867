// Package plaincatalog is a catalog in memory for tests, with metadata that real engines can use. Like
// most catalogs, it ignores idempotency keys and responds to a repeated commit with 409. Its handlers
// fit any router. Every namespace exists.
package plaincatalog

import (
	"context"
	"crypto/rand"
	"net/http"
	"sync"

	"github.com/onceberg/onceberg/metadata"
)

// Catalog has tables and access tokens. Set its fields before the first request.
type Catalog struct {
	// NewLocation returns the location of a new table. The catalog writes no files.
	NewLocation func() string
	// TableConfig returns the settings and credentials for a response with a table.
	TableConfig func() map[string]string

	tokens sync.Map
	mu     sync.Mutex
	tables map[Name]*metadata.Table
}

// Name has the decoded path parameters of a request.
type Name struct{ Namespace, Table string }

// Request is the input of a Handler. The catalog keeps its strings and bytes.
type Request struct {
	Name
	Body []byte
}

// Object is a JSON object.
type Object = map[string]any

// Handler returns the status and the body of a response. The body may be nil.
type Handler func(context.Context, Request) (int, Object)

// Route is an operation. Its path is below /v1, with the parameters {namespace} and {table}.
type Route struct {
	Method, Path string
	Handle       Handler
}

// TablePath is the Path of the operations on a table.
const TablePath = "/namespaces/{namespace}/tables/{table}"

// Routes returns the catalog's operations and the extra ones. getConfig advertises all of them.
func (c *Catalog) Routes(extra ...Route) []Route {
	routes := append([]Route{
		{http.MethodGet, "/namespaces", c.listNamespaces},
		{http.MethodGet, "/namespaces/{namespace}", loadNamespace},
		{http.MethodHead, "/namespaces/{namespace}", loadNamespace},
		{http.MethodPost, "/namespaces/{namespace}/tables", c.CreateTable},
		{http.MethodGet, TablePath, c.loadTable},
		{http.MethodPost, TablePath, c.UpdateTable},
		{http.MethodDelete, TablePath, c.dropTable},
	}, extra...)
	var endpoints []string
	for _, route := range routes {
		endpoints = append(endpoints, route.Method+" /v1/{prefix}"+route.Path)
	}
	return append(routes, Route{http.MethodGet, "/config", func(context.Context, Request) (int, Object) {
		return http.StatusOK, Object{"defaults": Object{}, "overrides": Object{}, "endpoints": endpoints}
	}})
}

// Failure returns an error response in Iceberg's format.
func Failure(status int, errorType, message string) (int, Object) {
	return status, Object{"error": Object{"code": status, "type": errorType, "message": message}}
}

// NewToken returns a token that is valid until the next call of ExpireTokens.
func (c *Catalog) NewToken() string {
	token := rand.Text()
	c.tokens.Store("Bearer "+token, true)
	return token
}

// ExpireTokens makes all existing tokens invalid.
func (c *Catalog) ExpireTokens() { c.tokens.Clear() }

// Accepts reports whether the value of the header Authorization has a valid token.
func (c *Catalog) Accepts(authorization string) bool {
	_, ok := c.tokens.Load(authorization)
	return ok
}
