//go:build linux

// Package attacks sends requests to a real server that try to exhaust its memory or processor, or to
// get around access rights. Each test starts a server, sends an attack, and checks the responses, the
// cost, and that the server still works.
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
	// starter is the path of the server of "gen init". If it is empty, the test uses cmd/server.
	starter string
	// settings contains additional arguments of the server.
	settings []string
	// locations has additional folders for tables.
	locations []string
	// authorization makes the server require tokens. The principal owner has all authorization, and the principal
	// stranger has no authorization.
	authorization bool
	// rules contains additional access rules as YAML, for a server with rights.
	rules string
	// prepare runs before the measurement of memory and processor time. Optional.
	prepare func(s *server)
	// send sends the attack and checks the responses.
	send func(s *server)
	// memory is the limit for the growth of the server's peak memory, in bytes.
	memory int64
	// cpu is the limit for the processor time that the server uses.
	cpu time.Duration
}

// onBothCatalogs runs attacks on cmd/server and on the server of "gen init".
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
