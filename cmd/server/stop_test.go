package main

import (
	"io"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/onceberg/onceberg/cmd/server/internal/settings"
	"github.com/onceberg/onceberg/internal/testkit"
)

// expectStopping waits until /readyz reports the shutdown, and checks that requests still succeed.
func (p *process) expectStopping() {
	p.t.Helper()
	testkit.Wait(p.t, "the failure of /readyz", func() bool {
		a := p.do("GET", "/readyz", "")
		return a.status == 503 && strings.Contains(a.text, "stopping")
	})
	p.client.CloseIdleConnections()
	if a := p.createNamespace("late", ""); a.status != 200 {
		p.t.Errorf("create during shutdown returned %d %s, want 200", a.status, a.text)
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
		t.Errorf("the in-flight request returned %d and the server exited with %d, want 200 and 0", status, code)
	}
}

// TestIdleServerWaitsForLoadBalancer sends a signal. It reaches all servers in this process, so the test must not run in
// parallel.
func TestIdleServerWaitsForLoadBalancer(t *testing.T) {
	manual, delayEnd := generousTiming(), make(chan time.Time)
	manual.StartShutdownDelay = func(delay time.Duration) <-chan time.Time {
		if delay != settings.DefaultShutdownDelay {
			t.Errorf("shutdown delay = %v, want %v", delay, settings.DefaultShutdownDelay)
		}
		return delayEnd
	}
	p := startWith(t, manual, io.Discard)
	endDelay := sync.OnceFunc(func() { close(delayEnd) })
	defer endDelay()
	p.expectReady()
	if err := syscall.Kill(os.Getpid(), syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	p.expectStopping()
	endDelay()
	if code := p.wait(); code != exitOK {
		t.Errorf("exit code %d, want 0", code)
	}
}
