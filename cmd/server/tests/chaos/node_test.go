package chaos

import (
	"context"
	"os"
	"os/exec"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/onceberg/onceberg/internal/testkit/testproc"
	"github.com/onceberg/onceberg/internal/wait"
)

// node is a server that can be killed and restarted. Each restart uses a new port.
type node struct {
	t      *testing.T
	name   string
	binary string
	args   []string
	clock  string
	log    testproc.Log

	frozen  atomic.Bool
	freezes atomic.Int64

	mu      sync.Mutex
	current *nodeProcess
}

// nodeProcess is one process of a node.
type nodeProcess struct {
	*testproc.Process
	url string
}

// start starts a process, retrying while the database is down.
func (n *node) start(ctx context.Context) {
	for ctx.Err() == nil {
		cmd := exec.Command(n.binary, n.args...)
		cmd.Env = append(os.Environ(), "ONCEBERG_CHAOS_CLOCK="+n.clock, "AWS_EC2_METADATA_DISABLED=true")
		cmd.Stderr = &n.log
		process, err := testproc.Start(cmd)
		if err != nil {
			n.t.Errorf("start node %s: %v", n.name, err)
			return
		}
		if url, err := process.WaitForURL(ctx); err == nil {
			n.mu.Lock()
			n.current = &nodeProcess{process, url}
			n.mu.Unlock()
			return
		}
		_ = process.Kill() // it has usually exited already
		wait.For(ctx, 100*time.Millisecond)
	}
}

// address returns the URL of the node, or an empty string if it is stopped.
func (n *node) address() string {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.current == nil {
		return ""
	}
	return n.current.url
}

// kill kills the process, and fails the test if it had already exited.
func (n *node) kill() {
	n.mu.Lock()
	l := n.current
	n.current = nil
	n.mu.Unlock()
	if l == nil {
		return
	}
	if err := l.Kill(); err != nil {
		n.t.Errorf("kill node %s: %v\n%s", n.name, err, n.log.Tail())
	}
}

// freeze suspends the process for d, leaving its database connections and locks open.
func (n *node) freeze(ctx context.Context, d time.Duration) {
	n.frozen.Store(true)
	n.freezes.Add(1)
	defer n.frozen.Store(false)
	n.mu.Lock()
	l := n.current
	n.mu.Unlock()
	if l == nil {
		return
	}
	if err := l.Signal(syscall.SIGSTOP); err != nil {
		n.t.Errorf("freeze node %s: %v", n.name, err)
	}
	wait.For(ctx, d)
	if err := l.Signal(syscall.SIGCONT); err != nil {
		n.t.Errorf("resume node %s: %v", n.name, err)
	}
}
