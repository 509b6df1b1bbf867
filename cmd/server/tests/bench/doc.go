// Package bench measures the speed and the memory of the catalog server as a process, on Linux.
// "make bench" runs it, and docs/server/performance.md has the results.
package bench
