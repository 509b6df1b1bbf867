package starter

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/onceberg/onceberg/conformance"
	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/imports"
	"github.com/onceberg/onceberg/internal/testkit/manual"
	"github.com/onceberg/onceberg/internal/testkit/plaincatalog"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
	"github.com/onceberg/onceberg/store/sqlstore"
)

// readmeURL is the address of the generated server in the README.
const readmeURL = "http://127.0.0.1:8181"

// The sections of the README and the manual that these tests follow.
var (
	generateServer = section{"README.md", "Generate a server"}
	updateSpec     = section{"README.md", "Update the spec"}
	testCatalog    = section{"README.md", "Test a catalog"}
	genSettings    = section{"docs/generator/README.md", "Configuration"}
	addGuard       = section{"docs/library/existing-server.md", "Wire the server"}
	protectEcho    = section{"docs/library/existing-server.md", "Echo's Protect"}
)

var buildConform = testproc.Program("conform")

// TestReadmeGeneratedServer follows the README in an empty directory.
func TestReadmeGeneratedServer(t *testing.T) {
	testkit.Need(t, "curl")
	t.Parallel()
	blocks := generateServer.blocks(t, 7)
	commands, function := blocks[0], blocks[1]
	spec, generated := blocks[2], blocks[3]
	wiring := blocks[4]
	curl, replay := blocks[5], blocks[6]
	dir, data := testproc.StableDir(t), t.TempDir()

	runInit(t, dir, replaceOnce(t, commands, "go run .\n", "")) // the test needs the program, and a free port
	checkExcerpt(t, "replace "+imports.Module+" => ", manual.Read(t, dir, "go.mod"))
	checkExcerpt(t, spec, manual.Read(t, dir, "rest-catalog-open-api.yaml"))
	checkGeneratedCode(t, generated, dir)
	checkExcerpt(t, wiring, manual.Read(t, dir, "server.go")+manual.Read(t, dir, "pools.go")+manual.Read(t, dir, "router.go"))
	if !strings.Contains(manual.Read(t, dir, "namespaces.go"), function) {
		t.Fatalf("namespaces.go lacks:\n%s", function)
	}
	writeFile(t, dir, "hooks.go", manual.Read(t, "testdata", "starter_hooks.go"))
	binary := buildProject(t, dir)

	url := serveUntilInterrupt(t, binary, data)
	curl = replaceOnce(t, curl, readmeURL, url)
	const mark = "Idempotency-Replayed: true\n"
	for _, want := range []string{replaceOnce(t, replay, mark, ""), replay} {
		got := strings.ReplaceAll(execute(t, dir, "sh", "-c", curl), "\r", "") + "\n"
		if checkExcerpt(t, want, got); strings.Contains(got, mark) != (want == replay) {
			t.Errorf("want\n%s\ngot\n%s", want, got)
		}
	}
	checkStarter(t, dir, url, data)
	checkLargeTable(t, url, data)
	checkStartWhileLocked(t, binary, data)
	checkGuarantees(t, func(d *deployment) { deployGenerated(d, binary) })

	reader, implementation := followSpecUpdate(t, dir)
	reader.Follow(implementation)
	followConformanceRun(t, reader.URL)
}

// TestHeavyDocumentedOwnApplication follows the generator's page in a module with existing code,
// where the go:generate line ends up in a subdirectory.
func TestHeavyDocumentedOwnApplication(t *testing.T) {
	t.Parallel()
	dir := testproc.StableDir(t)
	writeFile(t, dir, "main.go", "package main\n\nimport \"github.com/labstack/echo/v4\"\n\nfunc main() { echo.New() }\n")
	execute(t, dir, "go", "mod", "init", "acme/lake")
	runInit(t, dir, generatorCommand(t, "gen init --generate"))
	followSpecUpdate(t, dir)
}

// TestHeavyDocumentedOwnSpec runs the commands from the generator's page in a directory that
// contains only a spec.
func TestHeavyDocumentedOwnSpec(t *testing.T) {
	t.Parallel()
	command := generatorCommand(t, "gen --spec my-spec.yaml")
	dir := testproc.StableDir(t)
	writeFile(t, dir, "my-spec.yaml", manual.Read(t, root, "spec/rest-catalog-open-api.yaml"))
	printed := execute(t, dir, "sh", "-ec", `exec 2>&1; gen() { "$0" "$@"; }; `+command, buildGen(t))
	if strings.Contains(printed, "onceberg.yaml") || strings.Contains(printed, "models is not set") {
		t.Errorf("gen asks for a file or for the version of the types:\n%s", printed)
	}
	checkExcerpt(t, "package catalog\n) handleCreateNamespace(", manual.Read(t, dir, "catalog/handlers.gen.go"))

	setUp := generatorCommand(t, "gen init --generate --spec my-spec.yaml")
	printed = runInit(t, dir, strings.Replace(setUp, "my-spec.yaml", `"$folder/my-spec.yaml"`, 1))
	if !strings.Contains(printed, "rest-catalog-open-api.yaml, a copy of ") {
		t.Errorf("gen does not say that it has copied the spec:\n%s", printed)
	}
	execute(t, dir, "go", "build", quickBuild, "./...")
}

