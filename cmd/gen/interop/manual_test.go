//go:build interop

package interop_test

import (
	"errors"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit/interop"
	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

// TestStarterManual follows the tutorial and then each page in docs/tasks in one project, as a reader would.
// Then it builds the project with all their changes in other places.
func TestStarterManual(t *testing.T) {
	r := followTasks(t, listTasks(t))
	t.Log("the workflows and the Dockerfile")
	origin := r.push()
	r.checkWorkflows(origin)
	r.checkDockerfile(origin)
}

// TestStarterManualInReverse follows the tasks from the last to the first. So each pair of pages is tested in both orders.
func TestStarterManualInReverse(t *testing.T) {
	tasks := listTasks(t)
	slices.Reverse(tasks)
	followTasks(t, tasks)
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

// followTasks follows the tutorial and some tasks in a new project.
func followTasks(t *testing.T, tasks []string) *reader {
	t.Helper()
	r := newReader(t)
	r.prepareTutorial()
	for _, page := range append([]string{filepath.Join(interop.Root, "docs", "tutorial.md")}, tasks...) {
		t.Log(filepath.Base(page))
		r.follow(readFile(t, page))
	}
	return r
}

// TestStarterManualKeepsOapiCodegen follows the only task that starts in a folder of its own.
func TestStarterManualKeepsOapiCodegen(t *testing.T) {
	newReader(t).follow(readFile(t, filepath.Join(interop.Root, "docs", "tasks", oapiCodegenPage)))
}

const (
	oapiCodegenPage = "keep-oapi-codegen.md"
	// pageURL and pageDatabase are the addresses in the pages. The test uses free ports instead.
	pageURL, pageDatabase = "http://127.0.0.1:8181", "127.0.0.1:5432"
	// startCommand runs until the reader stops it.
	startCommand = "go run .\n"
)

// reader performs the steps of pages in one project.
type reader struct {
	t      *testing.T
	folder string
	// machine replaces the commands that depend on the reader's machine.
	machine *strings.Replacer
	// exports has the variables of earlier steps.
	exports string
	server  *testproc.Process
	url     string
	// output is the output of the last command.
	output string
}

func newReader(t *testing.T) *reader {
	bin := t.TempDir()
	runShell(t, interop.Root, `go build -o "$1" -ldflags "-s -X 'github.com/onceberg/onceberg/internal/version.checkout=$PWD'" ./cmd/gen`, bin)
	return &reader{t: t, folder: testproc.StableDir(t), url: pageURL, exports: "export PATH=" + bin + `:"$PATH"` + "\n", machine: strings.NewReplacer()}
}

// prepareTutorial starts the database of the tutorial, and installs its Python packages.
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
	r.machine = strings.NewReplacer(
		"mkdir lake && cd lake\n", "",
		"sudo -u postgres psql", "psql '"+admin+"'",
		pageDatabase, database.Host,
		// The few checks of go test would analyze all dependencies again. Those of go vet share the cache with make vet.
		"go test ", "go vet ./...; go test -vet=off ",
		"python3 -m venv .venv\n.venv/bin/pip install --quiet 'pyiceberg[pyarrow]'\n", "ln -s '"+filepath.Dir(filepath.Dir(python))+"' .venv\n",
	)
}

// step matches a code block, and the name of a file if the sentence before the block ends with it.
var step = regexp.MustCompile("(?s)(?:`([\\w./-]+)`:\n\n)?```(\\w+)\n(.*?)```")

func (r *reader) follow(page string) {
	for _, match := range step.FindAllStringSubmatch(page, -1) {
		file, language := filepath.Join(r.folder, match[1]), match[2]
		text := strings.ReplaceAll(r.machine.Replace(match[3]), pageURL, r.url)
		switch {
		case language == "sh" && text == startCommand:
			r.restartServer()
		case language == "sh":
			r.run(text)
		case language == "text":
			r.checkOutput(text)
		case match[1] == "":
			r.t.Fatalf("the page names no file for:\n%s", text)
		case language == "diff":
			writeFile(r.t, file, r.applyDiff(text, readFile(r.t, file)))
		default:
			writeFile(r.t, file, text)
		}
	}
}

var export = regexp.MustCompile(`(?m)^export .*\n`)

func (r *reader) run(commands string) {
	cmd := interop.Command(r.t.Context(), r.folder, "bash", "-eo", "pipefail", "-c", r.exports+commands)
	output, err := cmd.CombinedOutput()
	if err != nil {
		r.t.Fatalf("%s%v\n%s", commands, err, output)
	}
	r.output = string(output)
	r.exports += strings.Join(export.FindAllString(commands, -1), "")
}

func (r *reader) restartServer() {
	if r.server != nil {
		if err := r.server.Stop(syscall.SIGINT); err != nil {
			r.t.Fatal(err)
		}
	}
	cmd := exec.Command("bash", "-c", r.exports+`exec "$0" -listen 127.0.0.1:0`, testproc.Build(r.t, r.folder, "."))
	cmd.Dir = r.folder
	r.url, r.server = testproc.Serve(r.t, cmd)
	r.output = r.server.Log.String()
}

// checkOutput checks that the last command has printed some lines in this order. Three dots stand for any text.
func (r *reader) checkOutput(want string) {
	rest := regexp.MustCompile(`[ \r]+\n`).ReplaceAllString(r.output+"\n", "\n")
	for line := range strings.Lines(want) {
		pattern := strings.ReplaceAll(regexp.QuoteMeta(line), `\.\.\.`, ".*")
		found := regexp.MustCompile("(?m)^" + pattern).FindStringIndex(rest)
		if found == nil {
			r.t.Errorf("the page shows the line\n%sbut the output is\n%s", line, r.output)
			return
		}
		rest = rest[found[1]:]
	}
}

// applyDiff applies changes that are separated by the line "@@". Each must fit at exactly one place.
func (r *reader) applyDiff(diff, text string) string {
	for change := range strings.SplitSeq(diff, "@@\n") {
		var before, after string
		for line := range strings.Lines(change) {
			content := line[min(1, len(line)-1):] // an empty line has no mark
			if line[0] != '+' {
				before += content
			}
			if line[0] != '-' {
				after += content
			}
		}
		if strings.Count(text, before) != 1 {
			r.t.Fatalf("want this text once:\n%s\nin:\n%s", before, text)
		}
		text = strings.Replace(text, before, after, 1)
	}
	return text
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
