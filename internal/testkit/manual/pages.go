//go:build unix

package manual

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// CodeBlock matches the language and the text of a block in Markdown.
var CodeBlock = regexp.MustCompile("(?s)```(\\w*)\n(.*?)```")

// Omission separates the parts of an excerpt of Go code.
const Omission = "// ...\n"

// Read returns the text of a file below a folder.
func Read(t *testing.T, dir, file string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(dir, file))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// Between returns the part of a page between two texts, such as headings.
func Between(t *testing.T, page, from, to string) string {
	t.Helper()
	_, rest, _ := strings.Cut(page, from)
	part, _, found := strings.Cut(rest, to)
	if !found {
		t.Fatalf("the page has no part from %q to %q", from, to)
	}
	return part
}
