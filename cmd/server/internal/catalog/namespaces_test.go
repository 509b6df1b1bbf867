package catalog_test

import (
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog"
)

// list calls listNamespaces and returns the names, with their levels joined by "|".
func (s server) list(query string) (names []string, next string, r response) {
	s.t.Helper()
	r = s.get("/v1/namespaces" + query)
	list, _ := r.body["namespaces"].([]any)
	for _, item := range list {
		var levels []string
		for _, level := range item.([]any) {
			levels = append(levels, level.(string))
		}
		names = append(names, strings.Join(levels, "|"))
	}
	next, _ = r.body["next-page-token"].(string)
	return names, next, r
}

// loadNamespace loads a namespace, checks that its default location is in the warehouse, and
// removes that property from the response.
func (s server) loadNamespace(levels ...string) response {
	s.t.Helper()
	r := s.get(namespacePath(levels...))
	if r.status != 200 {
		return r
	}
	properties, _ := r.body["properties"].(map[string]any)
	if location, _ := properties["location"].(string); !strings.HasPrefix(location, s.warehouse+"/") {
		s.t.Fatalf("the namespace has no location inside the warehouse: %s", r.text)
	}
	delete(properties, "location")
	r.text = toJSON(r.body)
	return r
}

// Trino stages its tables in the location of the namespace. The catalog puts its own there too.
func TestNamespaceLocation(t *testing.T) {
	t.Parallel()
	s := start(t, catalog.Config{}).withNamespace()
	for i, c := range [][2]string{
		{`{}`, "/ns"},
		{`{"updates":{` + inDir(s.warehouse+"/own") + `}}`, "/own"},
		{`{"removals":["location"]}`, "/ns"},
		{`{"updates":{"location":""}}`, "/ns"},
	} {
		s.must(200, s.post(namespacePath("ns")+"/properties", c[0]))
		want, loaded := s.warehouse+c[1], s.get(namespacePath("ns"))
		table := s.must(200, s.createTable(strings.Repeat("t", i+1))).metadata()["location"].(string)
		if loaded.body["properties"].(map[string]any)["location"] != want || !strings.HasPrefix(table, want+"/t") {
			t.Errorf("%s: loaded %s with a table in %s, want location %s", c[0], loaded.text, table, want)
		}
	}
}

func TestCreateNamespace(t *testing.T) {
	t.Parallel()
	s := start(t, catalog.Config{})
	for name, properties := range map[string]string{"a": "", "b": `,"properties":null`, "c": `,"properties":{"owner":"ann"}`} {
		want := `{"namespace":["` + name + `"],"properties":{}}`
		if strings.Contains(properties, "ann") {
			want = `{"namespace":["` + name + `"],"properties":{"owner":"ann"}}`
		}
		created := s.must(200, s.post("/v1/namespaces", `{"namespace":["`+name+`"]`+properties+`}`))
		if loaded := s.loadNamespace(name); created.text != want || loaded.text != want {
			t.Errorf("created %s, loaded %s; want %s", created.text, loaded.text, want)
		}
	}
}

// The response to HEAD has no body.
func TestHeadOfMissingNamespace(t *testing.T) {
	t.Parallel()
	r := start(t, catalog.Config{}).do("HEAD", namespacePath("none"), "")
	if r.status != 404 || r.text != "" || r.header.Get("Content-Type") != "" {
		t.Errorf("HEAD returned %d %q %v, want 404 with no body or Content-Type", r.status, r.text, r.header)
	}
}

func TestInvalidNamespaces(t *testing.T) {
	t.Parallel()
	s := start(t, catalog.Config{})
	for body, want := range map[string]string{
		`{"namespace":[]}`:           "Namespace is empty",
		`{"namespace":["a",""]}`:     "empty level",
		`{"namespace":["a\u001fb"]}`: "0x1F",
		`{"namespace":["a\u0000"]}`:  "invalid character",
		`{}`:                         "/namespace",
		`{"namespace":"a"}`:          "/namespace",
		`{"namespace":["a"],"properties":{"b":null}}`:   "/properties/b",
		`{"namespace":["a"],"properties":{"b":1}}`:      "/properties",
		`{"namespace":["a"],"properties":["b"]}`:        "/properties",
		`{"namespace":[null]}`:                          "/namespace/0",
		`{"namespace":["a"]} {"namespace":["b"]}`:       "JSON",
		`{"namespace":["a"],"properties":{"b":"c","b":`: "JSON",
	} {
		r := s.post("/v1/namespaces", body)
		if r.status != 400 || !strings.HasPrefix(r.message(), "BadRequestException: ") || !strings.Contains(r.message(), want) {
			t.Errorf("create with %s returned %d %s, want 400 with %q", body, r.status, r.text, want)
		}
	}
	for _, path := range []string{"/v1/namespaces/a%1F", "/v1/namespaces/%1Fa", "/v1/namespaces/a%00"} {
		s.must(400, s.get(path))
	}
	if names, _, _ := s.list(""); names != nil {
		t.Errorf("invalid requests created %q", names)
	}
}

