// Package routing tests that a request reaches the right operation on every router, for any set of
// paths that the generator accepts. It builds route tables from the generator's plan, as generated
// code does, so that no case needs the compiler.
package routing
