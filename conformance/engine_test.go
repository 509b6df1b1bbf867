package conformance_test

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/conformance"
	"github.com/onceberg/onceberg/conformance/internal/enginerun"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/internal/testkit"
)

// fakeEngine writes and reads one table. Its behaviour field selects how it reacts to a lost
// response.
type fakeEngine struct {
	behaviour, dir, catalog, tablePath string
	// patience ends when the engine stops waiting for the response to its next commit.
	patience context.Context
}

// engineScript passes a command to the fake engine through a named pipe and waits for its exit
// code. It uses only shell builtins, because the tests run it hundreds of times.
const engineScript = `engine() {
	echo "$1 $CONFORM_URL $CONFORM_NAMESPACE $CONFORM_TABLE" >"$folder/commands"
	read -r code <"$folder/codes"
	while IFS= read -r line; do printf '%s\n' "$line"; done <"$folder/output"
	return "$code"
}
`

// startFakeEngine runs the engine inside the test process. It returns a shell preamble that defines
// the commands "engine write" and "engine count".
//
// Calling timeOut simulates the engine's timeout for a table's delayed commit. A real timeout could
// also abort a commit that hasn't reached the catalog yet.
func startFakeEngine(t *testing.T, behaviour string) (script string, timeOut func(table string)) {
	t.Helper()
	dir, usedTables := t.TempDir(), map[string]bool{}
	var waiting sync.Map // for each table, the function that ends the wait for the response
	run := func(command, catalog, namespace, table string, output io.Writer) error {
		e := fakeEngine{behaviour, dir, catalog, "/v1/namespaces/" + namespace + "/tables/" + table, context.Background()}
		if command == "count" {
			return e.countRows(output)
		}
		if strings.HasSuffix(table, "delay") && usedTables[table] == strings.Contains(table, "second") && behaviour != "no timeout" {
			ctx, cancel := context.WithCancel(e.patience)
			defer cancel()
			e.patience = ctx
			waiting.Store(table, cancel)
		}
		usedTables[table] = true
		return e.writeRows()
	}
	commands, codes := openPipe(t, filepath.Join(dir, "commands")), openPipe(t, filepath.Join(dir, "codes"))
	var serving sync.WaitGroup
	serving.Go(func() {
		for lines := bufio.NewScanner(commands); lines.Scan() && lines.Text() != "stop"; {
			var output bytes.Buffer
			words, code := strings.Fields(lines.Text()), 0
			if err := run(words[0], words[1], words[2], words[3], &output); err != nil {
				fmt.Fprintln(&output, err)
				code = 1
			}
			if err := os.WriteFile(filepath.Join(dir, "output"), output.Bytes(), 0o600); err != nil {
				t.Error(err)
			}
			fmt.Fprintln(codes, code)
		}
	})
	t.Cleanup(func() {
		fmt.Fprintln(commands, "stop")
		serving.Wait()
	})
	return "folder=" + testkit.ShellQuote(dir) + "\n" + engineScript, func(table string) {
		if cancel, ok := waiting.Load(table); ok {
			cancel.(context.CancelFunc)()
		}
	}
}

// openPipe creates a named pipe, and keeps both of its ends open until the test ends.
func openPipe(t *testing.T, name string) *os.File {
	t.Helper()
	testkit.Need(t, "mkfifo")
	if output, err := exec.CommandContext(t.Context(), "mkfifo", name).CombinedOutput(); err != nil {
		t.Fatalf("mkfifo: %v: %s", err, output)
	}
	pipe, err := os.OpenFile(name, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { pipe.Close() })
	return pipe
}

// fakeTable is a table of the fake catalog. A snapshot is the path of a data file.
type fakeTable struct {
	Metadata struct {
		Snapshots []string `json:"snapshots"`
	} `json:"metadata"`
}

// brokenSuffix marks data files that, once committed, keep the fake catalog from loading the table.
const brokenSuffix = "-broken"

