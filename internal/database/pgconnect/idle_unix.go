//go:build unix

package pgconnect

import (
	"errors"
	"net"
	"syscall"

	"golang.org/x/sys/unix"
)

// isReusable reports whether a connection is open and has no unread data. A server that shuts down
// sends a message or closes the connection.
func isReusable(conn net.Conn) bool {
	socket, ok := conn.(syscall.Conn)
	if !ok {
		return true
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return false
	}
	idle := false
	err = raw.Control(func(fd uintptr) { // raw.Read fails once the last query's deadline passes
		var peek [1]byte
		_, _, err := unix.Recvfrom(int(fd), peek[:], unix.MSG_PEEK|unix.MSG_DONTWAIT)
		idle = errors.Is(err, unix.EAGAIN) || errors.Is(err, unix.EWOULDBLOCK)
	})
	return err == nil && idle
}
