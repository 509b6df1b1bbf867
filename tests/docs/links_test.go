package docs

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/onceberg/onceberg/internal/testkit/manual"
)

var external = flag.Bool("external", false, "also request the links to other sites")

var (
	// pageLink matches the target of a link, an image, a link definition or an HTML attribute.
	pageLink = regexp.MustCompile(`(?m)(?:\]\(<?|^\[[^\]]+\]: +|\b(?:src|href)=")([^\s)">]+)`)
	// labelLink matches "[text][label]" and "[label]".
	labelLink  = regexp.MustCompile(`\[([^\[\]]+)\](?:[^(\[:]|$)`)
	bareURL    = regexp.MustCompile(`https?://[^\s)">]*[\w/]`)
	inlineCode = regexp.MustCompile("`[^`]*`")
	// ownURL matches the URL of a file or directory in this repository, or of its front page.
	ownURL = regexp.MustCompile(`https://(?:github\.com/onceberg/onceberg(?:/(?:blob|tree|raw)/main/|(#))|raw\.githubusercontent\.com/onceberg/onceberg/main/)([\w./#-]*\w)`)
	// docsPath matches a page's path in any text, except within a URL.
	docsPath    = regexp.MustCompile(`(?:^|[^\w/]|\./|"/)(docs/[\w/-]+\.(?:md|png|svg)(?:#[\w-]+)?)`)
	heading     = regexp.MustCompile(`(?m)^#+ (.*)`)
	punctuation = regexp.MustCompile(`[^\pL\pN_ -]`)
)

// TestLinks checks the links in every page, and the page paths mentioned in all other files.
func TestLinks(t *testing.T) {
	t.Parallel()
	files, requested := repositoryFiles(t), map[string]bool{}
	for name := range files {
		if name == "tests/docs/links_test.go" { // it has broken links as examples
			continue
		}
		broken, urls := files.checkLinks(name)
		for _, link := range broken {
			t.Errorf("%s: broken link to %s", name, link)
		}
		for _, url := range urls {
			if *external && !requested[url] {
				requested[url] = true
				if err := requestLink(t.Context(), url); err != nil {
					t.Errorf("%s: broken link to %s: %v", name, url, err)
				}
			}
		}
	}
}

// TestLinksToGoFilesNameASymbol checks that the text of a link to a Go file, which opens at its top,
// has a name to search for.
func TestLinksToGoFilesNameASymbol(t *testing.T) {
	t.Parallel()
	files := repositoryFiles(t)
	link := regexp.MustCompile(`\[([^\[\]]+)\]\(([\w./-]+\.go)\)`)
	symbol := regexp.MustCompile("`(?:\\w+\\.)*(\\w+)") // Join in `bunstore.Join(pool)`
	for page, text := range currentPages(t) {
		for _, match := range link.FindAllStringSubmatch(text, -1) {
			source := files[path.Join(path.Dir(page), match[2])]
			name := symbol.FindStringSubmatch(match[1])
			if name == nil || name[1] == "go" || !strings.Contains(source, name[1]) {
				t.Errorf("%s: %s names no symbol in that file", page, match[0])
			}
		}
	}
}

func TestIndexListsAllPages(t *testing.T) {
	t.Parallel()
	const index = "docs/README.md"
	files := repositoryFiles(t)
	for name := range files {
		page, isInManual := strings.CutPrefix(name, "docs/")
		if isInManual && path.Ext(page) == ".md" && name != index && !strings.Contains(files[index], "]("+page+")") {
			t.Errorf("%s does not list %s", index, page)
		}
	}
}