// runInit runs shell commands that call "gen init" for folder, and returns their output. gen runs
// from the checkout here, because package install covers "make install".
func runInit(t *testing.T, dir, commands string) string {
	t.Helper()
	const start = `checkout=$PWD program=$0 folder=$1; cd "$folder"; gen() { (cd "$checkout" && "$program" "$@" --dir "$folder"); }; `
	return execute(t, root, "sh", "-ec", start+commands, buildGen(t), dir)
}

// checkGeneratedCode checks that each part of excerpt appears verbatim in the generated package.
func checkGeneratedCode(t *testing.T, excerpt, dir string) {
	t.Helper()
	code := manual.Read(t, dir, "catalog/operations.gen.go") + manual.Read(t, dir, "catalog/handlers.gen.go")
	for part := range strings.SplitSeq(excerpt, manual.Omission) {
		if !strings.Contains(code, part) {
			t.Errorf("the generated code lacks:\n%s", part)
		}
	}
}

// checkSettings checks that onceberg.yaml begins with the documented settings, ignoring comments
// and blank lines.
func checkSettings(t *testing.T, settings, dir string) {
	t.Helper()
	written := regexp.MustCompile(`(?m)^(#.*)?\n`).ReplaceAllString(manual.Read(t, dir, "onceberg.yaml"), "")
	if !strings.HasPrefix(written, settings) {
		t.Errorf("the manual shows\n%s\nbut onceberg.yaml has\n%s", settings, written)
	}
	// Without this line, a reader who copies the settings would get a different package name.
	checkExcerpt(t, "package: catalog\n", settings)
}

// followSpecUpdate follows the example on the page about spec updates until the code is regenerated,
// and returns the rest of the page.
func followSpecUpdate(t *testing.T, dir string) (reader *manual.Reader, rest string) {
	t.Helper()
	getSpec := section{"docs/tasks/update-the-spec.md", "Get the spec"}
	page := manual.Read(t, root, getSpec.page)
	for command := range strings.Lines(updateSpec.blocks(t, 1)[0]) {
		if !strings.Contains(page, command) {
			t.Errorf("the README shows a command that %s doesn't run: %s", getSpec.page, command)
		}
	}
	checkSettings(t, genSettings.blocks(t, 1)[0], dir)

	reader = manual.NewReader(t)
	reader.Folder = dir
	download := getSpec.blocks(t, 2)[0]
	reader.Machine = strings.NewReplacer(download, getSpec.span(t, "cp ")+"\n")
	regeneration, rest, _ := strings.Cut(page, "\n## Implement an operation\n")
	reader.Follow(regeneration)
	if strings.Contains(reader.Output, "warning") {
		t.Errorf("gen warns although the settings have the rule:\n%s", reader.Output)
	}
	return reader, rest
}

// followConformanceRun checks the conform output that the README shows: the verdict on the server,
// and the finding when a gateway strips the keys.
func followConformanceRun(t *testing.T, url string) {
	t.Helper()
	blocks := testCatalog.blocks(t, 3)
	verdict, finding := blocks[1], blocks[2]
	// By default, conform waits for 45 seconds before its last retries.
	script := `conform() { "$0" --pause 1ms "$@" || echo "exit status $?"; }; ` + blocks[0]
	conform := func(arguments string) string {
		return execute(t, ".", "sh", "-c", replaceOnce(t, script, readmeURL, arguments), buildConform(t))
	}
	arguments := url
	if testkit.Short() {
		arguments += " --only 'createNamespace/*'" // the tests of examples/catalog cover the other operations
		verdict = "The server passes the selected cases.\n"
	}
	if report := conform(arguments); !strings.HasSuffix(report, verdict) {
		t.Errorf("the report does not end with %q:\n%s", verdict, report)
	}

	gateway := httptest.NewServer(&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.Out.URL.Scheme = "http"
		r.Out.URL.Host = strings.TrimPrefix(url, "http://")
		r.Out.Header.Del("Idempotency-Key")
	}})
	defer gateway.Close()
	report := conform("--only dropNamespace/replay " + gateway.URL)
	checkExcerpt(t, strings.TrimSuffix(finding, " …\n"), report)
	checkExcerpt(t, "curl ", report)
	checkExcerpt(t, "exit status 1\n", report)
}

