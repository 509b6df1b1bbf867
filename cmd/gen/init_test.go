package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const icebergSpec = "../../spec/rest-catalog-open-api.yaml"

func writeFile(t *testing.T, name, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// TestHeavyInit in tests/starter runs the new servers.
func TestInitErrors(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		file, text string // in the directory
		args       []string
		want       string
	}{
		"invalid Go file":     {"team.go", "team\n", nil, "team.go:1"},
		"no spec in the file": {"onceberg.yaml", "out: api\n", nil, "spec must name a file"},
		"other router":        {"onceberg.yaml", "spec: s.yaml\n", []string{"--router", "http"}, "router is echo"},
		"out is outside":      {"onceberg.yaml", "spec: s.yaml\nout: ../api\n", nil, "outside the module"},
		"generator fails":     {"onceberg.yaml", "spec: s.yaml\nonly: [missing]\n", nil, "no operation missing"},
		"missing operations":  {"onceberg.yaml", "spec: s.yaml\nonly: [createView, loadTable]\n", nil, "loadNamespaceMetadata, loadView"},
		"not a spec":          {"", "", []string{"--spec", "../../go.mod"}, "go.mod:1:1: not an OpenAPI spec"},
		"unknown router":      {"", "", []string{"--router", "gin"}, `"gin" is not one of`},
		"flag of generate":    {"", "", []string{"--out", "api"}, "no flag --out"},
		"missing spec":        {"", "", []string{"--spec", "missing.yaml"}, "missing.yaml"},
		"folder of onceberg":  {"", "", []string{"--dir", "testdata/server"}, "inside a clone of onceberg"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			if test.file != "" {
				writeFile(t, filepath.Join(dir, test.file), test.text)
			}
			before, err := os.ReadDir(dir)
			if err != nil {
				t.Fatal(err)
			}
			r := gen("", append([]string{"init", "--dir", dir, "--spec", icebergSpec}, test.args...)...)
			if r.code != exitError || !strings.Contains(r.stderr, test.want) {
				t.Errorf("gen init = %+v, want an error containing %q", r, test.want)
			}
			if after, err := os.ReadDir(dir); err != nil || len(after) != len(before) {
				t.Errorf("directory after the failed gen init = %v (error: %v), want it unchanged", after, err)
			}
		})
	}
}
