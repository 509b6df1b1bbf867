//go:build !unix

package pgconnect

import "net"

// isReusable cannot check a socket on this system. If the server has closed the connection, the
// next call fails.
func isReusable(net.Conn) bool { return true }