// deployGenerated starts two nodes of a generated server, with a database trigger that reports each
// commit to the test.
func deployGenerated(d *deployment, binary string) {
	observer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if !d.observeRun() {
			w.WriteHeader(http.StatusInternalServerError)
		}
	}))
	d.t.Cleanup(observer.Close)
	data := d.t.TempDir()
	d.startNodes("", func() *exec.Cmd {
		cmd := starterCommand(binary, data)
		cmd.Env = append(os.Environ(), "OBSERVER="+observer.URL)
		return cmd
	})
	d.records, d.isGenerated = filepath.Join(data, "catalog.db"), true
	execSQL(d.t, d.records, "CREATE TRIGGER observe AFTER UPDATE ON tables BEGIN SELECT report_commit(); END")
}

// TestHeavyDocumentedExistingServer follows the manual to add the guard to an Echo server that was
// generated by plain oapi-codegen, with the page's main wiring and with the one that gen init prints.
func TestHeavyDocumentedExistingServer(t *testing.T) {
	t.Parallel()
	lines, dir := protectEcho.blocks(t, 1)[0], testproc.StableDir(t)
	_, forHTTP, _ := strings.Cut(manual.Read(t, root, addGuard.page), "\n### net/http and chi\n")
	block := manual.CodeBlock.FindStringSubmatch(forHTTP)
	if block == nil {
		t.Fatal("the page on existing servers has no lines for net/http")
	}
	httpLines := block[2]
	// The tests of package middleware on PostgreSQL run the lines for net/http.
	checkExcerpt(t, httpLines, manual.Read(t, root+"/internal/testkit/txcatalog", "nodes.go"))
	checkExcerpt(t, httpLines, strings.NewReplacer("{{$operations}}", "runtime.IcebergOperations()", "{{$arguments}}", "guard").
		Replace(manual.Read(t, root+"/cmd/gen/internal/starter/templates", "instructions.txt.tmpl")))
	if err := os.CopyFS(dir, os.DirFS("testdata/existing")); err != nil {
		t.Fatal(err)
	}
	execute(t, dir, "go", "mod", "init", "acme/lake")
	printed := execute(t, root, buildGen(t), "init", "--dir", dir)
	checkExcerpt(t, lines, printed)
	checkExcerpt(t, "replace "+imports.Module+" => ", manual.Read(t, dir, "go.mod"))

	importLines := strings.Join(regexp.MustCompile(`(?m)^\t".*"\n`).FindAllString(printed, -1), "")
	source := replaceOnce(t, manual.Read(t, dir, "main.go"), "import (\n", "import (\n"+importLines)
	// The printed lines set no principals, so only the conformance suite runs with them.
	source = replaceOnce(t, source, `c.Set("user", user)`,
		`if os.Getenv("PRINCIPALS") != "" { c.SetRequest(r.WithContext(runtime.WithPrincipal(r.Context(), user))) }`)
	t.Run("echov4.Protect", func(t *testing.T) {
		checkExistingServer(t, dir, replaceOnce(t, source, "e.Use(authenticate)\n", "e.Use(authenticate)\n"+lines))
	})
	t.Run("Middleware", func(t *testing.T) {
		openGuard, _, _ := strings.Cut(lines, "echov4.Protect")
		checkExistingServer(t, dir, withDocumentedWiring(t, source, openGuard))
	})
}

// withDocumentedWiring gives the existing server the group and the http.Server of the manual's
// example, with Iceberg's operations.
func withDocumentedWiring(t *testing.T, source, openGuard string) string {
	t.Helper()
	example := strings.NewReplacer("api.Operations", "runtime.IcebergOperations()", `"/api"`, `"/iceberg"`).Replace(addGuard.text(t))
	line := func(start string) string { return start + manual.Between(t, example, start, "\n") + "\n" }
	source = replaceOnce(t, source, "e.Use(authenticate)\n", openGuard+line("group := "))
	source = replaceOnce(t, source, `WithBaseURL(e, NewStrictHandler(&handlers{}, nil), "/iceberg")`, "(group, NewStrictHandler(&handlers{}, nil))")
	source = replaceOnce(t, source, `e.Any("/iceberg`, `group.Any("`)
	return replaceOnce(t, source, "return http.Serve(listener, e)", line("server := ")+"return server.Serve(listener)")
}

// checkExistingServer builds the project with source as its main.go, and checks its guarantees and
// conformance.
func checkExistingServer(t *testing.T, dir, source string) {
	t.Helper()
	writeFile(t, dir, "main.go", source)
	binary := buildProject(t, dir)
	checkGuarantees(t, func(d *deployment) { deployExisting(d, binary) })

	cmd := exec.Command(binary)
	cmd.Dir, cmd.Env = t.TempDir(), append(os.Environ(), "PRINCIPALS=true")
	url, _ := testproc.Serve(t, cmd)
	conformance.Test(t, conformance.Target{URL: url + "/iceberg", Token: validToken, SecondToken: "token-of-second"}, conformance.Options{Strict: true, Pause: time.Millisecond})
}

