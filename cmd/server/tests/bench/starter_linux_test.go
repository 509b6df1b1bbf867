package bench

import (
	"encoding/json"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

// BenchmarkStarter compares the CPU time of the starter server and cmd/server at 5,000 snapshots.
//
//	go test -run '^$' -bench Starter -benchtime 5x ./cmd/server/tests/bench
func BenchmarkStarter(b *testing.B) {
	servers := map[string]server{"starter": buildStarter(b, root)(b, ""), "server": startOnceberg(b, newStorage(b.TempDir(), ""))}
	all := map[string]samples{}
	for b.Loop() {
		for _, name := range slices.Sorted(maps.Keys(servers)) {
			node := servers[name]
			t := node.register(b, 5000)
			for request, send := range map[string]func(){
				"append": func() { t.appendSnapshot(b, plain) },
				"load":   func() { node.send(b, "GET", t.url, "", plain) },
			} {
				const requests = 8
				send() // fills the cache
				before := node.cpuTime(b)
				for range requests {
					send()
				}
				unit := name + "-ms/" + request
				all[unit] = append(all[unit], (node.cpuTime(b)-before).Seconds()*1000/requests)
			}
		}
	}
	for unit, times := range all {
		b.ReportMetric(times.quartile(2), unit)
	}
}

// root is the root of this checkout.
const root = "../../../.."

// edit replaces text in one of the starter's files.
type edit struct{ file, old, new string }

var withoutHook = edit{"server.go", "config.ReadMetadata = ", "_ = "}

// withoutGuard disables keys, for which the starter has no setting. A commit then opens its own
// transaction, and still locks its table.
var withoutGuard = []edit{
	{"router.go", "s.api(), s.guard", "s.api(), nil"},
	{"database.go", "if tx != nil && ", "if _ = tx; "},
	{"pools.go", "return sqlstore.DB(ctx, s.pools.requests)", `
		if tx, ok := ctx.Value(s).(bun.Tx); ok {
			return tx
		}
		return s.pools.requests`},
	{"server.go", "s.updateTable,", `func(ctx context.Context, in catalog.UpdateTableInput) (*catalog.CommitTableResponse, error) {
		tx, err := s.pools.requests.BeginTx(ctx, nil)
		if err != nil {
			return nil, err
		}
		defer tx.Rollback()
		response, err := s.updateTable(context.WithValue(ctx, s, tx), in)
		if err != nil {
			return nil, err
		}
		return response, tx.Commit()
	},`},
}

// buildStarter builds a checkout's starter server with at most one edit per file, and returns a
// function that starts it.
func buildStarter(b *testing.B, checkout string, edits ...edit) func(b *testing.B, dsn string) server {
	source, err := filepath.Abs(checkout + "/examples/catalog")
	check(b, err)
	dir, replacements := b.TempDir(), map[string]string{}
	for _, e := range edits {
		path, edited := filepath.Join(source, e.file), filepath.Join(dir, e.file)
		text, err := os.ReadFile(path)
		check(b, err)
		if count := strings.Count(string(text), e.old); count != 1 {
			b.Fatalf("%s contains %q %d times, want once", path, e.old, count)
		}
		check(b, os.WriteFile(edited, []byte(strings.Replace(string(text), e.old, e.new, 1)), 0o600))
		replacements[path] = edited
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replacements})
	check(b, err)
	check(b, os.WriteFile(dir+"/overlay.json", overlay, 0o600))
	build := exec.Command("go", "build", "-overlay", dir+"/overlay.json", "-o", dir+"/starter")
	build.Dir = source
	testproc.Output(b, build)

	return func(b *testing.B, dsn string) server {
		s := newStorage(b.TempDir(), "")
		cmd := exec.Command(dir+"/starter", "-listen=127.0.0.1:0", "-folder", s.location, "-dsn", dsn)
		cmd.Env = []string{} // no GOGC or CATALOG_DSN
		url, process := testproc.Serve(b, cmd)
		return server{url: url, process: process, storage: s, keys: true}
	}
}
