package starter

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/manual"
)

// TestStubsPage follows the manual from an empty directory to a server that passes conform, and
// then through a spec update.
func TestStubsPage(t *testing.T) {
	testkit.SkipIfShort(t, "builds a server and its tests twice")
	t.Parallel()
	r := manual.NewReader(t)
	r.AddToPath(filepath.Dir(buildConform(t)))
	checkout, err := filepath.Abs(root)
	if err != nil {
		t.Fatal(err)
	}
	r.Exports += "export ONCEBERG=" + testkit.ShellQuote(checkout) + "\n"
	r.Machine = strings.NewReplacer(
		"gen init --generate", initFromCheckout(t, r.Folder, ""),
		"conform --token", "conform --pause 1ms --token",
		// The vet subset of go test would analyze every dependency again.
		"go test ", "go test -vet=off ",
	)
	r.Follow(manual.Section(t, manual.Read(t, root, "docs/library/handlers.md"), "Start from stubs"))
	stubNewOperation(r)
	r.Run("go tool gen stubs --dir server --all; go tool gen check; go vet ./...; gofmt -d .")
}

// stubNewOperation adds an operation to the spec, implements its stub, and checks for a replay.
func stubNewOperation(r *manual.Reader) {
	r.Edit("rest-catalog-open-api.yaml", ` paths:
+  /v1/{prefix}/analyze:
+    post:
+      operationId: analyze
+      parameters:
+        - $ref: '#/components/parameters/prefix'
+        - $ref: '#/components/parameters/idempotency-key'
+      responses:
+        '204': {description: Done}
   /v1/config:
`)
	r.Run("go generate ./...; go tool gen stubs --dir server analyze")
	r.CheckOutput(`created server/analyze.go

Once a method is implemented, add its line to the API at server/server.go:...

	Analyze: s.Analyze,
`)
	r.Edit("server/analyze.go", `-	"github.com/onceberg/onceberg/runtime"
-
@@
-	return runtime.NotImplemented(catalog.OperationAnalyze)
+	_, err := s.conn(ctx).ExecContext(ctx, "ANALYZE")
+	return err
`)
	r.Edit("server/server.go", " \treturn catalog.API{\n+\t\tAnalyze:               s.Analyze,\n")
	r.RestartServer()
	request := "curl -si -X POST " + r.URL + "/v1/analyze -H 'Authorization: Bearer local-trial-token' " +
		"-H 'Idempotency-Key: 00000000-0000-7000-8000-000000000001'\n"
	r.Run(request + request)
	r.CheckOutput("HTTP/1.1 204 No Content\nHTTP/1.1 204 No Content\nIdempotency-Replayed: true\n")
}

// TestNonIcebergAPIsPage follows the manual from a non-Iceberg spec to a replay.
func TestNonIcebergAPIsPage(t *testing.T) {
	testkit.SkipIfShort(t, "builds a server")
	t.Parallel()
	r := manual.NewReader(t)
	r.Save("openapi.yaml", manual.Read(t, root, "examples/orders/openapi.yaml"))
	r.Exports += `twice() { "$@"; echo; "$@"; }` + "\n"
	r.Machine = strings.NewReplacer(
		"gen init --generate --spec openapi.yaml", initFromCheckout(t, r.Folder, "--spec "+testkit.ShellQuote(r.Folder+"/openapi.yaml")),
		"curl ", "twice curl -sS ",
		// Listen on a free port, and print its URL.
		`"log"`, `"fmt"; "log"; "net"`,
		`log.Print(e.Start("127.0.0.1:8181"))`,
		`e.Listener, _ = net.Listen("tcp", "127.0.0.1:0"); fmt.Printf("http://%s\n", e.Listener.Addr()); log.Print(e.Start(""))`,
	)
	r.Follow(manual.Between(t, manual.Read(t, root, "docs/generator/other-apis.md"), "# ", "\n## "))
	if ids := regexp.MustCompile(`"id":\d+`).FindAllString(r.Output, -1); len(ids) != 2 || ids[0] != ids[1] {
		t.Errorf("want the same order twice, got:\n%s", r.Output)
	}
}

// initFromCheckout returns a command that runs "gen init --generate" for dir. gen takes the library
// from the checkout in which it runs.
func initFromCheckout(t *testing.T, dir, flags string) string {
	t.Helper()
	checkout, err := filepath.Abs(root)
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("(cd %s && %s init --generate --dir %s %s)",
		testkit.ShellQuote(checkout), testkit.ShellQuote(buildGen(t)), testkit.ShellQuote(dir), flags)
}
