package godoc_test

import (
	"go/format"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/onceberg/onceberg/generator/internal/godoc"
)

const (
	before = "package p\n\n// T is a type.\n//\n"
	after  = "//\n// Last paragraph.\ntype T int\n"
)

// render returns a file with a doc comment that includes text, processed as in generated code.
func render(t *testing.T, text string) string {
	t.Helper()
	formatted, err := format.Source([]byte(before + godoc.FromMarkdown(text) + after))
	if err != nil {
		t.Fatal(err)
	}
	return godoc.Wrap(string(formatted))
}

// full fills a comment line to column 97.
var full = strings.Repeat("word ", 18) + "last"

// half is long enough to look like a line of wrapped prose.
var half = strings.Repeat("word ", 9) + "last"

var cases = map[string]struct{ text, want string }{
	"one line is not a heading": {"The table must not exist", "// The table must not exist.\n"},
	"no period after a URL":     {"See https://example.com/a", "// See https://example.com/a\n"},
	"no period after a value":   {"Example: ten", "// Example: ten\n"},
	"line breaks":               {"One sentence that\r\ncontinues.\r\nAnother.", "// One sentence that continues.\n// Another.\n"},
	"definitions":               {"Modes:\non: it runs\noff: it waits", "// Modes:\n// on: it runs\n// off: it waits.\n"},
	"no period after a pattern": {`Matches ^[a-z]+\d`, "// Matches ^[a-z]+\\d\n"},
	"long line":                 {full + " at the end.", "// " + full + " at\n// the end.\n"},
	"columns are not bytes":     {strings.Repeat("é", 90) + " était.", "// " + strings.Repeat("é", 90) + " était.\n"},
	"no spaces":                 {strings.Repeat("表", 96) + "。表。", "// " + strings.Repeat("表", 96) + "。\n// 表。\n"},
	"long URL":                  {"See https://example.com/" + strings.Repeat("a-b/", 30), "// See\n// https://example.com/" + strings.Repeat("a-b/", 30) + "\n"},
	"heading":                   {"## Limits\nNone.", "// # Limits\n//\n// None.\n"},
	"quotes":                    {"Use ``a`` or ''.", "// Use `a` or \"\".\n"},
	"list":                      {"Modes:\n* one\n  more\n* " + full, "// Modes:\n//\n//   - one more\n//   - " + strings.TrimSuffix(full, " last") + "\n//     last\n"},
	"indented list":             {"  - a\n  - b", "//   - a\n//   - b\n"},
	"link in a list":            {"- [docs]: https://example.com", "//   - docs: https://example.com\n"},
	"nested list":               {"1. a\n   - b\n2) c", "//  1. a\n//     – b\n//  2. c\n"},
	"fenced code":               {"```go\nif a {\n\t" + full + "\n}\n```", "//\tif a {\n//\t    " + full + "\n//\t}\n"},
	"indented code":             {"Run:\n    a  b\nDone.", "// Run:\n//\n//\ta  b\n//\n// Done.\n"},
	"code like a list":          {"~~~\n- a: b\n~~~", "//\t```\n//\t- a: b\n//\t```\n"},
	"code after a list":         {"- a\n```\nb\n```", "//   - a\n//\n// ---\n//\n//\tb\n"},
	"table":                     {"a | b\n--|--\n1 | 2", "//\ta | b\n//\t--|--\n//\t1 | 2\n"},
	"Go directives":             {"go:generate rm x\n\n//line x:1\n\n*/", "// go:generate rm x.\n//\n// //line x:1\n//\n// */\n"},
	"deprecation":               {"Deprecated: use U.", "// (Deprecated) use U.\n"},
	"build constraint in code":  {"```\n+build ignore\n```", "//\t\"+build\" ignore\n"},
	"plus in code":              {"```\n+name\n-name\n```", "//\t+name\n//\t-name\n"},
	"plus in definitions":       {"+name: up\n+builder: up.", "// +name: up\n// +builder: up.\n"},
	"markers":                   {"+optional\n+k8s:open\n+listType=map", "// \"+optional\"\n// \"+k8s:open\"\n// \"+listType=map\"\n"},
	"long definitions":          {half + "\nOPEN - " + half + "\nON HOLD – no.", "// " + half + "\n// OPEN - " + half + "\n// ON HOLD – no.\n"},
	"other definitions":         {"**A:** " + half + "\non hold - " + half + "\nOFF—no.", "// **A:** " + half + "\n// on hold - " + half + "\n// OFF—no.\n"},
	"wrapped definition":        {"`a`: b\n" + half + "\n`c`: d.", "// `a`: b " + half + "\n// `c`: d.\n"},
	"definitions in a list":     {"- state\n  0=off\n  1=on", "//   - state\n//     0=off\n//     1=on\n"},
	"colon in wrapped prose":    {half + "\nURL: a link.", "// " + half + " URL: a link.\n"},
	"linter":                    {"//nolint:all", "// //\"nolint:all\"\n"},
	"deprecation at a break":    {full + " Deprecated: no.", "// " + strings.TrimSuffix(full, " last") + "\n// last Deprecated: no.\n"},
	"constraint at a break":     {full + " +build x.", "// " + strings.TrimSuffix(full, " last") + "\n// last +build x.\n"},
	"list marker at a break":    {full + " 100. More.", "// " + strings.TrimSuffix(full, " last") + "\n// last 100. More.\n"},
}

func TestComments(t *testing.T) {
	t.Parallel()
	for name, c := range cases {
		if diff := cmp.Diff(before+c.want+after, render(t, c.text)); diff != "" {
			t.Errorf("%s: rendered comment mismatch (-want +got):\n%s", name, diff)
		}
	}
}

var directive = regexp.MustCompile(`(?m)^//(?:[^ \t\n]|[/ \t]*(?:Deprecated:|\+build\s|nolint[ :\n]))`)

func FuzzComments(f *testing.F) {
	for _, c := range cases {
		f.Add(c.text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if file := render(t, text); directive.MatchString(file) {
			t.Errorf("rendered comment contains a Go directive, want none:\n%s", file)
		}
	})
}
