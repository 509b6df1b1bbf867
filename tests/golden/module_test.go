package golden

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	// Our go.mod raises an application's own oapi-codegen, whose output then needs a runtime of at
	// least this version. The import keeps that requirement, which our generated code doesn't use.
	_ "github.com/oapi-codegen/runtime"

	"github.com/onceberg/onceberg/generator"
	"github.com/onceberg/onceberg/internal/testkit/testproc"

	// Generated code uses the runtime, so a change there must invalidate the cached test results.
	"github.com/onceberg/onceberg/internal/testkit"
	_ "github.com/onceberg/onceberg/runtime"
)

// moduleName is the path of the temporary module.
const moduleName = "golden.test"

// module is a temporary Go module that uses this checkout of onceberg.
type module struct{ dir string }

var (
	moduleLine = regexp.MustCompile(`(?m)^module .*$`)
	goLine     = regexp.MustCompile(`(?m)^go \S+`)
)

func newModule(t testing.TB) *module {
	t.Helper()
	root := projectRoot(t)
	goMod := moduleLine.ReplaceAll(read(t, filepath.Join(root, "go.mod")), []byte("module "+moduleName))
	goMod = fmt.Appendf(goMod, "\nrequire github.com/onceberg/onceberg v0.0.0\nreplace github.com/onceberg/onceberg => %q\n", root)
	m := &module{dir: testproc.StableDir(t)}
	m.write(t, "go.mod", goMod)
	m.write(t, "go.sum", read(t, filepath.Join(root, "go.sum")))
	// With -trimpath, a package's cache key includes its module version. The library has none in a
	// workspace, so the module reuses the packages that were compiled for this test binary.
	m.write(t, "go.work", fmt.Appendf(nil, "%s\n\nuse .\nuse %q\n", goLine.Find(goMod), root))
	return m
}

func projectRoot(t testing.TB) string {
	t.Helper()
	root, err := filepath.Abs(filepath.Join("..", ".."))
	if err != nil {
		t.Fatal(err)
	}
	return root
}

func read(t testing.TB, path string) []byte {
	t.Helper()
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return content
}

func (m *module) path(name string) string { return filepath.Join(m.dir, filepath.FromSlash(name)) }

func (m *module) write(t testing.TB, name string, content []byte) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(m.path(name)), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(m.path(name), content, 0o644); err != nil {
		t.Fatal(err)
	}
}

// generate renders spec and writes the files to c.Out.
func generate(spec []byte, c generator.Config) (*generator.Analysis, error) {
	a, files, err := generator.Settings{Config: c}.Render(spec)
	if err != nil {
		return nil, err
	}
	return a, a.Write(files)
}

// generate generates the package pkg in the module.
func (m *module) generate(t testing.TB, pkg string, spec []byte, c generator.Config) *generator.Analysis {
	t.Helper()
	c.Out, c.Package = m.path(pkg), pkg
	a, err := generate(spec, c)
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// build builds a main package and returns the binary's path. It uses "go run" because, unlike "go
// build", that caches the linked binary; "-exec cp" copies the binary instead of running it.
func (m *module) build(t testing.TB, pkg string) string {
	t.Helper()
	testkit.Need(t, "cp")
	program := m.path("program.bin")
	m.runGo(t, "run", "-exec", "cp", pkg, program)
	return program
}

// vet runs go vet on the module. Short runs skip it, because go vet first analyzes every
// dependency, including the standard library.
func (m *module) vet(t testing.TB) {
	t.Helper()
	if !testkit.Short() {
		m.runGo(t, "vet", "./...")
	}
}

// quickBuild omits debug information and optimization, which saves a third of the compile time. It
// leaves the dependencies alone, so they still come from the build cache.
var quickBuild = []string{"-ldflags=-s", "-gcflags=" + moduleName + "/...=-dwarf=false -N -l"}

// goCommand returns a go command that runs in the module. It may download the library's own
// dependencies, because cmd/server raises some of their versions in the checkout's workspace. It
// doesn't set GOFLAGS, which would override "go env -w" and so compile every dependency again.
func (m *module) goCommand(args ...string) *exec.Cmd {
	cmd := exec.Command("go", slices.Concat(args[:1], quickBuild, args[1:])...)
	cmd.Dir = m.dir
	cmd.Env = append(cmd.Environ(), "GOWORK="+m.path("go.work"))
	return cmd
}

// runGo runs the go command in the module, and fails the test if the command fails.
func (m *module) runGo(t testing.TB, args ...string) {
	t.Helper()
	cmd := m.goCommand(args...)
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	if err := cmd.Run(); err != nil {
		t.Fatalf("go %v: %v\n%s", args, err, head(out.Bytes()))
	}
}

// head truncates long output.
func head(text []byte) []byte {
	const limit = 4000
	if len(text) > limit {
		return append(text[:limit:limit], "\n..."...)
	}
	return text
}
