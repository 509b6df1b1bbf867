// Package routers tests the recipes of docs/library/existing-server.md on a catalog that knows no keys. It is a module of
// its own, so that users of the library do not depend on Gin, Fiber and chi. Run it with ".ci/run library".
package routers
