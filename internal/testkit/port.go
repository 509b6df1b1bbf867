package testkit

import (
	"math/rand/v2"
	"net"
	"strconv"
	"sync"
	"testing"
)

// FreePort stays below the ephemeral port range. Otherwise the kernel could assign the port to a
// parallel test before the process binds it, or while the process restarts.
const (
	firstPort = 12_000
	portCount = 20_000
)

// returnedPorts records the ports that FreePort has handed out, which may not be bound yet.
var returnedPorts sync.Map

// FreePort returns an unused port on 127.0.0.1, for processes that can't pick their own.
func FreePort(tb testing.TB) string {
	tb.Helper()
	var err error
	for range 100 {
		port := strconv.Itoa(firstPort + rand.IntN(portCount))
		if _, isTaken := returnedPorts.LoadOrStore(port, true); isTaken {
			continue
		}
		var listener net.Listener
		if listener, err = net.Listen("tcp", "127.0.0.1:"+port); err == nil {
			listener.Close()
			return port
		}
	}
	tb.Fatalf("no free port: %v", err)
	return ""
}

// Listen listens on an unused port on 127.0.0.1 until the test ends. If Accept is never called, it
// acts as a server that accepts connections but never responds.
func Listen(tb testing.TB) net.Listener {
	tb.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { listener.Close() })
	return listener
}
