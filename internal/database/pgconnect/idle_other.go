//go:build !unix

package pgconnect

import "net"

// isReusable can't inspect the socket on this platform. If the server has closed the connection,
// the next call fails.
func isReusable(net.Conn) bool { return true }
