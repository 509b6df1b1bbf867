// Package mount tests adding generated handlers to an existing Echo application with Mount and
// Register, on both versions of Echo.
package mount
