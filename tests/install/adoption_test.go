//go:build install

package install

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

// teamServer counts the requests that reach its handler, and responds with the count.
const teamServer = `package main

import (
	"context"
	"fmt"
	"net"
	"net/http"
	%s
	// IMPORTS
)

var calls int

func count(w http.ResponseWriter, _ *http.Request) {
	calls++
	fmt.Fprint(w, calls)
}

func main() { panic(run(context.Background())) }

func run(ctx context.Context) error {
	%s
	listener, _ := net.Listen("tcp", "127.0.0.1:0")
	var handler http.Handler = %s
	{
		// LINES
		fmt.Println("http://" + listener.Addr().String())
		return http.Serve(listener, handler)
	}
}
`

// TestAdoption runs "gen init" in existing application modules and pastes the lines that it prints
// into their servers.
func TestAdoption(t *testing.T) {
	t.Setenv("GEN", testproc.Build(t, "../..", "./cmd/gen"))
	t.Run("code that needs an old library", keepsWorkingModule)
	const (
		echo  = `e := echo.New(); e.POST("/v1/namespaces", echo.WrapHandler(http.HandlerFunc(count)))`
		fiber = `app := fiber.New(); app.Post("/v1/namespaces", func(c *fiber.Ctx) error { calls++; return c.JSON(calls) })`
		bun   = "github.com/uptrace/bun/dialect/mssqldialect"
		otel  = "go.opentelemetry.io/otel/sdk/log"
	)
	for name, test := range map[string]struct{ modules, imports, routes, handler, prepare, flags, function string }{
		"net/http and generated package": {
			routes: `router := http.NewServeMux(); router.HandleFunc("POST /v1/namespaces", count)
				authenticate := func(next http.Handler) http.Handler { return next }
				transaction := authenticate`,
			handler: "authenticate(transaction(router)); _ = handler", flags: "--generate",
		},
		"Echo 4 and old dialect of bun": {
			modules: "github.com/labstack/echo/v4@v4.13.4 " + bun + "@v1.2.18",
			imports: `"github.com/labstack/echo/v4"; _ "` + bun + `"`, routes: echo, handler: "e",
		},
		"Echo 4, bun and generated package": {
			modules: "github.com/labstack/echo/v4@v4.13.4 github.com/uptrace/bun/dialect/sqlitedialect@v1.2.18 modernc.org/sqlite",
			imports: `"database/sql"; "github.com/labstack/echo/v4"; "github.com/uptrace/bun"; "github.com/uptrace/bun/dialect/sqlitedialect"; _ "modernc.org/sqlite"`,
			routes: `pool, _ := sql.Open("sqlite", "file:app.db?_txlock=immediate"); db := bun.NewDB(pool, sqlitedialect.New())
				e := echo.New(); group := e.Group(""); _, _ = db, group`,
			handler: "e", flags: "--generate",
			function: `CreateNamespace: func(context.Context, catalog.CreateNamespaceInput) (*catalog.CreateNamespaceResponse, error) {
				calls++; return &catalog.CreateNamespaceResponse{Namespace: []string{fmt.Sprint(calls)}}, nil },`,
		},
		"Echo 5 and old OpenTelemetry": {
			modules: "github.com/labstack/echo/v5@v5.4.7 " + otel + "@v0.8.0",
			imports: `"github.com/labstack/echo/v5"; _ "` + otel + `"`, routes: echo, handler: "e",
		},
		"Gin in a workspace": {
			modules: "github.com/gin-gonic/gin@v1.10.1", imports: `"github.com/gin-gonic/gin"`, prepare: "go work init .; go work edit -go=1.25.0",
			routes: `gin.SetMode("release"); engine := gin.New(); engine.POST("/v1/namespaces", gin.WrapF(count))`, handler: "engine; _ = handler",
		},
		"Fiber and another SQLite driver": {
			modules: "github.com/gofiber/fiber/v2@v2.52.9 github.com/glebarez/go-sqlite@v1.22.0",
			imports: `"github.com/gofiber/fiber/v2"; _ "github.com/glebarez/go-sqlite"`, routes: fiber, handler: "nil; _ = handler",
		},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			t.Setenv("TEAM", dir)
			write := func(source string) {
				if err := os.WriteFile(filepath.Join(dir, "main.go"), []byte(source), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			source := fmt.Sprintf(teamServer, test.imports, test.routes, test.handler)
			write(source)
			run(t, dir, "go mod init acme/lake; go mod edit -go=1.25.0; go get "+test.modules+"; go mod tidy; "+test.prepare)
			before := directRequirements(t, dir)
			output := run(t, "../..", `"$GEN" init --dir "$TEAM" `+test.flags)
			for name, now := range directRequirements(t, dir) {
				old, existed := before[name]
				if isListed := strings.Contains(output, "\n  "+name+" "+old+" -> "+now+"\n"); existed && isListed != (old != now) {
					t.Errorf("%s went from %s to %s; want gen init to list it only if it changed, got:\n%s", name, old, now, output)
				}
			}
			printed := strings.Split(output, "\n\n")
			if packages := run(t, dir, "go list -export ./..."); (packages == "acme/lake") != (test.flags == "") {
				t.Errorf("go list printed the packages %s, want only acme/lake = %t", packages, test.flags == "")
			}
			lines := strings.Replace(printed[2], ".API{", ".API{"+test.function, 1)
			if strings.Contains(lines, "server := ") { // Gin and Fiber get an http.Server
				source = strings.NewReplacer(`"net/http"`, "", "http.Serve(listener, handler)", "server.Serve(listener)").Replace(source)
			}
			write(strings.NewReplacer("// IMPORTS", printed[1], "// LINES", lines).Replace(source))
			run(t, dir, "go build -ldflags=-s -o server .")
			url, _ := testproc.Serve(t, shell(t, dir, "exec ./server"))
			if got := run(t, dir, `for key in 1 1 2; do curl -fsS `+url+`/v1/namespaces -H 'Content-Type: application/json' \
				-H "Idempotency-Key: 0199c82c-c000-7000-8000-00000000000$key" -d '{"namespace":["a"]}'; done | tr -cd 0-9`); got != "112" {
				t.Errorf("a request, its retry and a new request returned counts %q, want 112", got)
			}
		})
	}
}

