// Package upstream gives the "make corpus" tests access to public OpenAPI specs.
//
// The specs aren't part of this repository; ONCEBERG_SPEC_DIR names the directory that holds them.
// Tests that use this package have the corpus build tag and names that begin with TestCorpus.
package upstream

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
)

// Files lists Apache Iceberg's specs, newest first.
var Files = []string{
	"iceberg-main-2026-12-30.yaml",
	"iceberg-main-2026-08-21.yaml",
	"iceberg-1.11.0.yaml",
	"iceberg-1.6.1.yaml",
}

// Path returns the path of a file in the spec directory.
func Path(t testing.TB, name string) string {
	t.Helper()
	dir := os.Getenv("ONCEBERG_SPEC_DIR")
	if dir == "" {
		t.Fatal("set ONCEBERG_SPEC_DIR to the directory containing the public specs; see spec/README.md")
	}
	return filepath.Join(dir, name)
}

// Spec returns the contents of a file in the spec directory, failing the test if it is missing.
func Spec(t testing.TB, name string) []byte {
	t.Helper()
	text, err := os.ReadFile(Path(t, name))
	if err != nil {
		t.Fatal(err)
	}
	return text
}

var versionField = regexp.MustCompile(`(?m)^\x{feff}?openapi:|"openapi"\s*:\s*"`)

// Find returns the names of all specs under a subdirectory, such as ".". Files without an openapi
// field are fragments of other specs and are skipped. The test fails if there are no specs.
func Find(t testing.TB, subdir string) []string {
	t.Helper()
	var names []string
	err := fs.WalkDir(os.DirFS(Path(t, ".")), subdir, func(name string, _ fs.DirEntry, err error) error {
		if err == nil && slices.Contains([]string{".yaml", ".yml", ".json"}, filepath.Ext(name)) && versionField.Match(Spec(t, name)) {
			names = append(names, name)
		}
		return err
	})
	if err != nil {
		t.Fatalf("find specs in %s: %v", Path(t, subdir), err)
	}
	if len(names) == 0 {
		t.Fatalf("no specs found in %s", Path(t, subdir))
	}
	return names
}
