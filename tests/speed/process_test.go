package speed

import (
	"context"
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/onceberg/onceberg/internal/testkit/testdb"
)

// A child process of the benchmark serves the handler that serverVariable names.
const serverVariable, dsnVariable = "SPEED_SERVER", "SPEED_DSN"

var handlers = map[string]func(ctx context.Context, dsn string) (http.Handler, error){
	"ogen":         newOgen,
	"oapi-codegen": newOapi,
	"ours":         newOurs,
	"hand-written": newHandWritten,
	"pgx":          newTransactional(true),
	"pgdriver":     newTransactional(false),
}

func TestMain(m *testing.M) {
	if name := os.Getenv(serverVariable); name != "" {
		log.Fatalf("%s: %v", name, serve(name))
	}
	os.Exit(testdb.Main(m).Run())
}

func serve(name string) error {
	go func() {
		_, _ = os.Stdin.Read(make([]byte, 1)) // returns when the benchmark ends, even if it is killed
		os.Exit(0)
	}()
	handler, err := handlers[name](context.Background(), os.Getenv(dsnVariable))
	if err != nil {
		return err
	}
	listener, err := net.FileListener(os.NewFile(3, "listener"))
	if err != nil {
		return err
	}
	return http.Serve(listener, handler)
}

// server is a child process, so that its CPU time excludes the client's.
type server struct {
	name, url string
	pid       int
	db        *pgx.Conn // the benchmark's connection to the server's database, if it has one

	cpu, databaseCPU float64 // in microseconds per request
}

// startServer passes the server an open listener, so that requests wait until it is ready.
func startServer(b *testing.B, name, dsn string) *server {
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	check(b, err)
	defer listener.Close()
	socket, err := listener.File()
	check(b, err)
	defer socket.Close()

	cmd := exec.Command(os.Args[0])
	// With more threads, the scheduler's spinning would count, and that depends on the machine.
	cmd.Env = []string{serverVariable + "=" + name, dsnVariable + "=" + dsn, "GOMAXPROCS=1"}
	cmd.ExtraFiles = []*os.File{socket}
	cmd.Stderr = os.Stderr
	stdin, err := cmd.StdinPipe()
	check(b, err)
	check(b, cmd.Start())
	b.Cleanup(func() {
		stdin.Close()
		check(b, cmd.Wait())
	})
	return &server{name: name, url: "http://" + listener.Addr().String(), pid: cmd.Process.Pid}
}

// backends returns the IDs of the PostgreSQL processes that serve the server's connections.
func (s *server) backends(b *testing.B) []int {
	if s.db == nil {
		return nil
	}
	rows, err := s.db.Query(b.Context(), `SELECT pid FROM pg_stat_activity
		WHERE datname = current_database() AND backend_type = 'client backend' AND pid <> pg_backend_pid()`)
	check(b, err)
	pids, err := pgx.CollectRows(rows, pgx.RowTo[int])
	check(b, err)
	return pids
}

// cpuMicroseconds returns a process's user and system time. It reads schedstat, because stat counts
// only hundredths of a second.
func cpuMicroseconds(b *testing.B, pid int) (total float64) {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", pid))
	if len(threads) == 0 {
		b.Fatalf("/proc has no CPU time for process %d; this benchmark needs Linux", pid)
	}
	for _, thread := range threads {
		text, err := os.ReadFile(thread)
		check(b, err)
		var nanoseconds float64
		_, err = fmt.Sscan(string(text), &nanoseconds)
		check(b, err)
		total += nanoseconds / 1000
	}
	return total
}