// The levels of a namespace are separate in paths, in queries and in the database.
func TestSeparators(t *testing.T) {
	t.Parallel()
	for _, separator := range []string{"", "%1F", "%2E", "."} {
		s := start(t, catalog.Config{Separator: separator})
		for _, levels := range [][]string{{"a.b", "c"}, {"a.b"}, {"a"}, {"a", "b"}} {
			s.must(200, s.create(levels...))
		}
		paths := map[string]string{"a.b%1Fc": `["a.b","c"]`, "a%1fb": `["a","b"]`, "a.b": `["a.b"]`}
		switch separator {
		case ".":
			paths["a.b"] = `["a","b"]`
		case "%2E":
			paths["a.b%2Ec"] = `["a.b","c"]`
			paths["a%2eb"] = `["a","b"]`
		}
		for path, want := range paths {
			if r := s.get("/v1/namespaces/" + path); !strings.Contains(r.text, `{"namespace":`+want) {
				t.Errorf("separator %q: GET %s: %d %s, want %s", separator, path, r.status, r.text, want)
			}
		}
		children := []string{"a.b|c"}
		if separator == "." || separator == "%2E" {
			children = nil // in a query, a.b then means ["a","b"], which has no children
		}
		if names, _, r := s.list("?parent=a.b"); r.status != 200 || !cmp.Equal(names, children) {
			t.Errorf("separator %q: listing a.b returned %d %q, want 200 %q", separator, r.status, names, children)
		}
		if names, _, _ := s.list("?parent=a.b%1F"); names != nil {
			t.Errorf("separator %q: a parent with an empty level has children %q", separator, names)
		}
	}
}

func TestSeparatorConfig(t *testing.T) {
	t.Parallel()
	r := start(t, catalog.Config{Separator: "%2e"}).get("/v1/config")
	if got := r.body["overrides"].(map[string]any)["namespace-separator"]; got != "%2E" {
		t.Errorf("namespace-separator = %v, want %%2E", got)
	}
	for _, invalid := range []string{"a", "%61", "-7-", "%", "%2", "/", "a b", "?", "#"} {
		if _, err := catalog.New(catalog.Config{Separator: invalid}); err == nil || !strings.Contains(err.Error(), "separator") {
			t.Errorf("New with separator %q = %v, want an error about the separator", invalid, err)
		}
	}
}

func TestUnusualNames(t *testing.T) {
	t.Parallel()
	s := start(t, catalog.Config{})
	for _, name := range []string{"x/y", "50%", "50%25", "%1F", "a b", "a+b", "ü", "表", "~", "*", "..", "a&b=c", "😀", "%2F"} {
		s.must(200, s.create("p", name))
		path := encode("%1F", []string{"p", name})
		for _, prefix := range []string{"", "some%2Fprefix/"} {
			r := s.must(200, s.get("/v1/"+prefix+"namespaces/"+path))
			if got, want := toJSON(r.body["namespace"]), toJSON([]string{"p", name}); got != want {
				t.Errorf("loaded %s, want %s", got, want)
			}
		}
	}
}

// A namespace can be created before its parent.
func TestMissingParents(t *testing.T) {
	t.Parallel()
	s := start(t, catalog.Config{})
	if r := s.get("/v1/namespaces?parent="); r.text != `{"namespaces":[],"next-page-token":null}` { // the root always exists
		t.Errorf("listing the root returned %d %s, want an empty list", r.status, r.text)
	}
	s.must(200, s.create("a", "b", "c"))
	for query, want := range map[string]string{"": "a", "?parent=a": "a|b", "?parent=a%1Fb": "a|b|c"} {
		if names, _, _ := s.list(query); !cmp.Equal(names, []string{want}) {
			t.Errorf("list%s = %q, want only %q", query, names, want)
		}
	}
	for _, method := range []string{"GET", "HEAD", "DELETE"} {
		s.must(404, s.do(method, namespacePath("a"), ""))
	}
	s.must(200, s.create("a"))
	s.must(409, s.do("DELETE", namespacePath("a"), ""))
	s.must(204, s.do("DELETE", namespacePath("a", "b", "c"), ""))
	if names, _, r := s.list("?parent=a"); r.status != 200 || names != nil {
		t.Errorf("listing a returned %d %q, want 200 and no children", r.status, names)
	}
	s.must(404, s.get("/v1/namespaces?parent=a%1Fb"))
}

