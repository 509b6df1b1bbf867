package tests

import (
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
	for _, page := range []string{"docs/handlers.md", "docs/stores.md", "docs/transactions.md", "docs/iceberg-go.md", "docs/middleware.md", "docs/new-server.md", "docs/client.md"} {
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