// backendFailure is the error type that the existing server's backend returns for an injected
// fault.
const backendFailure = "ServiceFailureException"

// deployExisting starts two nodes of the server in testdata/existing, in front of a backend that
// knows nothing about keys.
func deployExisting(d *deployment, binary string) {
	tables := &plaincatalog.Catalog{
		NewLocation: func() string { return "s3://lake/orders" },
		TableConfig: func() map[string]string { return map[string]string{} },
	}
	mux := http.NewServeMux()
	for _, route := range tables.Routes() {
		mux.HandleFunc(route.Method+" /iceberg/v1"+route.Path, func(w http.ResponseWriter, r *http.Request) {
			isCommit := route.Method == http.MethodPost && route.Path == plaincatalog.TablePath
			status, result := plaincatalog.Failure(http.StatusInternalServerError, backendFailure, "The backend has failed")
			if !isCommit || !d.failsEarly.Swap(false) {
				body, _ := io.ReadAll(r.Body) // the handler refuses an incomplete body
				handledStatus, handled := route.Handle(r.Context(), plaincatalog.Request{
					Namespace: r.PathValue("namespace"), Table: r.PathValue("table"), Body: body,
				})
				if !isCommit || d.observeRun() {
					status, result = handledStatus, handled
				}
			}
			w.Header().Set("Content-Type", "application/json")
			w.WriteHeader(status)
			_ = json.NewEncoder(w).Encode(result) // the node may have been killed
		})
	}
	backend, data := httptest.NewServer(mux), d.t.TempDir()
	d.t.Cleanup(backend.Close)
	d.startNodes("/iceberg", func() *exec.Cmd {
		cmd := exec.Command(binary)
		cmd.Dir, cmd.Env = data, append(os.Environ(), "BACKEND="+backend.Listener.Addr().String())
		return cmd
	})
	d.records = filepath.Join(data, "keys.db")
}

// section identifies the text under a heading of a page.
type section struct{ page, heading string }

func (s section) text(t *testing.T) string {
	t.Helper()
	return manual.Section(t, manual.Read(t, root, s.page), s.heading)
}

// blocks returns the section's code blocks, and fails unless there are exactly count of them.
func (s section) blocks(t *testing.T, count int) (blocks []string) {
	t.Helper()
	for _, match := range manual.CodeBlock.FindAllStringSubmatch(s.text(t), -1) {
		blocks = append(blocks, match[2])
	}
	if len(blocks) != count {
		t.Fatalf("%s: %q has %d code blocks, and the test uses %d", s.page, s.heading, len(blocks), count)
	}
	return blocks
}

// span returns the section's first inline code that begins with prefix.
func (s section) span(t *testing.T, prefix string) string {
	t.Helper()
	_, rest, found := strings.Cut(s.text(t), "`"+prefix)
	if !found {
		t.Fatalf("%s: %q has no code that begins with %q", s.page, s.heading, prefix)
	}
	rest, _, _ = strings.Cut(rest, "`")
	return prefix + rest
}

// generatorCommand returns the first command on the generator's page that begins with prefix,
// whether it is inline or in a code block.
func generatorCommand(t *testing.T, prefix string) string {
	t.Helper()
	const page = "docs/generator/README.md"
	command := regexp.MustCompile("[`\n](" + regexp.QuoteMeta(prefix) + "[^`\n]*)")
	match := command.FindStringSubmatch(manual.Read(t, root, page))
	if match == nil {
		t.Fatalf("%s has no command that begins with %q", page, prefix)
	}
	return match[1]
}

// checkExcerpt checks that text contains the lines of excerpt in order.
func checkExcerpt(t *testing.T, excerpt, text string) {
	t.Helper()
	for line := range strings.Lines(strings.ReplaceAll(excerpt, manual.Omission, "")) {
		var found bool
		if _, text, found = strings.Cut(text, line); !found {
			t.Fatalf("this documented line is missing or out of order: %s", line)
		}
	}
}

func replaceOnce(t *testing.T, text, old, replacement string) string {
	t.Helper()
	if strings.Count(text, old) != 1 {
		t.Fatalf("want %q once in:\n%s", old, text)
	}
	return strings.Replace(text, old, replacement, 1)
}

func writeFile(t *testing.T, dir, name, text string) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// execSQL executes a statement against a SQLite file.
func execSQL(t *testing.T, file, statement string) {
	t.Helper()
	db, err := sqlstore.OpenDB(t.Context(), "sqlite:"+file, sqlstore.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	if _, err := db.ExecContext(t.Context(), statement); err != nil {
		t.Fatal(err)
	}
}
