package testkit

import (
	"math/rand/v2"
	"net"
	"strconv"
	"sync"
	"testing"
)

// The ports of FreePort are below those that the system assigns. Otherwise a parallel test could get one before the program
// listens on it, or while the program restarts.
const (
	firstPort = 12_000
	portCount = 20_000
)

// returnedPorts has the earlier results of FreePort, on which no program may listen yet.
var returnedPorts sync.Map

// FreePort returns an unused port of 127.0.0.1, for a program that cannot choose its own.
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

// Listen listens on an unused port of 127.0.0.1 until the test ends. Without calls of Accept, it
// is a server that lets clients connect and never responds.
func Listen(tb testing.TB) net.Listener {
	tb.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { listener.Close() })
	return listener
}