// startFakeCatalog starts a catalog in which each commit adds a snapshot. It replays commits with
// the same key and rejects a second commit of the same file. Its configuration overrides "uri".
func startFakeCatalog(t *testing.T) string {
	t.Helper()
	var mu sync.Mutex
	created := map[string]*fakeTable{}
	applied := map[string]bool{}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		key := r.Header.Get(generated.KeyHeader)
		table := created[r.URL.Path]
		switch isTable := strings.Contains(r.URL.Path, "/tables/"); {
		case r.URL.Path == "/v1/config":
			fmt.Fprintf(w, `{"overrides":{"uri":"http://%s/moved/"}}`, r.Host)
		case !strings.HasPrefix(r.URL.Path, "/moved/v1/"):
			http.NotFound(w, r)
		case !isTable:
			fmt.Fprint(w, `{}`) // namespaces and lists
		case r.Method == http.MethodDelete:
			delete(created, r.URL.Path)
			w.WriteHeader(http.StatusNoContent)
		case r.Method == http.MethodGet && table == nil:
			http.NotFound(w, r)
		case r.Method == http.MethodGet && strings.HasSuffix(table.Metadata.Snapshots[len(table.Metadata.Snapshots)-1], brokenSuffix):
			w.WriteHeader(http.StatusInternalServerError)
		case r.Method == http.MethodGet || applied[key]:
			_ = json.NewEncoder(w).Encode(table)
		default:
			body, _ := io.ReadAll(r.Body)
			_, file, _ := strings.Cut(string(body), `"file":"`)
			file, _, _ = strings.Cut(file, `"`)
			if applied[file] {
				w.WriteHeader(http.StatusConflict)
				return
			}
			if table == nil {
				table = &fakeTable{}
				created[r.URL.Path] = table
			}
			applied[file], applied[key] = true, key != ""
			table.Metadata.Snapshots = append(table.Metadata.Snapshots, file)
			_ = json.NewEncoder(w).Encode(table)
		}
	}))
	t.Cleanup(server.Close)
	return server.URL
}

// client returns a client without connection pooling. httptest.Server.Close closes the default
// transport's idle connections, which can fail a parallel request whose response has no body.
func (fakeEngine) client() *http.Client {
	return &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
}

// tableURL returns the URL of the table. Like Iceberg's clients, it follows an override of uri.
func (e fakeEngine) tableURL() string {
	var config struct{ Overrides struct{ URI string } }
	if response, err := e.client().Get(e.catalog + "/v1/config"); err == nil {
		defer response.Body.Close()
		_ = json.NewDecoder(response.Body).Decode(&config)
	}
	return cmp.Or(strings.TrimSuffix(config.Overrides.URI, "/"), e.catalog) + e.tablePath
}

// writeRows writes a file with three rows and commits it.
func (e fakeEngine) writeRows() error {
	file := filepath.Join(e.dir, fmt.Sprint(rand.Int64()))
	if err := os.WriteFile(file, []byte("123"), 0o600); err != nil {
		return err
	}
	key := uuid.Must(uuid.NewV7()).String()
	if e.behaviour == "without a key" {
		key = ""
	}
	status, err := e.commit(file, key)
	if err == nil && status == http.StatusOK {
		return nil
	}
	e.patience = context.Background()
	switch e.behaviour {
	case "same key", "no timeout":
		_, err = e.commit(file, key)
		return err
	case "without a key":
		if status, err = e.commit(file, ""); status == http.StatusConflict {
			return errors.Join(errors.New("conflict"), os.Remove(file))
		}
		return err
	case "new commit":
		return e.writeRows()
	case "broken metadata":
		_, err = e.commit(file+brokenSuffix, "")
		return err
	case "drop":
		request, err := http.NewRequest(http.MethodDelete, e.tableURL(), http.NoBody)
		if err != nil {
			return err
		}
		_, err = e.send(request)
		return err
	}
	return fmt.Errorf("the commit failed: %d %w\n\tat Commit.send(Commit.java:1)\n\t... 2 more", status, err)
}

func (e fakeEngine) commit(file, key string) (status int, err error) {
	body := `{"updates":[{"action":"add-snapshot","file":"` + file + `"}]}`
	request, err := http.NewRequest(http.MethodPost, e.tableURL(), io.MultiReader(strings.NewReader(body)))
	if err != nil {
		return 0, err
	}
	if key != "" {
		request.Header.Set(generated.KeyHeader, key)
	}
	return e.send(request)
}