func TestUpdateProperties(t *testing.T) {
	t.Parallel()
	s := start(t, catalog.Config{})
	s.post("/v1/namespaces", `{"namespace":["a"],"properties":{"keep":"1","old":"2","change":"3"}}`)
	for _, c := range []struct {
		namespace, body string
		status          int
		want            string
	}{
		{
			"a", `{"removals":["old","missing","old"],"updates":{"change":"4","new":"5"}}`, 200,
			`{"missing":["missing"],"removed":["old"],"updated":["change","new"]}`,
		},
		{"a", `{}`, 200, `{"missing":[],"removed":[],"updated":[]}`},
		{"a", `{"removals":null,"updates":null}`, 200, `{"missing":[],"removed":[],"updated":[]}`},
		{"a", `{"removals":["keep"],"updates":{"keep":"9","new":"9"}}`, 422, "UnprocessableEntityException"},
		{"a", `{"updates":{"keep":null}}`, 400, "/updates/keep"},
		{"a", `{"updates":{"keep":1}}`, 400, "/updates"},
		{"b", `{"updates":{"x":"y"}}`, 404, "Namespace does not exist: b"},
		{"a", ``, 400, "body is required"},
	} {
		r := s.post(namespacePath(c.namespace)+"/properties", c.body)
		if r.status != c.status || !strings.Contains(r.text, c.want) {
			t.Errorf("update with %s returned %d %s, want %d %s", c.body, r.status, r.text, c.status, c.want)
		}
	}
	want := `{"namespace":["a"],"properties":{"change":"4","keep":"1","new":"5"}}`
	if r := s.loadNamespace("a"); r.text != want {
		t.Errorf("the properties are %s; want %s", r.text, want)
	}
}

// pages returns all pages of a list.
func (s server) pages(query string, size int) (pages [][]string) {
	token := ""
	for {
		names, next, r := s.list(fmt.Sprintf("?%spageSize=%d&pageToken=%s", query, size, url.QueryEscape(token)))
		s.must(200, r)
		pages = append(pages, names)
		if value, ok := r.body["next-page-token"]; ok && value == nil {
			return pages
		}
		if next == "" {
			s.t.Fatalf("got %s, want a page token or null", r.text)
		}
		token = next
	}
}

func TestPages(t *testing.T) {
	t.Parallel()
	s := start(t, catalog.Config{})
	for _, name := range []string{"e", "b", "ü", "a", "d", "c"} {
		s.create("p", name)
		s.create(name)
	}
	want := [][]string{{"a", "b", "c"}, {"d", "e", "p"}, {"ü"}}
	if got := s.pages("", 3); !cmp.Equal(got, want) {
		t.Errorf("got %q; want %q", got, want)
	}
	want = [][]string{{"p|a", "p|b", "p|c"}, {"p|d", "p|e", "p|ü"}} // without an empty last page
	if got := s.pages("parent=p&", 3); !cmp.Equal(got, want) {
		t.Errorf("got %q; want %q", got, want)
	}
	all := []string{"p|a", "p|b", "p|c", "p|d", "p|e", "p|ü"}
	for _, query := range []string{"", "&pageSize=2", "&pageToken=", "&pageToken=&pageSize=100"} {
		names, _, r := s.list("?parent=p" + query)
		if token, ok := r.body["next-page-token"]; !cmp.Equal(names, all) || !ok || token != nil {
			t.Errorf("%q: got %s; want everything and a null token", query, r.text)
		}
	}
}

// Changes between two pages do not repeat or skip other names.
func TestPagesDuringChanges(t *testing.T) {
	t.Parallel()
	s := start(t, catalog.Config{})
	for _, name := range []string{"b", "d", "f"} {
		s.create(name)
	}
	_, next, _ := s.list("?pageSize=2&pageToken=")
	for _, name := range []string{"b", "d"} {
		s.do("DELETE", namespacePath(name), "")
	}
	s.create("a")
	s.create("e")
	if names, _, _ := s.list("?pageSize=9&pageToken=" + next); !cmp.Equal(names, []string{"e", "f"}) {
		t.Errorf("second page = %q, want e and f", names)
	}
	for _, name := range []string{"e", "f"} {
		s.do("DELETE", namespacePath(name), "")
	}
	if names, again, r := s.list("?pageSize=9&pageToken=" + next); r.status != 200 || names != nil || again != "" {
		t.Errorf("second page returned %d %s, want 200 with no names or token", r.status, r.text)
	}
}

func TestInvalidPages(t *testing.T) {
	t.Parallel()
	s := start(t, catalog.Config{})
	for _, name := range []string{"aa", "bb", "cc"} {
		s.create(name)
		s.create("p", name)
	}
	_, token, _ := s.list("?pageSize=1&pageToken=")
	for _, query := range []string{
		"pageSize=0", "pageSize=-1", "pageSize=x", "pageSize=", "pageSize=99999999999999999999", "pageToken=&pageSize=0",
		"pageToken=nonsense", "pageToken=%20", "pageToken=AAAA", "pageToken=" + token[:len(token)-1], "pageToken=" + token + "A",
		"pageToken=" + url.QueryEscape(token+"="), "parent=p&pageToken=" + token,
	} {
		if r := s.get("/v1/namespaces?" + query); r.status != 400 {
			t.Errorf("listing with %s returned %d %s, want 400", query, r.status, r.text)
		}
	}
}
