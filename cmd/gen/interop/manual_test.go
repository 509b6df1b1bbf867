//go:build interop

package interop_test

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/interop"
	"github.com/onceberg/onceberg/internal/testkit/manual"
	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/internal/wait"
)

// TestStarterManual follows the tutorial and then each task in one project, as a reader would.
// Then it builds the project with all their changes in other places.
func TestStarterManual(t *testing.T) {
	r := newReader(t)
	r.followTasks(tutorialFrom(t, "## 1."), listTasks(t))
	r.buildElsewhere()
}

// TestStarterManualInReverse follows the tasks from the last to the first. So each pair of tasks is tested in both orders.
func TestStarterManualInReverse(t *testing.T) {
	tasks := listTasks(t)
	slices.Reverse(tasks)
	newReader(t).followTasks(tutorialFrom(t, "## 1."), tasks)
}

// task is a page or section that continues the tutorial, independently of the other tasks.
type task struct{ title, text string }

// listTasks returns the page on authentication and each section of the pages on extending and
// deploying the starter. The pages on buckets and spec updates have their own tests.
func listTasks(t *testing.T) []task {
	t.Helper()
	tasks := []task{{"Authenticate", manual.Read(t, interop.Root, "docs/tasks/authenticate.md")}}
	for _, page := range []string{"docs/tasks/extend.md", "docs/tasks/deploy.md"} {
		for section := range strings.SplitSeq(manual.Read(t, interop.Root, page), "\n## ") {
			title, text, _ := strings.Cut(section, "\n")
			tasks = append(tasks, task{title, text})
		}
	}
	return tasks
}

// tutorialFrom returns the tutorial's steps, starting at heading.
func tutorialFrom(t *testing.T, heading string) string {
	t.Helper()
	return manual.Between(t, manual.Read(t, interop.Root, "docs/tutorial.md"), heading, "## Next steps")
}

// followTasks follows the steps of the tutorial, and then some tasks.
func (r *reader) followTasks(tutorial string, tasks []task) {
	r.prepareTutorial()
	r.Follow(tutorial)
	for _, task := range tasks {
		r.t.Log(task.title)
		r.Follow(task.text)
	}
}

// TestStarterManualKeepsOapiCodegen follows the only task that starts in its own directory. Its
// servers, in two-phase and then transactional mode, are correct setups, so they must not log any
// warning or error.
func TestStarterManualKeepsOapiCodegen(t *testing.T) {
	page := manual.Read(t, interop.Root, oapiCodegenPage)
	// cutAtStart returns the steps of a section before and after it starts the server.
	cutAtStart := func(heading string) (before, after string) {
		parts := strings.Split(manual.Section(t, page, heading), "```sh\ngo run .\n```")
		if len(parts) != 2 {
			t.Fatalf("%q starts the server %d times, want 1", heading, len(parts)-1)
		}
		return parts[0], parts[1]
	}
	twoPhase, requests := cutAtStart("Add the guard")
	transactional, _ := cutAtStart("Commit your rows with the response")
	r := newReader(t)
	r.Exports += "export ONCEBERG=" + testkit.ShellQuote(interop.Root) + "\n"
	r.Follow(manual.Section(t, page, "The example service"))
	r.Follow(twoPhase)

	// The page's output omits the random token, which every replay of the sign-up must repeat.
	r.restartWithLog("two-phase.log")
	r.Follow(requests)
	signUp, _, _ := strings.Cut(r.Output, "\n")
	checkToken := func() {
		t.Helper()
		if strings.Count(r.Output, signUp) != 2 {
			t.Errorf("want %s twice, got:\n%s", signUp, r.Output)
		}
	}
	checkToken()
	r.Follow(transactional)

	// Stopping that server must finish a request in flight before it closes the guard.
	answered := sendDuringShutdown(t, r.URL)
	r.restartWithLog("transactional.log")
	if err := <-answered; err != nil {
		t.Errorf("the request in flight at shutdown: %v", err)
	}

	// The earlier requests are replayed, which for the sign-up needs the same SealKey. A new key runs
	// the handler, and the guard logs an error if that bypasses the transaction.
	r.Follow(requests)
	checkToken()
	newKeys := strings.NewReplacer("welcome", "again", `"id":1,"token"`, `"id":2,"token"`, "second", "third", `"id":3`, `"id":4`)
	r.Follow(newKeys.Replace(requests))

	for _, file := range []string{"two-phase.log", "transactional.log"} {
		if log := manual.Read(t, r.Folder, file); strings.Contains(log, "WARN") || strings.Contains(log, "ERROR") {
			t.Errorf("the recipe's server logged a problem in %s:\n%s", file, log)
		}
	}
}

