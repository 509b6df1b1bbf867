//go:build compat

package compat

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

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
	check(t, os.CopyFS(filepath.Join(dir, "internal"), os.DirFS(filepath.Join(baseline.source, "examples/internal"))))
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

// TestRecordsWithSecrets runs a non-Iceberg API's nodes of both releases on one database. Neither
// may run a request that the other has recorded.
func TestRecordsWithSecrets(t *testing.T) {
	t.Parallel()
	var nodes []string
	dir := newModule(t, "testdata/accounts", "example.com/accounts")
	for _, r := range []release{previous(t), current} {
		check(t, os.RemoveAll(filepath.Join(dir, "api")))
		run(t, dir, "go", "mod", "edit", "-replace", module+"="+r.source)
		run(t, dir, r.binary(t, "gen"), "--spec=spec.yaml", "--out=api", "--package=api", "--router=none", "--also=signUp,rotate,accept")
		nodes = append(nodes, filepath.Join(dir, r.commit))
		run(t, dir, "go", "build", "-mod=mod", "-o", r.commit, ".")
	}
	for _, kind := range []string{"sqlite", "postgres"} {
		dsn := newDatabase(t, kind)
		for _, step := range []struct{ node, keys, want string }{
			{nodes[0], "old", "200 200 200 runs=3"},
			{nodes[1], "old", "200 200 200 runs=0"},
			{nodes[1], "new", "200 200 200 runs=3"},
			{nodes[0], "new", "200 200 200 runs=0"},
		} {
			if got := run(t, dir, step.node, dsn, step.keys); got != step.want {
				t.Errorf("%s: %s with the %s keys printed %q, want %q", kind, step.node, step.keys, got, step.want)
			}
		}
	}
}

// TestRecordsWithSettings runs a catalog's nodes of both releases on one database, without a SealKey.
// What the previous release can't decrypt or read from a file, it loads.
func TestRecordsWithSettings(t *testing.T) {
	t.Parallel()
	var nodes []string
	dir := newModule(t, "testdata/settings", "example.com/settings")
	for i, r := range []release{previous(t), current} {
		run(t, dir, "go", "mod", "edit", "-replace", module+"="+r.source)
		nodes = append(nodes, filepath.Join(dir, r.commit))
		run(t, dir, "go", "build", "-mod=mod", "-tags", []string{"previous", "current"}[i], "-o", r.commit, ".")
	}
	for _, kind := range []string{"sqlite", "postgres"} {
		dsn := newDatabase(t, kind)
		for _, step := range []struct{ node, keys, user, want string }{
			{nodes[0], "1", "ann", "200 written 200 written runs=2"},
			{nodes[1], "1", "ann", "200 written 200 written runs=0"},
			{nodes[1], "1", "bob", "200 loaded 200 written runs=0"},
			{nodes[1], "2", "ann", "200 written 200 written runs=2"},
			{nodes[1], "2", "ann", "200 written 200 written runs=0"},
			{nodes[1], "2", "bob", "200 loaded 200 written runs=0"},
			{nodes[0], "2", "ann", "200 loaded 200 loaded runs=0"},
			{nodes[0], "2", "bob", "200 loaded 200 loaded runs=0"},
		} {
			if got := run(t, dir, step.node, dsn, step.keys, step.user); got != step.want {
				t.Errorf("%s: %s with the keys %s of %s printed %q, want %q", kind, step.node, step.keys, step.user, got, step.want)
			}
		}
	}
}

// TestTeamServer tests an application's server on the baseline, and again after it has upgraded
// the library and regenerated its code.
func TestTeamServer(t *testing.T) {
	t.Parallel()
	baseline := previous(t)
	dir := newModule(t, "testdata/team", "example.com/team")
	for _, router := range []string{"echo", "echo5", "http"} {
		check(t, os.RemoveAll(filepath.Join(dir, "catalog")))
		for _, r := range []release{baseline, current} {
			run(t, dir, "go", "mod", "edit", "-replace", module+"="+r.source)
			run(t, dir, r.binary(t, "gen"), "--spec", filepath.Join(baseline.source, "spec/rest-catalog-open-api.yaml"),
				"--out=catalog", "--package=catalog", "--router", router)
			if out := run(t, dir, "go", "test", "-vet=off", "-tags", router, "-v", "."); !strings.Contains(out, "--- PASS: TestRetry") {
				t.Errorf("TestRetry did not pass on %s with router %s:\n%s", r.commit, router, out)
			}
		}
	}
}

// TestStarterServerConformance runs the baseline's conformance suite on the server that the
// baseline's "gen init" writes, after regeneration.
func TestStarterServerConformance(t *testing.T) {
	t.Parallel()
	baseline := previous(t)
	dir := newStarterModule(t, baseline)
	config := filepath.Join(dir, "onceberg.yaml")
	writeFile(t, config, strings.ReplaceAll(readFile(t, config), "../../spec", filepath.Join(baseline.source, "spec")))
	run(t, dir, current.binary(t, "gen"))

	server := filepath.Join(t.TempDir(), "server")
	run(t, dir, "go", "build", "-ldflags=-s", "-o", server, ".")
	url, _ := testproc.Serve(t, command(t.TempDir(), server, "--listen=127.0.0.1:0"))
	run(t, dir, baseline.binary(t, "conform"), url)
}
