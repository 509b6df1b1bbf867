// Package plaincatalog is an in-memory test catalog whose metadata real engines can use. Like most
// catalogs, it ignores idempotency keys and returns 409 for a repeated commit. Its handlers work
// with any router, and it treats every namespace as existing. Start with [Catalog.Routes].
package plaincatalog

import (
	"context"
	"crypto/rand"
	"net/http"
	"sync"

	"github.com/onceberg/onceberg/metadata"
)

// Catalog stores tables and access tokens. Set its fields before serving requests.
type Catalog struct {
	// NewLocation returns the location of a new table. The catalog writes no files.
	NewLocation func() string
	// TableConfig returns the settings and credentials to include in table responses.
	TableConfig func() map[string]string

	tokens sync.Map
	mu     sync.Mutex
	tables map[Name]*metadata.Table
}

// Name holds a request's decoded path parameters.
type Name struct{ Namespace, Table string }

// Request is the input to a Handler. The catalog retains its strings and bytes.
type Request struct {
	Name
	Body []byte
}

// Object is a JSON object.
type Object = map[string]any

// Handler returns a response's status and body. The body may be nil.
type Handler func(context.Context, Request) (int, Object)

// Route describes an operation. Path is relative to /v1 and may contain {namespace} and {table}.
type Route struct {
	Method, Path string
	Handle       Handler
}

// TablePath is the Route.Path of operations on a single table.
const TablePath = "/namespaces/{namespace}/tables/{table}"

// Routes returns the catalog's operations plus extra, all of which getConfig advertises.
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

// ExpireTokens invalidates all existing tokens.
func (c *Catalog) ExpireTokens() { c.tokens.Clear() }

// Accepts reports whether an Authorization header carries a valid token.
func (c *Catalog) Accepts(authorization string) bool {
	_, ok := c.tokens.Load(authorization)
	return ok
}
