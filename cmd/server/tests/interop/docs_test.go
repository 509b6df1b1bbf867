//go:build interop

package interop_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit/interop"
)

var quoted = regexp.MustCompile("`([^`]+)`")

// TestDocumentedSettings checks that the tests use all client settings in docs/server/clients.md.
func TestDocumentedSettings(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile(filepath.Join(interop.Root, "docs", "server", "clients.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(text), "\n## Clients\n")
	section, _, _ = strings.Cut(section, "\n## ")
	sources := []string{sourceOf(t, interop.ClientPath("java/src")), sourceOf(t, interop.ClientPath("python")), sourceOf(t, "gocatalog")}
	count := 0
	for row := range strings.SplitSeq(section, "\n") {
		cells := strings.Split(row, "|")
		if len(cells) != len(sources)+3 {
			continue
		}
		for i, source := range sources {
			for _, name := range quoted.FindAllStringSubmatch(cells[i+2], -1) {
				count++
				if !strings.Contains(name[1], ".enabled") && !strings.Contains(source, name[1]) {
					t.Errorf("%s: no test uses %s", cells[1], name[1])
				}
			}
		}
	}
	if count == 0 {
		t.Error("the documentation has no settings")
	}
}

// sourceOf returns the text of all files in a folder.
func sourceOf(t *testing.T, folder string) string {
	t.Helper()
	var all strings.Builder
	err := filepath.WalkDir(folder, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		text, err := os.ReadFile(path)
		all.Write(text)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all.String()
}
