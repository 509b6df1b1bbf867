package docs

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit/manual"
)

// historyPages are the only pages that may mention earlier releases.
var historyPages = []string{"CHANGELOG.md", "docs/upgrade.md"}

// followedSections lists the sections whose steps package starter or TestStarterManual runs, on
// pages that are otherwise reference material.
var followedSections = map[string][]string{
	"docs/library/existing-server.md": {"Add the guard", "Echo's Protect", "The example service"},
	"docs/library/handlers.md":        {"Start from stubs"},
}

// TestDocumentedCode checks that every Go snippet in the manual is an excerpt of compiled code.
// Package compat covers the upgrade guide.
func TestDocumentedCode(t *testing.T) {
	t.Parallel()
	// Package starter compiles the README's code, so other pages may repeat it.
	source, count := strings.ReplaceAll(goSource(t)+repositoryFiles(t)["README.md"], "\t", ""), 0
	for page, text := range currentPages(t) {
		for _, heading := range followedSections[page] {
			text = strings.Replace(text, manual.Section(t, text, heading), "", 1)
		}
		if page == "docs/generator/other-apis.md" {
			// TestNonIcebergAPIsPage in package starter runs the opening.
			_, text, _ = strings.Cut(text, "\n## ")
		}
		for _, block := range manual.CodeBlock.FindAllStringSubmatch(text, -1) {
			if isFollowedByTest(page) || !strings.EqualFold(block[1], "go") {
				continue
			}
			for part := range strings.SplitSeq(strings.ReplaceAll(block[2], "\n}\n", manual.Omission), manual.Omission) {
				if count++; !strings.Contains(source, strings.TrimSpace(strings.ReplaceAll(part, "\t", ""))) {
					t.Errorf("%s: no Go file contains this:\n%s", page, part)
				}
			}
		}
	}
	if count == 0 {
		t.Error("the manual has no code")
	}
}

// isFollowedByTest reports whether package starter or TestStarterManual runs a page's steps.
func isFollowedByTest(page string) bool {
	return slices.Contains([]string{
		"README.md", "docs/tutorial.md",
		"docs/tasks/authenticate.md", "docs/tasks/deploy.md", "docs/tasks/extend.md",
		"docs/tasks/update-the-spec.md", "docs/tasks/use-a-bucket.md",
	}, page)
}

// TestDocumentedCommands checks that the make targets, tests and directories that the manual's
// commands name exist.
func TestDocumentedCommands(t *testing.T) {
	t.Parallel()
	files, source := repositoryFiles(t), goSource(t)
	for pattern, exists := range map[string]func(string) bool{
		"(?m)(?:^|`)make ([a-z-]+)":                 func(name string) bool { return strings.Contains(files["Makefile"], "\n"+name+":") },
		`\b(Test[A-Z]\w+)`:                          func(name string) bool { return strings.Contains(source, "\nfunc "+name) },
		`-bench '?([A-Z]\w+)`:                       func(name string) bool { return strings.Contains(source, "\nfunc Benchmark"+name) },
		"go (?:test|run) [^`#\n]*?\\./(\\w[\\w/]*)": files.has,
	} {
		command := regexp.MustCompile(pattern)
		for page, text := range currentPages(t) {
			for _, match := range command.FindAllStringSubmatch(text, -1) {
				if !exists(match[1]) && !strings.Contains(text, "\nfunc "+match[1]+"(") { // a page may define a test itself
					t.Errorf("%s: %s does not exist", page, match[1])
				}
			}
		}
	}
}