func (e fakeEngine) send(request *http.Request) (status int, err error) {
	response, err := e.client().Do(request.WithContext(e.patience))
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	_, err = io.ReadAll(response.Body)
	return response.StatusCode, err
}

// countRows prints the number of rows in all files of the table.
func (e fakeEngine) countRows(w io.Writer) error {
	response, err := e.client().Get(e.tableURL())
	if err != nil {
		return err
	}
	defer response.Body.Close()
	var table fakeTable
	if response.StatusCode == http.StatusOK {
		if err := json.NewDecoder(response.Body).Decode(&table); err != nil {
			return err
		}
	}
	rows := 0
	for _, file := range table.Metadata.Snapshots {
		text, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		rows += len(text)
	}
	fmt.Fprintf(w, "the number of rows:\n%d\n", rows)
	return nil
}

// runFakeEngine calls RunEngine with a fake engine that reacts to lost responses as behaviour
// specifies. script is the write command, in which APPEND runs the engine.
func runFakeEngine(t *testing.T, behaviour, script string) (*conformance.EngineReport, error) {
	t.Helper()
	testkit.Need(t, "sh")
	definitions, timeOut := startFakeEngine(t, behaviour)
	delay := 2 * time.Minute // it ends when the engine disconnects
	if behaviour == "no timeout" {
		delay = time.Millisecond
	}
	ctx := enginerun.WithCommitObserver(t.Context(), timeOut)
	return conformance.RunEngine(ctx, conformance.Target{URL: startFakeCatalog(t)}, conformance.Engine{
		Write: []string{"sh", "-c", definitions + strings.ReplaceAll(script, "APPEND", "engine write")},
		Check: definitions + "engine count", Delay: delay,
	})
}

func TestHeavyRunEngine(t *testing.T) {
	t.Parallel()
	for behaviour, want := range map[string]struct {
		outcome  conformance.Outcome
		retry    conformance.Retry
		exitCode int
		// unapplied is the outcome if the catalog does not get the first attempt.
		unapplied conformance.Outcome
	}{
		"same key":        {conformance.WrittenOnce, conformance.RetrySameKey, conformance.ExitPass, conformance.WrittenOnce},
		"no timeout":      {conformance.WrittenOnce, conformance.RetrySameKey, conformance.ExitPass, conformance.WrittenOnce},
		"new commit":      {conformance.WrittenTwice, conformance.RetryNewCommit, conformance.ExitFail, conformance.WrittenOnce},
		"no retry":        {conformance.FailedAlthoughWritten, conformance.NoRetry, conformance.ExitFail, conformance.FailedNotWritten},
		"drop":            {conformance.Lost, conformance.NoRetry, conformance.ExitFail, conformance.Lost},
		"without a key":   {conformance.Unreadable, conformance.RetryNoKey, conformance.ExitFail, conformance.WrittenOnce},
		"broken metadata": {conformance.Unreadable, conformance.RetryNewCommit, conformance.ExitFail, conformance.Unreadable},
	} {
		t.Run(behaviour, func(t *testing.T) {
			t.Parallel()
			report, err := runFakeEngine(t, behaviour, "APPEND")
			if err != nil {
				t.Fatal(err)
			}
			if report.ExitCode() != want.exitCode || len(report.Results) != 24 || len(report.Leftovers) > 0 {
				t.Errorf("%d results, exit code %d, leftovers %v", len(report.Results), report.ExitCode(), report.Leftovers)
			}
			for i, r := range report.Results {
				outcome, retry := want.outcome, want.retry
				if strings.Contains(r.Fault, "unapplied-") {
					outcome = want.unapplied
				}
				waits := behaviour == "no timeout" && strings.HasSuffix(r.Fault, "delay")
				if i%12 == 0 || waits {
					outcome, retry = conformance.WrittenOnce, conformance.NoRetry
				}
				if waits != strings.Contains(r.Finding, "waited for the response") {
					t.Errorf("%s: finding %q", r.Title, r.Finding)
				}
				if behaviour == "no retry" && i%12 > 0 && (!strings.Contains(r.Output, "the commit failed") || strings.Contains(r.Output, "Commit.java")) {
					t.Errorf("%s: output %q", r.Title, r.Output)
				}
				if r.Outcome != outcome || r.Retry != retry {
					t.Errorf("%s: %s, retry: %s; want %s, %s\n%v\n%s", r.Title, r.Summary(), r.Retry, outcome, retry, r.Commits, r.Output)
				}
			}
		})
	}
}

