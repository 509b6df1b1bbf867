// Package mount tests generated handlers in a team's Echo application, with Mount and Register of both versions of Echo.
package mount
