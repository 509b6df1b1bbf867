package catalog_test

import (
	"maps"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog"
	"github.com/onceberg/onceberg/internal/testkit"
)

// model is a reference implementation of namespaces to compare the catalog with. It maps each name,
// with its levels joined by the unit separator, to its properties.
type model map[string]map[string]string

const unitSeparator = "\x1f"

// children returns the direct children of parent, including those that were never created.
func (m model) children(parent string) []string {
	found := map[string]bool{}
	for name := range m {
		rest, ok := strings.CutPrefix(name, parent+unitSeparator)
		if parent == "" {
			rest, ok = name, true
		}
		if ok {
			child, _, _ := strings.Cut(rest, unitSeparator)
			found[child] = true
		}
	}
	return slices.Sorted(maps.Keys(found))
}

// The methods below return the expected status.

func (m model) create(name string, properties map[string]string) int {
	if m[name] != nil {
		return 409
	}
	m[name] = properties
	return 200
}

func (m model) drop(name string) int {
	switch {
	case m[name] == nil:
		return 404
	case len(m.children(name)) > 0:
		return 409
	}
	delete(m, name)
	return 204
}

func (m model) update(name string, removals []string, updates map[string]string) int {
	for _, key := range removals {
		if _, both := updates[key]; both {
			return 422
		}
	}
	if m[name] == nil {
		return 404
	}
	for _, key := range removals {
		delete(m[name], key)
	}
	maps.Copy(m[name], updates)
	return 200
}

var (
	anyLevel      = rapid.SampledFrom([]string{"a", "b", "a.b", "x/y", "%1F", "ü +"})
	anyNamespace  = rapid.SliceOfN(anyLevel, 1, 3)
	anyKey        = rapid.SampledFrom([]string{"k", "l", "m"})
	anyProperties = rapid.MapOfN(anyKey, rapid.StringMatching(`[a-z ü]{0,3}`), 0, 3)
)

func TestNamespacesAgainstModel(t *testing.T) {
	t.Parallel()
	testkit.SkipIfShort(t, "commits thousands of random changes to disk")
	s := start(t, catalog.Config{})
	rapid.Check(t, func(rt *rapid.T) {
		s := s
		s.t = rt
		s.dropChildren(nil)
		m := model{}
		rt.Repeat(map[string]func(*rapid.T){
			"create": func(rt *rapid.T) {
				levels, properties := anyNamespace.Draw(rt, "name"), anyProperties.Draw(rt, "properties")
				r := s.post("/v1/namespaces", toJSON(map[string]any{"namespace": levels, "properties": properties}))
				s.must(m.create(strings.Join(levels, unitSeparator), properties), r)
			},
			"drop": func(rt *rapid.T) {
				levels := anyNamespace.Draw(rt, "name")
				s.must(m.drop(strings.Join(levels, unitSeparator)), s.do("DELETE", namespacePath(levels...), ""))
			},
			"update": func(rt *rapid.T) {
				levels := anyNamespace.Draw(rt, "name")
				removals, updates := rapid.SliceOfN(anyKey, 0, 2).Draw(rt, "removals"), anyProperties.Draw(rt, "updates")
				r := s.post(namespacePath(levels...)+"/properties", toJSON(map[string]any{"removals": removals, "updates": updates}))
				s.must(m.update(strings.Join(levels, unitSeparator), removals, updates), r)
			},
			"load": func(rt *rapid.T) {
				levels := anyNamespace.Draw(rt, "name")
				properties := m[strings.Join(levels, unitSeparator)]
				r := s.loadNamespace(levels...)
				if properties == nil {
					s.must(404, r)
				} else if want := toJSON(map[string]any{"namespace": levels, "properties": properties}); r.text != want {
					rt.Fatalf("loaded %s, want %s", r.text, want)
				}
			},
			"": func(rt *rapid.T) {
				levels := rapid.SliceOfN(anyLevel, 0, 2).Draw(rt, "parent")
				parent, want := strings.Join(levels, unitSeparator), []string(nil)
				for _, child := range m.children(parent) {
					want = append(want, strings.Join(append(slices.Clone(levels), child), "|"))
				}
				names, _, r := s.list("?parent=" + url.QueryEscape(parent))
				if want == nil && m[parent] == nil && len(levels) > 0 {
					s.must(404, r)
				} else if !cmp.Equal(names, want) {
					rt.Fatalf("list %q: %q, want %q", levels, names, want)
				}
			},
		})
	})
}

// dropChildren drops all namespaces below a parent.
func (s server) dropChildren(parent []string) {
	names, _, _ := s.list("?parent=" + url.QueryEscape(strings.Join(parent, unitSeparator)))
	for _, name := range names {
		levels := strings.Split(name, "|")
		s.dropChildren(levels)
		s.do("DELETE", namespacePath(levels...), "")
	}
}

// If several requests create the same namespace, a single request succeeds. Concurrent updates of its
// properties are all applied.
func TestConcurrentNamespaceChanges(t *testing.T) {
	t.Parallel()
	s := start(t, catalog.Config{})
	const callers = 16
	statuses := make(chan int, callers)
	want := map[string]any{}
	var wg sync.WaitGroup
	for i := range callers {
		own := string(rune('a' + i))
		want[own] = own
		wg.Go(func() {
			statuses <- s.create("shared", "one").status
			s.post(namespacePath("shared", "one")+"/properties", toJSON(map[string]any{"updates": map[string]string{own: own}}))
			s.create("shared", "of-"+own)
			s.list("?parent=shared")
			s.do("DELETE", namespacePath("shared", "of-"+own), "")
		})
	}
	wg.Wait()
	close(statuses)
	count := map[int]int{}
	for status := range statuses {
		count[status]++
	}
	if count[200] != 1 || count[409] != callers-1 {
		t.Errorf("create statuses = %v, want one 200 and the rest 409", count)
	}
	if properties, _ := s.loadNamespace("shared", "one").body["properties"].(map[string]any); !cmp.Equal(properties, want) {
		t.Errorf("the properties are %v, want %v", properties, want)
	}
	if names, _, _ := s.list("?parent=shared"); !cmp.Equal(names, []string{"shared|one"}) {
		t.Errorf("remaining namespaces = %q, want only shared|one", names)
	}
}
