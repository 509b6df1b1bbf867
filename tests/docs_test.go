package tests

import (
	"cmp"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestDocumentedCode checks that the Go code in the pages for teams is part of compiled code.
func TestDocumentedCode(t *testing.T) {
	t.Parallel()
	var source strings.Builder
	for _, text := range readFiles(t, ".go") {
		source.WriteString(withoutIndent(text))
	}
	pages := readFiles(t, ".md")
	// A test of the middleware applies the diff in this page to a server.
	source.WriteString(withoutIndent(strings.ReplaceAll(pages["docs/library/existing-server.md"], "\n+", "\n")))
	for _, page := range []string{"README.md", "docs/library/handlers.md", "docs/generator/other-apis.md", "docs/library/stores.md", "docs/library/transactions.md", "docs/library/iceberg-go.md", "docs/library/existing-server.md", "docs/library/routers.md", "docs/library/new-server.md", "docs/engines/client.md"} {
		blocks := strings.Split(pages[page], "```go\n")[1:]
		if len(blocks) == 0 {
			t.Errorf("%s has no code", page)
		}
		for _, block := range blocks {
			code, _, _ := strings.Cut(block, "```")
			for function := range strings.SplitSeq(code, "\n}\n") {
				if !strings.Contains(source.String(), strings.TrimSpace(withoutIndent(function))) {
					t.Errorf("%s: no Go file contains this:\n%s", page, function)
				}
			}
		}
	}
}

// TestLinks checks that the files and headings exist to which the pages link, and that the README lists each page.
func TestLinks(t *testing.T) {
	t.Parallel()
	link, punctuation := regexp.MustCompile(`\]\(([\w./-]*)(?:#([\w-]+))?\)`), regexp.MustCompile(`[^\w\n #-]`)
	code := regexp.MustCompile("(?s)```.*?```")
	pages := readFiles(t, ".md")
	for page, text := range pages {
		if filepath.Dir(page) == "docs" && !strings.Contains(pages["README.md"], "("+page+")") {
			t.Errorf("the README does not list %s", page)
		}
		for _, match := range link.FindAllStringSubmatch(code.ReplaceAllString(text, ""), -1) {
			target := filepath.Join(filepath.Dir(page), cmp.Or(match[1], filepath.Base(page)))
			anchors := strings.ReplaceAll(punctuation.ReplaceAllString(strings.ToLower(pages[target]), ""), " ", "-")
			if _, err := os.Stat(filepath.Join("..", target)); err != nil || match[2] != "" && !strings.Contains(anchors, "#-"+match[2]+"\n") {
				t.Errorf("%s: broken link %s", page, match[0])
			}
		}
	}
}

// readFiles returns the content of the repository's files with the extension, by their paths.
func readFiles(t *testing.T, extension string) map[string]string {
	t.Helper()
	repository, files := os.DirFS(".."), map[string]string{}
	err := fs.WalkDir(repository, ".", func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && (path == ".git" || path == "bin" || path == "dist"):
			return fs.SkipDir
		case filepath.Ext(path) != extension:
			return nil
		}
		text, err := fs.ReadFile(repository, path)
		files[path] = string(text)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

var indent = regexp.MustCompile(`(?m)^\t+`)

// withoutIndent removes the indentation of code, because a page shows parts of functions.
func withoutIndent(code string) string { return indent.ReplaceAllString(code, "") }
