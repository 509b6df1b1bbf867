// Package routers tests the recipes in docs/library/existing-server.md against a catalog that is
// unaware of keys. It is a separate module so that library users don't depend on Gin, Fiber or chi.
// Run it with ".ci/run library".
package routers