// directRequirements returns a module's Go version and the versions of its direct requirements.
func directRequirements(t *testing.T, dir string) map[string]string {
	versions := map[string]string{}
	for line := range strings.Lines(run(t, dir, `GOWORK=off go list -m -f '{{if not (or .Main .Indirect)}}{{.Path}} {{.Version}}{{end}}' go all`)) {
		name, version, _ := strings.Cut(strings.TrimSpace(line), " ")
		versions[name] = version
	}
	return versions
}

// keepsWorkingModule checks that init restores a module that doesn't compile with the versions that
// onceberg requires.
func keepsWorkingModule(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("TEAM", dir)
	const files = "ls; cat go.mod go.sum"
	before := run(t, dir, `echo 'package lake; import "go.opentelemetry.io/otel/log"; var _ = new(log.EnabledParameters).SetSeverity' > lake.go
		go mod init acme/lake; go get go.opentelemetry.io/otel/log@v0.8.0; go mod vendor; `+files)
	printed := run(t, "../..", `! "$GEN" init --dir "$TEAM" --generate 2>&1`)
	if after := run(t, dir, files); after != before || !strings.Contains(printed, "SetSeverity undefined") {
		t.Errorf("want gen init to report the compile error and leave the module unchanged; output:\n%s\nmodule afterward:\n%s", printed, after)
	}
	run(t, dir, `sed -i.old s/.SetSeverity// lake.go`)
	run(t, "../..", `"$GEN" init --dir "$TEAM"; cd "$TEAM"; go build .; test -d vendor/`+module+`/runtime/sqlguard`)
}
