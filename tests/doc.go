// Package tests contains no code. Its subdirectories hold the tests that span library packages:
//
//	docs          the manual's code, commands and links
//	starter       the README's steps and the starter server
//	install       go install, the release archives, and projects on other machines
//	dependencies  which package may import which
//	ci            the CI scripts and the corpus download
//
//	golden        the generator on whole specs
//	handlers      generated handlers over HTTP
//	mount         generated handlers in an existing Echo application
//	routing       generated handlers and the guard on random path templates
//	speed         generated handlers compared with those of oapi-codegen and ogen
//
//	matrix        the guard with each fault, entry point and client
//	middleware    the guard in an existing server
//	routers       the same with Gin, Fiber and chi
//	guardmodel    the guard and the stores against a model
//	transactions  random handlers in transactional mode, versus a pool and a plain transaction
//	gorm          GORM in the request's transaction
//	otelmetrics   the guard's metrics and spans, with the OpenTelemetry SDK
//	largetable    the cost of large tables
//	warehouse     the metadata files of a catalog
//	clients       Java and Python code that other tests use to drive real engines
//
// The catalog server's tests are in cmd/server/tests.
package tests
