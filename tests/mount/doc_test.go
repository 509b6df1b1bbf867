// Package mount tests generated handlers in an existing Echo application, with Mount and Register of both versions of Echo.
package mount
