//go:build compat

package compat

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

// removedTestPackage matches apidiff's report for directories in which every file has a build tag.
// In earlier releases, these packages contained only a comment.
var removedTestPackage = regexp.MustCompile(`(?m)^- package \S+/cmd/server/tests/(differential|storage|interop|interop/gocatalog): removed\n`)

// TestGoAPI compares the packages of both modules. In the workspace, apidiff reads all packages below the library's path.
func TestGoAPI(t *testing.T) {
	t.Parallel()
	apidiff := strings.TrimSpace(run(t, filepath.Join(current.source, "tools/release"), "env", "GOWORK=off", "go", "tool", "-n", "apidiff"))
	after := filepath.Join(t.TempDir(), "after")
	run(t, current.source, apidiff, "-m", "-w", after, module)
	forEachBaseline(t, func(t *testing.T, baseline release) {
		before := filepath.Join(t.TempDir(), "before")
		run(t, baseline.source, apidiff, "-m", "-w", before, module)
		if !strings.Contains(readFile(t, before), module+"/cmd/server/catalog.x") { // the name of an entry in a zip file
			t.Error("apidiff did not read the server's packages")
		}
		changes := run(t, ".", apidiff, "-m", "-incompatible", before, after)
		changes = removedTestPackage.ReplaceAllString(changes, "")
		if changes = typeChangeInForward.ReplaceAllString(changes, ""); changes != "" { // TestForwardedNamesKeepTheirTypes checks those types
			t.Errorf("the API has incompatible changes since %s:\n%s", baseline.commit, changes)
		}
	})
}

// newModule copies Go code into a new module that uses this checkout's library, and returns the
// module's directory.
func newModule(t *testing.T, source, path string) string {
	t.Helper()
	dir := t.TempDir()
	check(t, os.CopyFS(dir, os.DirFS(source)))
	for _, name := range []string{"go.mod", "go.sum"} {
		writeFile(t, filepath.Join(dir, name), readFile(t, filepath.Join(current.source, name)))
	}
	run(t, dir, "go", "mod", "edit", "-module", path, "-require", module+"@v0.0.0", "-replace", module+"="+current.source)
	return dir
}

// newStarterModule copies a release's examples/catalog into a module of its own.
func newStarterModule(t *testing.T, baseline release) string {
	t.Helper()
	dir := newModule(t, filepath.Join(baseline.source, "examples/catalog"), "example.com/catalog")
	// Releases after 0.9 keep the generated package in examples/internal.
	shared := filepath.Join(baseline.source, "examples/internal")
	if _, err := os.Stat(shared); err == nil {
		check(t, os.CopyFS(filepath.Join(dir, "internal"), os.DirFS(shared)))
	}
	paths := strings.NewReplacer(
		module+"/examples/catalog", "example.com/catalog",
		module+"/examples/internal", "example.com/catalog/internal",
		"out: ../internal", "out: internal")
	files, err := filepath.Glob(filepath.Join(dir, "*.go"))
	check(t, err)
	configs, err := filepath.Glob(filepath.Join(dir, "*.yaml"))
	check(t, err)
	for _, file := range append(files, configs...) {
		writeFile(t, file, paths.Replace(readFile(t, file)))
	}
	return dir
}

// TestTeamServer tests an application's server with the code that the baseline generates, and again after regeneration.
func TestTeamServer(t *testing.T) {
	t.Parallel()
	forEachBaseline(t, testTeamServer)
}

func testTeamServer(t *testing.T, baseline release) {
	dir := newModule(t, "testdata/team", "example.com/team")
	for _, router := range []string{"echo", "echo5", "http"} {
		check(t, os.RemoveAll(filepath.Join(dir, "catalog")))
		for _, r := range []release{baseline, current} {
			run(t, dir, r.binary("gen"), "--spec", filepath.Join(baseline.source, "spec/rest-catalog-open-api.yaml"),
				"--out=catalog", "--package=catalog", "--router", router)
			if out := run(t, dir, "go", "test", "-vet=off", "-tags", router, "-v", "."); !strings.Contains(out, "--- PASS: TestRetry") {
				t.Errorf("TestRetry did not pass with router %s:\n%s", router, out)
			}
		}
	}
}

// TestMiddlewareServer tests an existing server with the lines in the README of 865bd0a, before and after regeneration.
func TestMiddlewareServer(t *testing.T) {
	t.Parallel()
	baseline, dir := releaseOf(t, "865bd0a"), newModule(t, "testdata/middleware", "example.com/team")
	for _, r := range []release{baseline, current} {
		run(t, dir, r.binary("gen"), "--spec", filepath.Join(baseline.source, "spec/rest-catalog-open-api.yaml"),
			"--out=catalog", "--package=catalog")
		if out := run(t, dir, "go", "test", "-vet=off", "-v", "."); !strings.Contains(out, "--- PASS: TestRetry") {
			t.Errorf("TestRetry did not pass with release %s:\n%s", r.commit, out)
		}
	}
}

// TestStarterServerConformance runs the baseline's conformance suite on the server that the baseline's "gen init" writes.
func TestStarterServerConformance(t *testing.T) {
	t.Parallel()
	forEachBaseline(t, testServerOfInit)
}

func testServerOfInit(t *testing.T, baseline release) {
	dir := newStarterModule(t, baseline)
	conform := func(t *testing.T) {
		server := filepath.Join(t.TempDir(), "server")
		run(t, dir, "go", "build", "-ldflags=-s", "-o", server, ".")
		url, _ := testproc.Serve(t, command(t.TempDir(), server, "--listen=127.0.0.1:0"))
		arguments := []string{url}
		if baseline.commit == "a6b550e" || baseline.commit == "865bd0a" {
			// In these releases' suites, a case that disconnects can abort a parallel case's
			// request.
			arguments = append(arguments, "--parallel=1")
		}
		// Since 0.7, the suite waits 45 seconds before its late retries. The latest release covers
		// that wait.
		hasPause := slices.Index(baselineCommits, baseline.commit) >= slices.Index(baselineCommits, "01f9ed2d")
		if hasPause && baseline.commit != latestCommit() {
			arguments = append(arguments, "--pause=1s")
		}
		run(t, dir, baseline.binary("conform"), arguments...)
	}
	t.Run("unchanged", conform)
	config := filepath.Join(dir, "onceberg.yaml")
	writeFile(t, config, strings.ReplaceAll(readFile(t, config), "../../spec", filepath.Join(baseline.source, "spec")))
	run(t, dir, current.binary("gen"), "--spec", filepath.Join(baseline.source, "spec/rest-catalog-open-api.yaml"))
	t.Run("regenerated", conform)
}
