//go:build compat

package generatedapi

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// TestComparison checks that every kind of break is reported and every kind of addition accepted.
// It isn't parallel, because Linux cannot run a script while a concurrent fork still has the file
// open for writing.
func TestComparison(t *testing.T) {
	for name, c := range map[string]struct{ old, new, want string }{
		"new names":             {"type A int", "type A int; const AOne A = 1; func (A) Get() {}; type B int", ""},
		"new exported field":    {"type A struct{ X int }", "type A struct{ X, Y int }", ""},
		"more unexported field": {"type A struct{ x int }", "type A struct{ x, y int }", ""},
		"alias for an old name": {
			"type A int; const AOne A = 1; type S struct{ X nullable.Nullable[A] }",
			"type B int; const BOne B = 1; type S struct{ X nullable.Nullable[B] }; type A = B; const AOne = BOne", "",
		},

		"removed type":     {"type A int; type B int", "type B int", "A: removed"},
		"removed alias":    {"type A = B; type B int", "type B int", "A: removed"},
		"removed constant": {"type A int; const AOne A = 1", "type A int", "AOne: removed"},
		"removed field":    {"type A struct{ X, Y int }", "type A struct{ X int }", "A.Y: removed"},
		"removed method":   {"type A int; func (A) Get() {}", "type A int", "A.Get: removed"},
		"other value":      {`const A = "a"`, `const A = "b"`, "A: value changed"},
		"other field type": {"type A struct{ X *string }", "type A struct{ X *int }", "A.X: changed from *string to *int"},
		"other named type": {"type A int; type B int; type S struct{ X A }", "type A int; type B int; type S struct{ X B }", "S.X: changed"},
		"other alias":      {"type A int; type B int; type C = A", "type A int; type B int; type C = B", "C: changed"},
		"other signature":  {"func F(int) {}", "func F(int, int) {}", "F: changed"},
		"larger interface": {"type V interface{ A() }", "type V interface{ A(); B() }", "V.B: added"},
		"not comparable":   {"type A struct{ X int }", "type A struct{ X int; Y []int }", "A: old is comparable, new is not"},

		"first unexported field": {"type A struct{ X int }", "type A struct{ X, y int }", "A.y: new unexported field"},
		"unexported field behind an alias": {
			"type A struct{ X int }", "type A = B; type B struct{ X, y int }", "A.y: new unexported field",
		},
		"type argument of a field": {
			"type A struct{ X []nullable.Nullable[string] }", "type A struct{ X []nullable.Nullable[int] }",
			"A.X (type argument 1): changed from string to int",
		},
		"type argument of a result": {
			"type A int; func (A) Get() (_ nullable.Nullable[string]) { return }", "type A int; func (A) Get() (_ nullable.Nullable[int]) { return }",
			"A.Get, result 1 (type argument 1): changed",
		},
		"type argument of an alias": {"type A = nullable.Nullable[string]", "type A = nullable.Nullable[int]", "A (type argument 1): changed"},

		"merged structs":        {"type A struct{ X int }; type B struct{ X int }", "type A = B; type B struct{ X int }", "B: now the same type as A"},
		"merged in a new type":  {"type A int; type B int", "type A = C; type B = C; type C int", "B: now the same type as A"},
		"merged with string":    {"type A string", "type A = string", "A: now the same type as string"},
		"merged with a slice":   {"type A []B; type B int", "type A = []B; type B int", "A: now the same type as []B"},
		"merged with an import": {"type A map[string][]string", "type A = url.Values", "A: now the same type as net/url.Values"},
		"reversed alias":        {"type A = B; type B int", "type A int; type B = A", ""},
		"split type":            {"type A = B; type B int", "type A int; type B int", "changed"},

		"other json name":   {"type A struct{ X int `json:\"x\"` }", "type A struct{ X int `json:\"y\"` }", `A.X: json tag changed from "x" to "y"`},
		"other json option": {"type A struct{ X int `json:\"x,omitempty\"` }", "type A struct{ X int `json:\"x\"` }", "A.X: json tag changed"},
		"first json tag":    {"type A struct{ X int }", "type A = B; type B struct{ X int `json:\"-\"` }", "A.X: json tag changed"},
		"json tag in an inline struct": {
			"type A struct{ X []struct{ Y int `json:\"y\"` } }", "type A struct{ X []struct{ Y int `json:\"z\"` } }", "A.X: changed",
		},
		"tags beside json": {"type A struct{ X int `json:\"x\"` }", "type A struct{ W int `json:\"w\"`; X int `json:\"x\" a:\"b\"` }", ""},

		"opaque field":          {"type A struct{ X int }", "type A struct{ X int; Y B }; type B struct{ z int }", "A.Y: its type has unexported"},
		"opaque imported field": {"type A struct{ X int }", "type A struct{ X int; Y *url.URL }", "A.Y: its type has unexported"},
		"opaque element": {
			"type A struct{ X []int }", "type A struct{ X []int; Y nullable.Nullable[[]struct{ z int }] }", "A.Y: its type has unexported",
		},
		"Equal only for pointers": {
			"type A struct{}", "type A struct{ Y B }; type B struct{ z int }; func (*B) Equal(*B) bool { return true }", "A.Y: its type has unexported",
		},
		"Equal for another type": {
			"type A struct{}", "type A struct{ Y B }; type B struct{ z int }; func (B) Equal(int) bool { return true }", "A.Y: its type has unexported",
		},
		"opaque field beside Equal": {"type A struct{ X time.Time }", "type A struct{ X time.Time; Y url.URL }", "A.Y: its type has unexported"},
		"field with Equal":          {"type A struct{ X int }", "type A struct{ X int; Y time.Time; Z *time.Time }", ""},
		"second opaque field":       {"type A struct{ X url.URL }", "type A struct{ X, Y url.URL }", ""},
		"recursive field":           {"type A struct{ X int }", "type A struct{ X int; Y *A }", ""},

		"refused spec":        {"type A int", "", "the new gen refuses the spec"},
		"spec of a new kind":  {"", "type A int", errNeverGenerated.Error()},
		"old code is invalid": {"func f() { nullable.Gone() }", "type A int", "the old code does not compile"},
		"new code is invalid": {"type A int", "type A int; type A int", "the new code does not compile"},
	} {
		t.Run(name, func(t *testing.T) {
			breaks, err := compare(fakeVersion(t, c.old), fakeVersion(t, c.new), project{}, t.TempDir())
			// Both versions have the same library; see TestStaleCodeMustNotCompile.
			breaks = slices.DeleteFunc(breaks, func(text string) bool { return text == staleCodeCompiles })
			if err != nil {
				breaks = append(breaks, err.Error())
			}
			switch got := strings.Join(breaks, "\n"); {
			case c.want == "" && got != "":
				t.Errorf("the change is compatible, but got: %s", got)
			case !strings.Contains(got, c.want):
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestStaleCodeMustNotCompile(t *testing.T) {
	const old = "func f() int { return 1 }"
	for new, want := range map[string][]string{old: nil, "func f() int { return 2 }": {staleCodeCompiles}} {
		got, err := compare(fakeVersion(t, old), fakeVersion(t, new), project{}, t.TempDir())
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: got %q, %v, want %q", new, got, err, want)
		}
	}
}

const fakeHead = `package api
import ("github.com/oapi-codegen/nullable"; "net/url"; "time")
var _ nullable.Nullable[int]
var _ url.URL
var _ time.Time
`

// fakeVersion returns a version whose gen is a script that writes Go declarations into the --out
// directory. With no declarations, it rejects every spec.
func fakeVersion(t *testing.T, declarations string) version {
	t.Helper()
	script := "#!/bin/sh\necho refused >&2; exit 1\n"
	if declarations != "" {
		script = "#!/bin/sh\nmkdir \"$2\" && cat > \"$2/api.go\" <<'END'\n" + fakeHead + declarations + "\nEND\n"
	}
	gen := filepath.Join(t.TempDir(), "gen")
	if err := os.WriteFile(gen, []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}
	return version{gen, root}
}
