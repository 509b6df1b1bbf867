//go:build interop

package interop

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/specwatch"
	"github.com/onceberg/onceberg/internal/testdb"
)

// Everyday use of the server of "gen init". It has no views, scan planning, registration, purge or format 1.
var (
	everydayPyIceberg = suite{name: "pyiceberg", atLeast: 20, run: pyiceberg(
		"-k=not (login or planning or plans or views or register or purge or upgrade)")}
	everydayDuckDB = suite{name: "duckdb", atLeast: 9, run: pytest("engines", duckDB.requirements, "test_duckdb_everyday.py")}
)

// TestStarter creates a server with "gen init", and uses it with real engines.
func TestStarter(t *testing.T) {
	project, data := t.TempDir(), t.TempDir()
	runShell(t, root, `go run ./cmd/gen init --dir "$1"`, project)
	runShell(t, project, "go build -ldflags=-s -o server .")
	starter := func(name string, flags ...string) subject {
		return subject{name: name, start: func(t *testing.T, r run) server {
			p := launch(t, r.dir, "server", nil, filepath.Join(project, "server"), append(flags, "-listen", "127.0.0.1:0", "-folder", data)...)
			url := p.awaitLog(t, regexp.MustCompile(`(http://\S+)`))
			if name == "starter-iceberg-go" { // in format 3, it writes a null current-snapshot-id, which the REST spec lacks
				return server{url: url}
			}
			return server{url: specwatch.Proxy(t, url)}
		}}
	}
	t.Run("postgres", func(t *testing.T) {
		dsn := testdb.Postgres(t).Database(t)
		runShell(t, project, `CATALOG_TEST_DSN="$1" go test -count=1 ./...`, dsn)
		runSuite(t, starter("starter-postgres", "-dsn", dsn), everydayPyIceberg)
	})
	t.Run("duckdb", func(t *testing.T) { runSuite(t, starter("starter"), everydayDuckDB) })
	t.Run("lost", func(t *testing.T) {
		e := duckDB // with the outcomes of cmd/server
		e.secondAppend = false
		e.runConform(t, starter("starter"))
	})
	t.Run("iceberg-go", func(t *testing.T) {
		pyIcebergRows := func(t *testing.T, script string) {
			python, err := preparePython(pyIceberg.requirements)
			if err != nil {
				t.Fatal(err)
			}
			url := starter("").start(t, run{dir: t.TempDir()}).url
			runShell(t, "engines", `export CONFORM_URL="$2" CONFORM_NAMESPACE=old CONFORM_TABLE=t; `+script, python, url)
		}
		t.Run("before", func(t *testing.T) {
			pyIcebergRows(t, `curl -fsS "$2/v1/namespaces" -H 'Content-Type: application/json' -d '{"namespace": ["old"]}'
				"$1" pyiceberg_rows.py write`)
		})
		followIcebergGoPage(t, project)
		runShell(t, project, "go build -ldflags=-s -o server .")
		t.Run("after", func(t *testing.T) {
			pyIcebergRows(t, `"$1" pyiceberg_rows.py write; test "$("$1" pyiceberg_rows.py count)" = 6`)
		})
		runSuite(t, starter("starter-iceberg-go"), everydayPyIceberg)
		runSuite(t, starter("starter-iceberg-go"), everydayDuckDB)
		runShell(t, project, "go test ./...")
	})
}

// followIcebergGoPage changes a project with the blocks of docs/iceberg-go.md.
func followIcebergGoPage(t *testing.T, project string) {
	t.Helper()
	read := func(file string) string {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	blocks := regexp.MustCompile("(?s)```\\w+\n(.*?)```").FindAllStringSubmatch(read(root+"/docs/iceberg-go.md"), -1)
	if len(blocks) < 4 {
		t.Fatalf("the page has %d blocks", len(blocks))
	}
	setting, imports, functions, commands := blocks[0][1], blocks[1][1], blocks[2][1], blocks[3][1]
	head, _, _ := strings.Cut(read(project+"/metadata.go"), "\nfunc ")
	head = regexp.MustCompile(`".*/internal/metadata"`).ReplaceAllLiteralString(head, imports)
	runShell(t, project, `printf %s "$1" >> onceberg.yaml; printf %s "$2" > metadata.go`, setting, head+functions)
	// With the module versions of cmd/server, Arrow is in the build cache.
	runShell(t, project, `go mod edit $(printf %s "$1" | awk '/^\t[a-z].* v/ && !/onceberg/ {print "-require=" $1 "@" $2}')`, read("../../go.mod"))
	runShell(t, project, commands)
}

// runShell runs commands in a folder, without go.work. The arguments are $1, $2 and so on.
func runShell(t *testing.T, folder, commands string, args ...string) {
	t.Helper()
	cmd := command(t.Context(), folder, "sh", append([]string{"-ec", commands, "sh"}, args...)...)
	cmd.Env = append(cmd.Environ(), "GOWORK=off")
	if text, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", commands, err, text)
	}
}