// TestCommandsWorkInZsh checks that commands can be pasted into an interactive zsh, where # doesn't
// start a comment, and a pattern that matches no file is an error.
func TestCommandsWorkInZsh(t *testing.T) {
	t.Parallel()
	quoted := regexp.MustCompile(`\\.|'[^'\n]*'|"(?:\\.|[^"\\\n])*"`)
	comment := regexp.MustCompile(`(?:^|[\s;&|])#`)
	// Requiring a command skips the output and DSNs in untagged blocks.
	glob := regexp.MustCompile(`^[\s$]*[\w./-]+ .*(?:[*?]|\w\[)`)
	alwaysMatching := strings.NewReplacer("mv *.go _old", "", "_old/*", "")
	for page, text := range repositoryFiles(t) {
		if path.Ext(page) != ".md" {
			continue
		}
		for _, block := range manual.CodeBlock.FindAllStringSubmatch(text, -1) {
			if !slices.Contains([]string{"", "sh", "bash", "zsh", "shell", "console"}, block[1]) {
				continue
			}
			for line := range strings.Lines(block[2]) {
				unquoted := quoted.ReplaceAllString(line, "''")
				if comment.MatchString(unquoted) {
					t.Errorf("%s: move this comment out of the block: %s", page, line)
				}
				if glob.MatchString(alwaysMatching.Replace(unquoted)) {
					t.Errorf("%s: quote this pattern, or name the files: %s", page, line)
				}
			}
		}
	}
}

// TestNoEarlierReleases checks that only historyPages mention earlier onceberg releases.
func TestNoEarlierReleases(t *testing.T) {
	t.Parallel()
	earlier := regexp.MustCompile(`(?i)\b(?:release|onceberg) 0\.\d\b|\bearlier releases? (?:of onceberg|ha(?:s|ve)|did|wrote)`)
	for page, text := range currentPages(t) {
		for _, found := range earlier.FindAllString(text, -1) {
			t.Errorf("%s says %q; only %q may speak of earlier releases", page, found, historyPages)
		}
	}
}

// TestNoCommitHashes keeps commit hashes out of the manual, which describes only the current
// release. URLs are exempt.
func TestNoCommitHashes(t *testing.T) {
	t.Parallel()
	word, hash := regexp.MustCompile(`https://\S+|[\w-]+`), regexp.MustCompile(`^[0-9a-f]{7,40}$`)
	for page, text := range currentPages(t) {
		for _, found := range word.FindAllString(text, -1) {
			if hash.MatchString(found) && strings.ContainsAny(found, "abcdef") && strings.ContainsAny(found, "0123456789") {
				t.Errorf("%s names the commit %s; only %q may", page, found, historyPages)
			}
		}
	}
}

// tree maps paths to file contents. A directory maps to "".
type tree map[string]string

func (files tree) has(name string) bool {
	_, found := files[path.Clean(name)]
	return found
}

var readRepository = sync.OnceValues(func() (tree, error) {
	repository, files := os.DirFS("../.."), tree{}
	ignored := []string{".git", "bin", "dist", "target", ".venv", "__pycache__", "data", "onceberg-data"}
	return files, fs.WalkDir(repository, ".", func(name string, entry fs.DirEntry, err error) error {
		var text []byte
		switch {
		case err != nil:
		case entry.IsDir() && slices.Contains(ignored, entry.Name()):
			return fs.SkipDir
		case entry.Type().IsRegular():
			text, err = fs.ReadFile(repository, name)
		}
		files[name] = string(text)
		return err
	})
})

func repositoryFiles(t *testing.T) tree {
	t.Helper()
	files, err := readRepository()
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// currentPages returns all Markdown files except historyPages.
func currentPages(t *testing.T) tree {
	t.Helper()
	pages := tree{}
	for name, text := range repositoryFiles(t) {
		if path.Ext(name) == ".md" && !slices.Contains(historyPages, name) {
			pages[name] = text
		}
	}
	return pages
}

// goSource returns the concatenated text of all Go files.
func goSource(t *testing.T) string {
	t.Helper()
	var source strings.Builder
	for name, text := range repositoryFiles(t) {
		if path.Ext(name) == ".go" {
			source.WriteString(text)
		}
	}
	return source.String()
}
