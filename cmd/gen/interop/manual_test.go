//go:build interop

package interop_test

import (
	"errors"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit/interop"
	"github.com/onceberg/onceberg/internal/testkit/manual"
	"github.com/onceberg/onceberg/internal/testkit/testdb"
)

// TestStarterManual follows the tutorial and then each page in docs/tasks in one project, as a reader would.
// Then it builds the project with all their changes in other places.
func TestStarterManual(t *testing.T) {
	r := newReader(t)
	r.followTasks(tutorialFrom(t, "## 1."), listTasks(t))
	r.buildElsewhere()
}

// TestStarterManualInReverse follows the tasks from the last to the first. So each pair of pages is tested in both orders.
func TestStarterManualInReverse(t *testing.T) {
	tasks := listTasks(t)
	slices.Reverse(tasks)
	newReader(t).followTasks(tutorialFrom(t, "## 1."), tasks)
}

// listTasks returns the pages that continue the tutorial, in the order of the manual's index.
func listTasks(t *testing.T) []string {
	t.Helper()
	tasks, err := filepath.Glob(filepath.Join(interop.Root, "docs", "tasks", "*.md"))
	if err != nil || len(tasks) == 0 {
		t.Fatalf("the manual has no tasks: %v", err)
	}
	index := readFile(t, filepath.Join(interop.Root, "docs", "README.md"))
	position := func(page string) int {
		at := strings.Index(index, "](tasks/"+filepath.Base(page)+")")
		if at < 0 {
			t.Fatalf("the index does not list %s", page)
		}
		return at
	}
	slices.SortFunc(tasks, func(a, b string) int { return position(a) - position(b) })
	return slices.DeleteFunc(tasks, func(page string) bool { // these pages have their own tests
		return filepath.Base(page) == oapiCodegenPage || filepath.Base(page) == bucketPage
	})
}

// tutorialFrom returns the tutorial's steps, starting at heading.
func tutorialFrom(t *testing.T, heading string) string {
	t.Helper()
	return manual.Between(t, manual.Read(t, interop.Root, "docs/tutorial.md"), heading, "## Next steps")
}

// followTasks follows the steps of the tutorial, and then some tasks.
func (r *reader) followTasks(tutorial string, tasks []string) {
	r.prepareTutorial()
	r.Follow(tutorial)
	for _, page := range tasks {
		r.t.Log(filepath.Base(page))
		if filepath.Base(page) == specUpdatePage {
			r.followSpecUpdate(readFile(r.t, page))
		} else {
			r.Follow(readFile(r.t, page))
		}
	}
}

// followSpecUpdate does the page's exercise, whose edits are described in prose, and then removes
// the new operation, as the page advises. Package starter sends the exercise's request.
func (r *reader) followSpecUpdate(page string) {
	blocks := manual.CodeBlock.FindAllStringSubmatch(page, -1)
	if len(blocks) != 5 {
		r.t.Fatalf("%s has %d code blocks, want 5", specUpdatePage, len(blocks))
	}
	operation, commands := blocks[0][2], blocks[1][2]
	output, function := blocks[2][2], blocks[3][2]
	const specFile = "rest-catalog-open-api.yaml"
	spec := manual.Read(r.t, r.Folder, specFile)

	r.Save("new.yaml", strings.Replace(spec, "\npaths:\n", "\npaths:\n"+operation, 1))
	r.Run(commands)
	r.CheckOutput(output)

	const rule = "compact: {effect: unknown}"
	r.CheckOutput(`gen: warning: ... add "` + rule + `" under rules in onceberg.yaml`)
	r.Edit("onceberg.yaml", " rules:\n+  "+rule+"\n")
	r.Edit("server.go", " \treturn catalog.API{\n+"+function)
	r.Run("go generate ./...\ngo test .")

	r.Edit("onceberg.yaml", "-  "+rule+"\n")
	r.Edit("server.go", "-"+function)
	r.Save(specFile, spec)
	r.Run("go generate ./...")
}

// TestStarterManualKeepsOapiCodegen follows the only task that starts in its own directory. The
// recipe at its end is a correct setup, so that server must not log any warning or error.
func TestStarterManualKeepsOapiCodegen(t *testing.T) {
	page := readFile(t, filepath.Join(interop.Root, "docs", "tasks", oapiCodegenPage))
	const start = "```sh\ngo run .\n```"
	lastStart := strings.LastIndex(page, start)
	if lastStart < 0 {
		t.Fatalf("%s never starts the server", oapiCodegenPage)
	}
	r := newReader(t)
	r.Follow(page[:lastStart])

	exports := r.Exports
	r.Exports += "exec 2>server.log\n" // only for the server
	r.RestartServer()
	r.Exports = exports
	r.Follow(page[lastStart+len(start):])

	log := manual.Read(t, r.Folder, "server.log")
	if strings.Contains(log, "WARN") || strings.Contains(log, "ERROR") {
		t.Errorf("the recipe's server logged a problem:\n%s", log)
	}
}

const (
	oapiCodegenPage = "keep-oapi-codegen.md"
	specUpdatePage  = "update-the-spec.md"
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