// A command that stops after the first of two appends has lost no rows. A command that refuses an existing
// table has no second append.
func TestHeavySecondAppend(t *testing.T) {
	t.Parallel()
	for script, want := range map[string]int{"APPEND && APPEND": 24, "mkdir " + testkit.ShellQuote(t.TempDir()) + "/$CONFORM_TABLE && APPEND": 12} {
		report, err := runFakeEngine(t, "no retry", script)
		if err != nil {
			t.Fatal(err)
		}
		if len(report.Results) != want || (report.NoSecondAppend != "") != (want == 12) {
			t.Errorf("%s: %d results, %q", script, len(report.Results), report.NoSecondAppend)
		}
		for i, r := range report.Results {
			outcome, rows := conformance.FailedAlthoughWritten, 3*(1+i/12)
			if strings.Contains(r.Fault, "unapplied-") {
				outcome, rows = conformance.FailedNotWritten, rows-3
			}
			if i%12 > 0 && (r.Outcome != outcome || r.Rows != rows) {
				t.Errorf("%s: %s: %s, %d rows", script, r.Title, r.Summary(), r.Rows)
			}
		}
	}
}

func TestRunEngineErrors(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		engine conformance.Engine
		want   string
	}{
		"no write command": {conformance.Engine{Check: "echo 1"}, "the write command is missing"},
		"no check command": {conformance.Engine{Write: []string{"true"}}, "the check command is missing"},
		"short time limit": {conformance.Engine{Write: []string{"true"}, Check: "echo 1", Timeout: time.Second}, "must be longer than the response delay"},
		"no commit":        {conformance.Engine{Write: []string{"true"}, Check: "echo 1"}, "sent no commit"},
		"no program":       {conformance.Engine{Write: []string{"/missing/program"}, Check: "echo 1"}, "/missing/program"},
	} {
		if _, err := conformance.RunEngine(t.Context(), conformance.Target{URL: startFakeCatalog(t)}, test.engine); err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s: %v, want %q", name, err, test.want)
		}
	}
}

func TestEngineReportFiles(t *testing.T) {
	t.Parallel()
	report := &conformance.EngineReport{
		Catalog: "http://catalog.example", Write: []string{"write.sh"}, Results: []conformance.EngineResult{
			{Fault: "none", Title: "no fault", Outcome: conformance.WrittenOnce, Rows: 3, Snapshots: 1, Retry: conformance.NoRetry},
			{
				Fault: "502", Title: "502", Outcome: conformance.Unreadable, Finding: "<b>no file</b>", Retry: conformance.RetryNoKey,
				Commits: []conformance.Exchange{
					{Method: "POST", Path: "/v1/t", Status: 200}, {Method: "POST", Path: "/v1/t", Note: "sent again", Status: 409},
				},
				Output: "line 1\nline 2\nline 3\n" + strings.Repeat("long ", 50),
			},
		},
		Leftovers: []string{"namespace conform_x: 500 Internal Server Error"}, Interrupted: true,
	}
	compareGolden(t, "engine_report.txt", written(t, report.WriteText))
	for name, test := range map[string]struct {
		write func(io.Writer) error
		want  []string
	}{
		"JSON":  {report.WriteJSON, []string{`"outcome": "table unreadable"`, `"retry": "no key"`}},
		"JUnit": {report.WriteJUnit, []string{`tests="2" failures="1"`, "POST /v1/t: 200", "table unreadable: &lt;b&gt;"}},
		"HTML":  {report.WriteHTML, []string{"<code>POST /v1/t: 200</code>", "table unreadable: &lt;b&gt;", "written once"}},
	} {
		text := string(written(t, test.write))
		for _, want := range test.want {
			if !strings.Contains(text, want) {
				t.Errorf("%s does not contain %q:\n%s", name, want, text)
			}
		}
	}
}
