//go:build unix

package manual

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// CodeBlock matches a fenced Markdown code block, capturing its language and content.
var CodeBlock = regexp.MustCompile("(?s)```(\\w*)\n(.*?)```")

// Omission marks elided lines in a Go excerpt.
const Omission = "// ...\n"

// Read returns the contents of a file relative to dir.
func Read(t *testing.T, dir, file string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(dir, file))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// Between returns the text between two markers, such as headings, failing the test if either is
// missing.
func Between(t *testing.T, page, from, to string) string {
	t.Helper()
	_, rest, _ := strings.Cut(page, from)
	part, _, found := strings.Cut(rest, to)
	if !found {
		t.Fatalf("the page has no section from %q to %q", from, to)
	}
	return part
}

// Section returns the text under a heading, up to the next heading of the same or a higher level.
// It fails the test if the page has no such heading.
func Section(t *testing.T, page, heading string) string {
	t.Helper()
	for _, marker := range []string{"## ", "### ", "#### "} {
		_, section, found := strings.Cut(page, "\n"+marker+heading+"\n")
		if !found {
			continue
		}
		// A single # is the page's title, or a comment in a code block.
		for ; marker != "# "; marker = marker[1:] {
			section, _, _ = strings.Cut(section, "\n"+marker)
		}
		return section
	}
	t.Fatalf("the page has no section %q", heading)
	return ""
}
