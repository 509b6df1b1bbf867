package speed

import (
	"math/rand/v2"
	"net/http"
	"testing"
	"uuid"

	"github.com/jackc/pgx/v5"

	"github.com/onceberg/onceberg/internal/testkit/testdb"
)

// BenchmarkKeyless reports the server's CPU time for a request whose function does no work.
func BenchmarkKeyless(b *testing.B) {
	for _, op := range keylessOperations() {
		b.Run(op.name, func(b *testing.B) {
			var servers []*server
			for _, name := range []string{"ogen", "oapi-codegen", "ours"} {
				s := startServer(b, name, "")
				checkValidates(b, s, "")
				servers = append(servers, s)
			}
			op.measure(b, servers, func() string { return "" })
			for _, peer := range servers[:2] {
				b.ReportMetric(servers[2].cpu/peer.cpu, "ours/"+peer.name)
			}
		})
	}
}

// BenchmarkKeyedInsert reports the CPU time of the server and of PostgreSQL for a request that has
// a new key and inserts one row.
func BenchmarkKeyedInsert(b *testing.B) {
	op := operation{method: http.MethodPost, target: register, request: identifier, response: identifier, requestsPerTurn: 8}
	newKey := func() string { return uuid.NewV7().String() }
	var servers []*server
	for _, name := range []string{"hand-written", "pgx", "pgdriver"} {
		dsn := testdb.Postgres(b).Database(b)
		db, err := pgx.Connect(b.Context(), dsn)
		check(b, err)
		defer db.Close(b.Context())
		_, err = db.Exec(b.Context(), createTables)
		check(b, err)

		s := startServer(b, name, dsn)
		s.db = db
		checkValidates(b, s, newKey())
		key := newKey()
		op.mustSucceed(b, s, key, false)
		op.mustSucceed(b, s, key, true)
		servers = append(servers, s)
	}

	op.measure(b, servers, newKey)

	for i, s := range servers {
		var rows int
		check(b, s.db.QueryRow(b.Context(), "SELECT count(*) FROM tables").Scan(&rows))
		if want := 1 + (warmUpRounds+b.N)*op.requestsPerTurn; rows != want {
			b.Fatalf("%s inserted %d rows, want %d", s.name, rows, want)
		}
		b.ReportMetric(s.databaseCPU, "db-µs/"+s.name)
		if i > 0 {
			b.ReportMetric(s.databaseCPU/servers[0].databaseCPU, "db-"+s.name+"/hand-written")
			b.ReportMetric(s.cpu/servers[0].cpu, s.name+"/hand-written")
		}
	}
}

// warmUpRounds lets the servers grow their heaps, and PostgreSQL settle on its plans.
const warmUpRounds = 15

// measure sends one request at a time and sets each server's CPU times. The servers take turns, so
// that background load affects them equally. Their clocks keep running between turns, which
// includes any work that they put off until after a response.
func (op operation) measure(b *testing.B, servers []*server, newKey func() string) {
	random := rand.New(rand.NewPCG(1, 1))
	round := func() {
		// In a fixed order, a server's time depends on its position.
		for _, i := range random.Perm(len(servers)) {
			for range op.requestsPerTurn {
				op.mustSucceed(b, servers[i], newKey(), false)
			}
		}
	}
	for range warmUpRounds {
		round()
	}
	before := map[int]float64{}
	for _, s := range servers {
		for _, pid := range append(s.backends(b), s.pid) {
			before[pid] = cpuMicroseconds(b, pid)
		}
	}

	for b.Loop() {
		round()
	}

	perRequest := func(pid int) float64 {
		defer delete(before, pid)
		return (cpuMicroseconds(b, pid) - before[pid]) / float64(b.N*op.requestsPerTurn)
	}
	b.ReportMetric(0, "ns/op")
	for _, s := range servers {
		s.cpu = perRequest(s.pid)
		b.ReportMetric(s.cpu, "µs/"+s.name)
		for _, pid := range s.backends(b) {
			s.databaseCPU += perRequest(pid)
		}
	}
	if len(before) > 0 {
		b.Fatal("a server closed a database connection, so its backend's CPU time is lost")
	}
}

func check(b *testing.B, err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}
