// Package tests has no code. Its folders have the tests that span packages of the library:
//
//	docs          the manual's code, commands and links
//	starter       the README's steps, and the server of "gen init"
//	install       go install, the release archives, and projects on other machines
//	dependencies  which package may import which
//	ci            the CI scripts and the corpus download
//
//	golden        the generator on whole specs
//	handlers      generated handlers over HTTP
//	mount         generated handlers in an existing Echo application
//	speed         generated handlers beside those of oapi-codegen and ogen
//
//	matrix        the guard with each fault, entry point and client
//	middleware    the guard in an existing server
//	routers       the same with Gin, Fiber and chi
//	guardmodel    the guard and the stores against a model
//	transactions  generated request handlers in transactional mode, against a pool and a plain transaction
//	gorm          GORM in the request's transaction
//	largetable    the cost of large tables
//	warehouse     the metadata files of a catalog
//	clients       the programs in Java and Python with which other tests drive real engines
//
// The tests of the catalog server are in cmd/server/tests.
package tests
