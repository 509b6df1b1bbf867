//go:build unix

// Package manual tests the manual by following its steps in a scratch project, as a reader would.
// Start with [Reader.Follow].
package manual

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

const (
	// pageURL is the server address used in the manual. Tests substitute a free port.
	pageURL = "http://127.0.0.1:8181"
	// startCommand runs until the reader stops it.
	startCommand = "go run .\n"
)

// Reader follows the steps of manual pages in one project.
type Reader struct {
	Folder string
	// Machine rewrites commands that depend on the reader's machine.
	Machine *strings.Replacer
	// Exports holds the export statements of earlier steps.
	Exports string
	// URL is the address of the running server.
	URL string
	// Output is the output of the last command.
	Output string

	t      *testing.T
	server *testproc.Process
}

// NewReader returns a Reader that works in an empty directory.
func NewReader(t *testing.T) *Reader {
	testkit.Need(t, "bash")
	return &Reader{t: t, Folder: testproc.StableDir(t), URL: pageURL, Machine: strings.NewReplacer()}
}

// AddToPath prepends a directory to PATH for subsequent commands.
func (r *Reader) AddToPath(dir string) {
	r.Exports += "export PATH=" + testkit.ShellQuote(dir) + `:"$PATH"` + "\n"
}

// Step matches a code block, along with the file name if the preceding sentence ends with one.
var Step = regexp.MustCompile("(?s)(?:`([\\w./-]+)`:\n\n)?```(\\w+)\n(.*?)```")

// Follow saves a page's files, runs its commands and checks their output.
func (r *Reader) Follow(page string) {
	for _, match := range Step.FindAllStringSubmatch(page, -1) {
		file, language := match[1], match[2]
		text := strings.ReplaceAll(r.Machine.Replace(match[3]), pageURL, r.URL)
		switch {
		case language == "sh" && text == startCommand:
			r.RestartServer()
		case language == "sh":
			r.Run(text)
		case language == "text":
			r.CheckOutput(text)
		case file == "":
			r.t.Fatalf("the page does not name a file for this code block:\n%s", text)
		case language == "diff":
			r.Edit(file, text)
		default:
			r.Save(file, text)
		}
	}
}

var export = regexp.MustCompile(`(?m)^export .*\n`)

// Run runs commands in Bash, failing the test if any of them fails.
func (r *Reader) Run(commands string) {
	r.t.Helper()
	cmd := exec.CommandContext(r.t.Context(), "bash", "-eo", "pipefail", "-c", r.Exports+commands)
	cmd.Dir = r.Folder
	cmd.SysProcAttr = &syscall.SysProcAttr{}
	testproc.SignalWithParent(cmd.SysProcAttr, syscall.SIGKILL)
	output, err := cmd.CombinedOutput()
	if err != nil {
		r.t.Fatalf("%s%v\n%s", commands, err, output)
	}
	r.Output = string(output)
	r.Exports += strings.Join(export.FindAllString(commands, -1), "")
}

// RestartServer stops any running server, then builds the project and starts it on a free port.
func (r *Reader) RestartServer() {
	if r.server != nil {
		if err := r.server.Stop(syscall.SIGINT); err != nil {
			r.t.Fatal(err)
		}
	}
	cmd := exec.Command("bash", "-c", r.Exports+`exec "$0" -listen 127.0.0.1:0`, testproc.Build(r.t, r.Folder, "."))
	cmd.Dir = r.Folder
	r.URL, r.server = testproc.Serve(r.t, cmd)
	r.Output = r.server.Log.String()
}

// CheckOutput checks that the last command printed the lines of want, in order. Other lines may
// come between them, and "..." matches any text within a line.
func (r *Reader) CheckOutput(want string) {
	rest := regexp.MustCompile(`[ \r]+\n`).ReplaceAllString(r.Output+"\n", "\n")
	for line := range strings.Lines(want) {
		pattern := strings.ReplaceAll(regexp.QuoteMeta(line), `\.\.\.`, ".*")
		found := regexp.MustCompile("(?m)^" + pattern).FindStringIndex(rest)
		if found == nil {
			r.t.Errorf("the page shows the line\n%sbut the output is\n%s", line, r.Output)
			return
		}
		rest = rest[found[1]:]
	}
}

// Edit applies a diff to a project file. Hunks are separated by "@@" lines, and each must match
// exactly once.
func (r *Reader) Edit(file, diff string) {
	text := Read(r.t, r.Folder, file)
	for change := range strings.SplitSeq(diff, "@@\n") {
		var before, after string
		for line := range strings.Lines(change) {
			content := line[min(1, len(line)-1):] // blank lines have no diff prefix
			if line[0] != '+' {
				before += content
			}
			if line[0] != '-' {
				after += content
			}
		}
		if strings.Count(text, before) != 1 {
			r.t.Fatalf("want exactly one occurrence of:\n%s\nin:\n%s", before, text)
		}
		text = strings.Replace(text, before, after, 1)
	}
	r.Save(file, text)
}

// Save writes a project file, creating its directory if necessary.
func (r *Reader) Save(file, text string) {
	path := filepath.Join(r.Folder, file)
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)); err != nil {
		r.t.Fatal(err)
	}
}
