package main

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

var stubRouters = []string{"echo", "echo5", "http"}

// newStubsModule returns the directory of a module that uses this checkout.
func newStubsModule(t *testing.T) string {
	t.Helper()
	const library = "github.com/onceberg/onceberg"
	checkout, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	dir := testproc.StableDir(t)
	goMod := strings.Replace(readText(t, "../../go.mod"), library, "stubs.test", 1)
	goMod += fmt.Sprintf("\nrequire %s v0.0.0\nreplace %[1]s => %q\n", library, checkout)
	writeFile(t, filepath.Join(dir, "go.mod"), goMod)
	writeFile(t, filepath.Join(dir, "go.sum"), readText(t, "../../go.sum"))
	return dir
}

// vetAndTest checks all packages of a module. It links a binary for each, so short runs omit it.
func vetAndTest(t *testing.T, module string) {
	t.Helper()
	if !testkit.Short() {
		runGo(t, module, "vet", "./...")
		runGo(t, module, "test", "-vet=off", "./...")
	}
}

// stubsProject is a directory with a generated package in its subdirectory api.
type stubsProject struct {
	t        *testing.T
	dir      string
	settings []string
}

// newStubsProject generates a package in a directory of the module that is named after the test.
func newStubsProject(t *testing.T, module string, settings ...string) *stubsProject {
	t.Helper()
	p := &stubsProject{t: t, dir: filepath.Join(module, filepath.Base(t.Name()))}
	p.settings = append([]string{"--out", p.path("api"), "--package", "api"}, settings...)
	if r := p.gen("generate"); r.code != exitOK {
		t.Fatalf("gen generate = %+v, want success", r)
	}
	return p
}

func (p *stubsProject) path(name string) string { return filepath.Join(p.dir, name) }

func (p *stubsProject) gen(command string, args ...string) result {
	return gen("", append(append([]string{command}, p.settings...), args...)...)
}

// write saves files, in which $API stands for the quoted import path of the generated package.
func (p *stubsProject) write(files map[string]string) {
	for name, text := range files {
		writeFile(p.t, p.path(name), strings.ReplaceAll(text, "$API", `"stubs.test/`+filepath.Base(p.dir)+`/api"`))
	}
}

// stubs runs gen stubs, checks that it changed no existing file, and returns its output followed
// by the new files.
func (p *stubsProject) stubs(dir string, args ...string) string {
	p.t.Helper()
	before := p.snapshot()
	r := p.gen("stubs", append(args, "--dir", p.path(dir))...)
	if r.code != exitOK || r.stderr != "" {
		p.t.Fatalf("gen stubs = %+v, want success without warnings", r)
	}
	after := p.snapshot()
	for name, text := range before {
		if after[name] != text {
			p.t.Errorf("gen stubs changed %s", name)
		}
		delete(after, name)
	}
	output := strings.ReplaceAll(r.stdout, p.dir+string(filepath.Separator), "")
	for _, text := range after {
		output += text
	}
	return output
}

// snapshot returns the content of each file, and "" for each directory.
func (p *stubsProject) snapshot() map[string]string {
	files := map[string]string{}
	err := filepath.WalkDir(p.dir, func(name string, entry fs.DirEntry, err error) error {
		files[name] = ""
		if err == nil && entry.Type().IsRegular() {
			files[name] = readText(p.t, name)
		}
		return err
	})
	if err != nil {
		p.t.Fatal(err)
	}
	return files
}

// wireAll uncomments the lines of API, so that the compiler checks every stub's signature.
func (p *stubsProject) wireAll() {
	file := p.path("server/server.go")
	writeFile(p.t, file, strings.ReplaceAll(readText(p.t, file), "\t\t// ", "\t\t"))
}

// checkFragments checks that text contains each fragment, or lacks it if it starts with "!".
func checkFragments(t *testing.T, text string, fragments ...string) {
	t.Helper()
	for _, fragment := range fragments {
		part, isUnwanted := strings.CutPrefix(fragment, "!")
		if strings.Contains(text, part) == isUnwanted {
			t.Fatalf("want %q in:\n%s", fragment, text)
		}
	}
}

// runGo runs the go command in a module, and returns its standard output.
func runGo(t *testing.T, dir string, args ...string) string {
	t.Helper()
	var problems strings.Builder
	cmd := exec.CommandContext(t.Context(), "go", args...)
	cmd.Dir = dir
	cmd.Env = append(cmd.Environ(), "GOWORK=off")
	cmd.Stderr = &problems
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("go %v: %v\n%s%s", args, err, out, &problems)
	}
	return string(out)
}

func readText(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
