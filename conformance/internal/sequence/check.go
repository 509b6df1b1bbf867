package sequence

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
)

// resource is a table or a view, which need not exist.
type resource struct {
	name name
	kind rest.Kind
}

func (e *execution) describe(r resource) string {
	return fmt.Sprint(r.kind, " ", e.label(r.name))
}

// watch adds r to the resources that later checks read.
func (e *execution) watch(r resource) {
	if !slices.Contains(e.watched, r) && e.supports(rest.Get(e.path(r.name, r.kind))) {
		e.watched = append(e.watched, r)
	}
}

func (e *execution) exists(r resource) bool {
	return e.entries[r.name] != nil && e.entries[r.name].kind == r.kind
}

// fullCheckEvery is how often, on average, a commit is followed by a check of the whole catalog.
const fullCheckEvery = 4

// checkCatalog compares all objects, namespaces and lists with the model. Commits don't change
// names, so after most of them it reads only the sequence's existing objects.
func (e *execution) checkCatalog(last step, c *change) {
	isFull := !c.isCommit || last.id%fullCheckEvery == 0 || e.similar != nil
	e.prefetch(last, isFull)
	defer clear(e.prefetched)
	if !isFull {
		e.checkEntries(false)
		return
	}
	e.checkEntries(true)
	for _, r := range e.watched {
		q := rest.Get(e.path(r.name, r.kind))
		if !e.exists(r) && e.load(q).OK() {
			e.reportf(runner.Should, runner.WrongData, "exists", "%s could be loaded, but should not exist", e.describe(r))
		}
		// A server that doesn't implement HEAD may return 404, so it has to be advertised even with
		// --all.
		if q.Method = http.MethodHead; r.name == last.object && e.reader.Advertises(q.Operation()) {
			if got := e.send(e.reader, q); got.OK() && !e.exists(r) || got.Status == http.StatusNotFound && e.exists(r) {
				e.reportf(runner.Should, runner.WrongData, "head", "HEAD for %s returned %d, which contradicts GET", e.describe(r), got.Status)
			}
		}
	}
	for n := range namespaceSuffixes {
		if !e.ignored[n] {
			e.checkNamespace(n)
		}
	}
}

// withETag makes table loads conditional after some steps, as a caching client would.
func (e *execution) withETag(q rest.Request) rest.Request {
	if e.sent[len(e.sent)-1].id%3 == 0 && q.Operation().ID == "loadTable" {
		q.IfNoneMatch = e.cached[q.Path].Header.Get("ETag")
	}
	return q
}

// load reads an object, returning the cached response after a 304.
func (e *execution) load(q rest.Request) rest.Response {
	q = e.withETag(q)
	got := e.send(e.reader, q)
	if got.Status == http.StatusNotModified && q.IfNoneMatch != "" {
		return e.cached[q.Path]
	}
	if got.OK() {
		e.cached[q.Path] = got
	}
	return got
}

// expectReadable reports whether the read of an existing object succeeded, and records a problem if
// it didn't.
func (e *execution) expectReadable(label string, got rest.Response) bool {
	if got.Status == http.StatusForbidden {
		e.session.Err = cmp.Or(e.session.Err, fmt.Errorf("the test user lacks permission to read %s: %v", label, got))
	} else if !got.OK() {
		e.reportf(runner.Should, runner.LostData, "missing", "%s could not be loaded: %v", label, got)
	}
	return got.OK()
}

func (e *execution) checkEntries(withDecoys bool) {
	for _, r := range e.watched {
		if !e.exists(r) || !withDecoys && e.isDecoy(r.name) {
			continue
		}
		got, t := e.load(rest.Get(e.path(r.name, r.kind))), e.entries[r.name]
		if e.expectReadable(e.describe(r), got) && (t.history.request != nil || !bytes.Equal(t.history.body, got.Body)) {
			t.loaded = parseLoaded(got)
			e.compare(t, t.loaded, e.describe(r), runner.LostData)
			e.checkHistory(&t.history, got.Body, e.describe(r))
		}
	}
}

// compare checks metadata against an entry of the model. harm is reported if one of the model's
// facts was lost.
func (e *execution) compare(t *entry, got loaded, label string, harm runner.Harm) {
	found := got.Metadata.facts()
	for _, key := range selectors {
		t.facts[key] = cmp.Or(t.facts[key], found[key])
	}
	for _, id := range t.facts.under("snapshots") {
		if key := "snapshots/" + id; found[key] == "" && len(t.facts.refsTo(id)) == 0 {
			// A server may expire snapshots that no branch or tag points to.
			e.reportf(runner.Quality, harm, "history", "%s lost old snapshot %s, although no step removed it", label, id)
			t.expired = append(t.expired, key)
		}
	}
	for _, f := range []facts{t.facts, found} {
		maps.DeleteFunc(f, func(key, _ string) bool { return slices.Contains(t.expired, key) })
		// The server may keep or drop the statistics of a removed snapshot.
		maps.DeleteFunc(f, func(key, _ string) bool {
			_, id, isStatistics := strings.Cut(key, "statistics/")
			return isStatistics && t.facts["snapshots/"+id] == ""
		})
	}
	e.compareFacts(t.facts, found, label, harm)
}

