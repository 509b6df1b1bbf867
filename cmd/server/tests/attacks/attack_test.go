//go:build linux

// Package attacks sends a real server requests that try to exhaust its memory or CPU, or to bypass
// authorization. Each test starts a server, sends an attack, and checks the responses, the
// resources used, and that the server still works.
//
// This is a complete test:
//
//	func TestManyUpdates(t *testing.T) {
//		attack{
//			memory: 100 << 20,
//			cpu:    5 * time.Second,
//			send: func(s *server) {
//				s.createTable("t")
//				s.want(400, s.post("/v1/namespaces/ns/tables/t", commit))
//			},
//		}.run(t)
//	}
//
// Costs are read from /proc, so the tests run on Linux only.
package attacks

import (
	"testing"
	"time"

	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

// attack is a test that attacks a new server.
type attack struct {
	// starter is the path of the starter server's binary. If empty, the test uses cmd/server.
	starter string
	// settings lists additional server arguments.
	settings []string
	// locations lists additional directories in which tables are allowed.
	locations []string
	// authorization makes the server require tokens. The owner principal has full access, and
	// stranger has none.
	authorization bool
	// rules adds access rules, as YAML, if authorization is set.
	rules string
	// prepare, if set, runs before memory and CPU time are measured.
	prepare func(s *server)
	// send sends the attack and checks the responses.
	send func(s *server)
	// memory is the maximum growth of the server's peak memory, in bytes.
	memory int64
	// cpu is the maximum CPU time that the server may use.
	cpu time.Duration
}

// onBothCatalogs runs attacks against cmd/server and the starter server.
func onBothCatalogs(t *testing.T, attacks map[string]attack) {
	t.Parallel()
	for catalog, starter := range map[string]string{"server": "", "starter": testproc.Build(t, "../../../..", "./examples/catalog")} {
		for name, a := range attacks {
			a.starter = starter
			t.Run(catalog+"/"+name, a.run)
		}
	}
}

func (a attack) run(t *testing.T) {
	t.Helper()
	t.Parallel()
	s := startServer(t, a)
	s.want(200, s.do("POST", "/v1/namespaces", `{"namespace":["ns"]}`))
	if a.prepare != nil {
		a.prepare(s)
	}
	memory, cpu := s.peakMemory(), s.cpuTime()
	a.send(s)
	memory, cpu = s.peakMemory()-memory, s.cpuTime()-cpu
	t.Logf("the attack took %d MiB of memory and %v of processor time", memory>>20, cpu)
	if memory > a.memory {
		t.Errorf("the server's peak memory grew by %d MiB; want at most %d MiB", memory>>20, a.memory>>20)
	}
	if cpu > a.cpu {
		t.Errorf("the server used %v of processor time; want at most %v", cpu, a.cpu)
	}
	s.want(200, s.do("GET", "/v1/namespaces/ns", ""))
}