// restartWithLog restarts the server with its standard error in a file of the project.
func (r *reader) restartWithLog(file string) {
	exports := r.Exports
	r.Exports += "exec 2>" + file + "\n"
	r.RestartServer()
	r.Exports = exports
}

// sendDuringShutdown starts a retry of the recipe's first addPet, and holds back its body until
// the server stops listening. The channel receives nil if the retry then gets its replay.
func sendDuringShutdown(t *testing.T, serverURL string) <-chan error {
	t.Helper()
	const body = `{"name":"Rex"}`
	address := strings.TrimPrefix(serverURL, "http://")
	conn, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	conn.SetDeadline(time.Now().Add(time.Minute))
	responses := bufio.NewReader(conn)
	exchange := func(text string, want int) error {
		if _, err := io.WriteString(conn, text); err != nil {
			return err
		}
		response, err := http.ReadResponse(responses, nil)
		if err != nil {
			return err
		}
		if response.StatusCode != want {
			return fmt.Errorf("got status %d, want %d", response.StatusCode, want)
		}
		return response.Body.Close()
	}

	// The server sends 100 Continue once the guard starts to read the body.
	header := fmt.Sprintf("POST /api/pets HTTP/1.1\r\nHost: %s\r\nAuthorization: Bearer alice-new\r\nIdempotency-Key: first\r\n"+
		"Content-Type: application/json\r\nContent-Length: %d\r\nExpect: 100-continue\r\n\r\n", address, len(body))
	if err := exchange(header, http.StatusContinue); err != nil {
		t.Fatal(err)
	}
	answered := make(chan error, 1)
	go func() {
		for wait.For(t.Context(), 10*time.Millisecond) == nil {
			probe, err := net.Dial("tcp", address)
			if err != nil {
				break
			}
			probe.Close()
		}
		answered <- exchange(body, http.StatusCreated)
	}()
	return answered
}

const (
	oapiCodegenPage = "docs/library/existing-server.md"
	// pageDatabase is the PostgreSQL address in the pages. The test substitutes a free port.
	pageDatabase = "127.0.0.1:5432"
)

// reader extends manual.Reader with the steps that need tools other than Go and gen.
type reader struct {
	*manual.Reader
	t     *testing.T
	proxy readerProxy
}

func newReader(t *testing.T) *reader {
	bin := t.TempDir()
	runShell(t, interop.Root, `go build -o "$1" -ldflags "-s -X 'github.com/onceberg/onceberg/internal/version.checkout=$PWD'" ./cmd/gen`, bin)
	r := &reader{Reader: manual.NewReader(t), t: t}
	r.AddToPath(bin)
	return r
}

// prepareTutorial starts the tutorial's database and installs its Python packages.
func (r *reader) prepareTutorial() {
	t, admin := r.t, testdb.NewPostgres(r.t).Database(r.t)
	python, err := interop.PreparePython(interop.PyIceberg.Requirements)
	if err != nil {
		t.Fatal(err)
	}
	database, err := url.Parse(admin)
	if err != nil {
		t.Fatal(err)
	}
	r.Machine = strings.NewReplacer(
		"mkdir lake && cd lake\n", "",
		"sudo -u postgres psql", "psql '"+admin+"'",
		pageDatabase, database.Host,
		// The vet checks in go test would reanalyze all dependencies, whereas go vet shares its
		// cache with make vet.
		"go test ", "go vet ./...; go test -vet=off ",
		"python3 -m venv .venv\n.venv/bin/pip install --quiet 'pyiceberg[pyarrow]==0.12.0'\n", "ln -s '"+filepath.Dir(filepath.Dir(python))+"' .venv\n",
	)
}

func readFile(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func writeFile(t *testing.T, file, text string) {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(text), 0o600)); err != nil {
		t.Fatal(err)
	}
}