func TestBrokenLinksAreFound(t *testing.T) {
	t.Parallel()
	const own = "https://github.com/onceberg/onceberg"
	for _, test := range []struct{ file, format, good, bad string }{
		{"docs/b.md", "[a](%s)", "a.md", "A.md"},
		{"docs/b.md", "[`a`](%s \"title\")", "a.md#gen-init-flags", "a.md#comment"},
		{"docs/b.md", "# B\n[b](%s)", "#b", "#a"},
		{"docs/b.md", "![a](%s)", "a.png", "b.png"},
		{"docs/b.md", `<img src="%s">`, "/docs/a.png", "../a.png"},
		{"docs/b.md", "[a]\n\n[a]: %s", "a.md", "c.md"},
		{"docs/b.md", "[text][%s]\n\n[a]: a.md", "a", "b"},
		{"docs/b.md", "[a](" + own + "%s)", "#start", "#end"},
		{"a.tmpl", "See " + own + "/blob/main/%s.", "README.md", "NEWS.md"},
		{"a.go", "// %s has more.", "docs/a.md", "docs/c.md"},
		{"a.yaml", "runbook: ../%s", "docs/a.md#gen-init-flags", "docs/a.md#flags"},
	} {
		for _, target := range []string{test.good, test.bad} {
			files := tree{"README.md": "# Start", "docs/a.md": "## `gen init`: flags\n```\n# comment\n```", "docs/a.png": ""}
			files[test.file] = fmt.Sprintf(test.format, target)
			if broken, _ := files.checkLinks(test.file); len(broken) > 0 != (target == test.bad) {
				t.Errorf("checkLinks(%q) found broken links %q, want broken = %t", files[test.file], broken, target == test.bad)
			}
		}
	}
}

func TestBrokenExternalLinksAreFound(t *testing.T) {
	t.Parallel()
	mux := http.NewServeMux()
	mux.HandleFunc("/page", func(http.ResponseWriter, *http.Request) {})
	mux.Handle("/moved", http.RedirectHandler("/page", http.StatusMovedPermanently))
	site := httptest.NewServer(mux)
	defer site.Close()
	_, urls := tree{"a.md": fmt.Sprintf("[a](%[1]s/page), <%[1]s/moved>, `%[1]s/example` and %[1]s/gone.", site.URL)}.checkLinks("a.md")
	if len(urls) != 3 {
		t.Fatalf("checkLinks found the URLs %q, want 3", urls)
	}
	for _, url := range urls {
		if err := requestLink(t.Context(), url); (err != nil) != strings.HasSuffix(url, "/gone") {
			t.Errorf("requestLink(%s) = %v, want an error only for /gone", url, err)
		}
	}
}

// checkLinks returns a file's broken links into the repository and, for a Markdown page, its
// external URLs.
func (files tree) checkLinks(name string) (broken, urls []string) {
	var targets []string
	for line := range strings.Lines(files[name]) {
		if !strings.Contains(line, "docs/") && !strings.Contains(line, "https://") { // much quicker than the patterns
			continue
		}
		for _, match := range docsPath.FindAllStringSubmatch(line, -1) {
			targets = append(targets, match[1])
		}
		for _, match := range ownURL.FindAllStringSubmatch(line, -1) {
			targets = append(targets, match[1]+match[2])
		}
	}
	if path.Ext(name) == ".md" {
		prose := inlineCode.ReplaceAllString(manual.CodeBlock.ReplaceAllString(files[name], ""), "code")
		urls = slices.DeleteFunc(bareURL.FindAllString(prose, -1), ownURL.MatchString)
		for _, match := range pageLink.FindAllStringSubmatch(prose, -1) {
			switch target := match[1]; {
			case strings.Contains(target, ":"):
			case target[0] == '#':
				targets = append(targets, name+target)
			case target[0] == '/':
				targets = append(targets, target[1:])
			default:
				targets = append(targets, path.Join(path.Dir(name), target))
			}
		}
		for _, match := range labelLink.FindAllStringSubmatch(prose, -1) {
			if label := "[" + match[1] + "]"; !strings.Contains(prose, "\n"+label+": ") {
				broken = append(broken, label)
			}
		}
	}
	slices.Sort(targets)
	return append(broken, slices.DeleteFunc(slices.Compact(targets), files.hasTarget)...), urls
}

// hasTarget reports whether a path exists, along with the heading that its fragment names. A
// directory's headings are those of its README.
func (files tree) hasTarget(target string) bool {
	name, anchor, hasAnchor := strings.Cut(target, "#")
	if !hasAnchor {
		return files.has(name)
	}
	prose := manual.CodeBlock.ReplaceAllString(files[name]+files[path.Join(name, "README.md")], "")
	return slices.ContainsFunc(heading.FindAllStringSubmatch(prose, -1), func(match []string) bool {
		return anchor == strings.ReplaceAll(punctuation.ReplaceAllString(strings.ToLower(match[1]), ""), " ", "-")
	})
}

// requestLink returns an error unless a GET of url ends in a 200.
func requestLink(ctx context.Context, url string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	resp, err := (&http.Client{Timeout: 30 * time.Second}).Do(request)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return errors.New(resp.Status)
	}
	return nil
}