func (e *execution) compareFacts(want, found facts, label string, harm runner.Harm) {
	key := want.firstDifference(found)
	if key == "" {
		return
	}
	if want[key] == "" || slices.Contains(selectors, key) {
		harm = runner.WrongData
	}
	group, _, _ := strings.Cut(key, "/")
	p := e.newProblem(runner.Should, harm, group, fmt.Sprintf("in %s, %s was %.200q; expected %q", label, key, found[key], want[key]))
	p.facts.Pointer, p.wanted = "/"+key, strconv.Quote(want[key])
	e.report(p)
}

// namespaceResponse holds the fields of both a namespace load and a list response.
type namespaceResponse struct {
	Properties map[string]string `json:"properties"`
	rest.Listing
}

func (e *execution) readNamespace(q rest.Request) (body namespaceResponse, got rest.Response) {
	got = e.send(e.reader, q)
	_ = json.Unmarshal(got.Body, &body) // as in parseLoaded
	return body, got
}

func (e *execution) checkNamespace(n int) {
	label, path := "namespace "+e.namespaceLabel(n), rest.NamespacePath(e.namespace(n))
	body, got := e.readNamespace(rest.Get(path))
	if e.properties[n] == nil {
		if got.OK() && (n != childNamespace && n != decoyChild || e.works["create-namespace in a nested namespace"]) {
			e.reportf(runner.Should, runner.WrongData, "exists", "%s could be loaded, but should not exist", label)
		}
		return
	}
	e.expectReadable(label, got)
	e.compareFacts(e.properties[n], propertyFacts(body.Properties), label, runner.LostData)
	for _, l := range e.listsOf(n) {
		e.checkList(l.request, fmt.Sprintf("%ss in %s", l.noun, label), l.names)
	}
}

// expectedList is a list request and the full names that the model expects it to return.
type expectedList struct {
	request rest.Request
	noun    string
	names   []string
}

// listsOf returns the lists that a check reads for an existing namespace.
func (e *execution) listsOf(n int) (lists []expectedList) {
	for _, k := range []rest.Kind{rest.Tables, rest.Views} {
		var want []string
		for name, t := range e.entries {
			if name.namespace == n && t.kind == k {
				want = append(want, e.fullName(n)+"."+name.name)
			}
		}
		if slices.ContainsFunc(e.watched, func(r resource) bool { return r.kind == k }) {
			lists = append(lists, expectedList{rest.Get(k.Path(e.namespace(n))), string(k), want})
		}
	}
	if _, isNested := parents[n]; !isNested && e.works["create-namespace in a nested namespace"] {
		var want []string
		for child, parent := range parents {
			if parent == n && e.properties[child] != nil {
				want = append(want, e.fullName(child))
			}
		}
		q := rest.Get("/namespaces")
		q.Query = "parent=" + strings.TrimPrefix(rest.NamespacePath(e.namespace(n)), "/namespaces/")
		lists = append(lists, expectedList{q, "namespace", want})
	}
	return lists
}

// fullName returns a namespace's name in the form that checkList compares.
func (e *execution) fullName(n int) string {
	return strings.Join(rest.SplitNamespace(e.namespace(n)), ".")
}

// checkList compares a list with the expected full names. Failed and paginated lists are left to
// other cases.
func (e *execution) checkList(q rest.Request, label string, want []string) {
	if !e.supports(q) {
		return
	}
	body, got := e.readNamespace(q)
	var names []string
	for _, levels := range body.Namespaces {
		names = append(names, strings.Join(levels, "."))
	}
	for _, id := range body.Identifiers {
		names = append(names, strings.Join(append(id.Namespace, id.Name), "."))
	}
	slices.Sort(names)
	slices.Sort(want)
	if got.OK() && body.NextPage == "" && !slices.Equal(names, want) {
		p := e.newProblem(runner.Should, runner.WrongData, "list", fmt.Sprintf("the list of %s contained %.300s; expected %v", label, fmt.Sprint(names), want))
		// Group the problem with that operation's own cases.
		p.facts.Topic, p.wanted = q.Operation().ID, fmt.Sprint(want)
		e.report(p)
	}
}
