// Package largetable_test measures the overhead of the guard, the client and the proxy on tables
// with many snapshots.
package largetable_test
