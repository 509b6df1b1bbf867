package main

import (
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit"
)

// expectStopping waits until /readyz reports the stop, and checks that the server still applies requests.
func (p *process) expectStopping() {
	p.t.Helper()
	testkit.Wait(p.t, "the failure of /readyz", func() bool {
		a := p.do("GET", "/readyz", "")
		return a.status == 503 && strings.Contains(a.text, "stopping")
	})
	p.client.CloseIdleConnections()
	if a := p.createNamespace("late", ""); a.status != 200 {
		p.t.Errorf("a request during the stop: %d %s", a.status, a.text)
	}
}

// Without SIGTERM, the delay ends with the running requests.
func TestStopIsReportedDuringRequests(t *testing.T) {
	t.Parallel()
	p := start(t, "--shutdown-delay=PT1H", "--shutdown-timeout=PT2H")
	conn, finish := p.beginCreate(t, "a")
	defer conn.Close()
	p.cancel()
	p.expectStopping()
	if status, code := finish().StatusCode, p.wait(); status != 200 || code != exitOK {
		t.Errorf("status %d, exit code %d", status, code)
	}
}

func TestIdleServerWaitsForLoadBalancer(t *testing.T) {
	p := start(t)
	p.waitUntilReady()
	if err := syscall.Kill(os.Getpid(), syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	p.expectStopping()
	t.Parallel() // only now, because the signal reaches all servers in this process
	if code := p.wait(); code != exitOK {
		t.Errorf("exit code %d", code)
	}
}
