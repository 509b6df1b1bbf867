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
	section := clientsSection(t, "Settings of the client libraries")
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

// TestDocumentedSnippets checks that the tests use the settings in the snippets of docs/server/clients.md.
func TestDocumentedSnippets(t *testing.T) {
	t.Parallel()
	source := sourceOf(t, interop.ClientPath("engines")) + sourceOf(t, interop.ClientPath("s3")) + sourceOf(t, interop.ClientPath("python"))
	for client, setting := range map[string]string{
		"PyIceberg": `\.(\w+\()`,
		"DuckDB":    `(?:,|GLOBAL) (\w+ )[=']`,
		"Spark":     `"((?:spark|org)\.[^"]+)"`,
		"Trino":     `(?m)^((?:iceberg|s3|local)\.[\w.-]+)=`,
	} {
		matches := regexp.MustCompile(setting).FindAllStringSubmatch(clientsSection(t, client), -1)
		if len(matches) == 0 {
			t.Errorf("%s: the documentation has no settings", client)
		}
		for _, match := range matches {
			if !strings.Contains(source, match[1]) {
				t.Errorf("%s: no test uses %s", client, match[1])
			}
		}
	}
}

// clientsSection returns the text below a heading of docs/server/clients.md.
func clientsSection(t *testing.T, heading string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(interop.Root, "docs", "server", "clients.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(text), "\n## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	return section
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
