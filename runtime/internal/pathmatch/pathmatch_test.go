package pathmatch_test

import (
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/runtime/internal/pathmatch"
)

func TestTemplateMatchesPathSuffix(t *testing.T) {
	template := strings.Split("/tables/{table}/{file}.json", "/")
	for path, want := range map[string][]pathmatch.Value{
		"/tables/t/f.json":          {{Name: "table", Raw: "t"}, {Name: "file", Raw: "f"}},
		"/base/tables/a%2Fb/f.json": {{Name: "table", Raw: "a%2Fb"}, {Name: "file", Raw: "f"}},
		"/views/t/f.json":           nil,
		"/tables/t/f.xml":           nil,
		"/tables/t/f.json/more":     nil,
		"/tables":                   nil,
	} {
		if got, ok := pathmatch.Match(template, path); !slices.Equal(got, want) || ok != (want != nil) {
			t.Errorf("Match(%s) = %v, %v, want %v", path, got, ok, want)
		}
		if got, ok := pathmatch.MatchEnd(template[1:], strings.Split(path, "/")); !slices.Equal(got, want) || ok != (want != nil) {
			t.Errorf("MatchEnd(%s) = %v, %v, want %v", path, got, ok, want)
		}
	}
}

func TestSplitBeforeAcceptsSamePathsAsRouters(t *testing.T) {
	for path, want := range map[string][]string{
		"/base/tables/a%2Fb": {"tables", "a%2Fb"},
		"/base/%74ables/t":   {"%74ables", "t"},
		"/base//tables/t/":   {"tables", "t"},
		"/base/tables%2Ft":   {"tables", "t"},
		"/base/tables/":      nil,
	} {
		u, _ := url.Parse(path)
		base, got, ok := pathmatch.SplitBefore("/tables/{table}", u)
		if !slices.Equal(got, want) || ok != (want != nil) || ok != (base == "/base") {
			t.Errorf("SplitBefore(%s) = %q, %q, %v, want the segments %q", path, base, got, ok, want)
		}
	}
}
