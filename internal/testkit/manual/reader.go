//go:build unix

// Package manual performs the steps of the manual's pages in a project, as a reader would.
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

	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

const (
	// pageURL is the address of the server in the pages. A test uses a free port instead.
	pageURL = "http://127.0.0.1:8181"
	// startCommand runs until the reader stops it.
	startCommand = "go run .\n"
)

// Reader performs the steps of pages in one project.
type Reader struct {
	Folder string
	// Machine replaces the commands that depend on the reader's machine.
	Machine *strings.Replacer
	// Exports has the variables of earlier steps.
	Exports string
	// URL is the address of the running server.
	URL string
	// Output is the output of the last command.
	Output string

	t      *testing.T
	server *testproc.Process
}

// NewReader returns a reader in an empty folder.
func NewReader(t *testing.T) *Reader {
	return &Reader{t: t, Folder: testproc.StableDir(t), URL: pageURL, Machine: strings.NewReplacer()}
}

// AddToPath lets later commands find the programs in a folder.
func (r *Reader) AddToPath(dir string) {
	r.Exports += "export PATH='" + dir + `':"$PATH"` + "\n"
}

// Step matches a code block, and the name of a file if the sentence before the block ends with it.
var Step = regexp.MustCompile("(?s)(?:`([\\w./-]+)`:\n\n)?```(\\w+)\n(.*?)```")

// Follow saves the files of a page, runs its commands, and compares their output.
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
			r.t.Fatalf("the page names no file for:\n%s", text)
		case language == "diff":
			r.Edit(file, text)
		default:
			r.Save(file, text)
		}
	}
}

var export = regexp.MustCompile(`(?m)^export .*\n`)

// Run runs commands in Bash, and ends the test if one of them fails.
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

// RestartServer builds the project and starts it on a free port, in place of the running server.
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

// CheckOutput checks that the last command has printed some lines in this order. Three dots stand for any text.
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

// Edit applies changes to a file of the project. The line "@@" separates them, and each must fit at exactly one place.
func (r *Reader) Edit(file, diff string) {
	text := Read(r.t, r.Folder, file)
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
	r.Save(file, text)
}

// Save writes a file of the project.
func (r *Reader) Save(file, text string) {
	path := filepath.Join(r.Folder, file)
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)); err != nil {
		r.t.Fatal(err)
	}
}
