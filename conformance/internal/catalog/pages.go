package catalog

import (
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
)

const (
	listSize = 5   // entries in the lists of the pagination cases
	longList = 105 // exceeds 100, a common query limit
	pageSize = 2
	maxPages = 1000
)

func pageCases() (cases []definition) {
	for operation, fill := range map[string]func(r *caseRun, size int) (rest.Request, []string){
		"listNamespaces": (*caseRun).newNamespaceList,
		"listTables":     func(r *caseRun, size int) (rest.Request, []string) { return r.newObjectList(rest.Tables, size) },
		"listViews":      func(r *caseRun, size int) (rest.Request, []string) { return r.newObjectList(rest.Views, size) },
	} {
		cases = append(cases,
			newCase(operation+"/pages", must, "schema PageToken", "pagination returns every entry once, with at most pageSize entries per page",
				func(r *caseRun) { r.testPages(fill(r, listSize)) }),
			newCase(operation+"/long-list", must, "schema PageToken", "a list of more than 100 entries is complete",
				func(r *caseRun) { r.testLongList(operation, fill) }),
			newCase(operation+"/drop-between-pages", quality, "schema PageToken", "dropping an entry between two pages does not skip other entries",
				func(r *caseRun) { r.testDropBetweenPages(fill(r, listSize)) }),
			newCase(operation+"/no-page-token", must, "schema PageToken", "without pageToken, a single response contains all entries",
				func(r *caseRun) { r.testWithoutPageToken(fill(r, listSize)) }))
	}
	return cases
}

// newNamespaceList creates nested namespaces, and returns their names and a request that lists
// them.
func (r *caseRun) newNamespaceList(size int) (list rest.Request, names []string) {
	parent := r.newNamespace()
	for i := range size {
		names = append(names, r.newChild(parent, fmt.Sprint("n", i)))
	}
	return listChildren(parent), names
}

// newObjectList creates tables or views, and returns their full names and a request that lists
// them.
func (r *caseRun) newObjectList(k rest.Kind, size int) (list rest.Request, names []string) {
	o := r.newName(k)
	var creations []rest.Request
	for i := range size {
		entry := o.sibling(k, fmt.Sprint("n", i))
		names = append(names, entry.fullName())
		creations = append(creations, entry.createRequest(""))
	}
	r.prepareAll(creations)
	return o.listRequest(), names
}

func (o *object) fullName() string { return o.namespace + "." + o.name }

func (o *object) listRequest() rest.Request { return rest.Get(o.kind.Path(o.namespace)) }

func (r *caseRun) testPages(list rest.Request, want []string) {
	pages := r.listPages(addQuery(list, fmt.Sprint("pageSize=", pageSize)), "pageToken=")
	r.expectNames("the pages together", slices.Concat(pages...), want...)
	if len(pages) == 1 {
		r.end(runner.Passf("the server does not paginate (the spec allows this)"))
	}
	for i, page := range pages {
		if len(page) > pageSize {
			r.failf("page %d had %d entries, although pageSize was %d", i+1, len(page), pageSize)
		}
	}
}

// testWithoutPageToken also omits pageSize, because the spec contradicts itself about a pageSize
// without a pageToken.
func (r *caseRun) testWithoutPageToken(list rest.Request, want []string) {
	names, token := r.listPage(list)
	if token != nil {
		r.end(runner.Failf("the response had next-page-token %s; expected null or no token", show(token)).Wantf("null or no token"))
	}
	r.expectNames("the response", names, want...)
}

// testLongList doesn't give its namespaces a dedicated parent, because some servers don't support
// nested namespaces.
func (r *caseRun) testLongList(operation string, fill func(*caseRun, int) (rest.Request, []string)) {
	list, want := listChildren(r.Client.Target.ParentNamespace), []string(nil)
	if operation == "listNamespaces" {
		var creations []rest.Request
		for range longList {
			name := r.NewNamespaceName()
			want = append(want, name)
			creations = append(creations, rest.CreateNamespaceRequest(name, nil))
		}
		r.prepareAll(creations)
	} else {
		list, want = fill(r, longList)
	}
	for _, parameter := range []string{"", "pageToken="} {
		pages := r.listPages(list, parameter)
		found := slices.DeleteFunc(slices.Concat(pages...), func(name string) bool { return !slices.Contains(want, name) })
		if distinct := len(slices.Compact(slices.Sorted(slices.Values(found)))); distinct != longList || len(found) != longList {
			r.failf("the list contained %d of the %d expected names, in %d entries", distinct, longList, len(found))
		}
		if parameter == "" && len(pages) > 1 {
			r.failf("without pageToken, the response had only %d entries; clients that don't paginate miss the rest", len(pages[0]))
		}
	}
}

func (r *caseRun) testDropBetweenPages(list rest.Request, want []string) {
	list = addQuery(list, fmt.Sprint("pageSize=", pageSize))
	first, token := r.listPage(addQuery(list, "pageToken="))
	if token == nil || len(first) == 0 || !slices.Contains(want, first[0]) {
		r.skipf("the server does not paginate (the spec allows this)")
		return
	}
	path := list.Path + "/" + first[0][strings.LastIndex(first[0], ".")+1:]
	if list.Path == "/namespaces" {
		path = rest.NamespacePath(first[0])
	}
	r.prepare(rest.DeleteRequest(path))
	others := r.listPages(list, "pageToken="+url.QueryEscape(fmt.Sprint(token)))
	r.expectNames("the pages together", append(first, slices.Concat(others...)...), want...)
}

func addQuery(q rest.Request, parameter string) rest.Request {
	return withQuery(q, strings.Trim(q.Query+"&"+parameter, "&"))
}

// listAll returns the full names in all pages of a list.
func (r *caseRun) listAll(list rest.Request) []string { return slices.Concat(r.listPages(list, "")...) }

// listPages returns the full names on each page. parameter is the first request's pageToken
// parameter, or "" to omit it.
func (r *caseRun) listPages(list rest.Request, parameter string) (pages [][]string) {
	testsPages := parameter != ""
	for seen := map[string]bool{}; !seen[parameter] && len(pages) < maxPages; {
		seen[parameter] = true
		names, token := r.listPage(addQuery(list, parameter))
		if pages = append(pages, names); token == nil || token == "" && !testsPages {
			return pages
		}
		parameter = "pageToken=" + url.QueryEscape(fmt.Sprint(token))
	}
	r.failf("pagination never ended: page %d pointed to %s", len(pages), rest.Truncate(parameter, maxValue))
	return pages
}

func (r *caseRun) listPage(q rest.Request) (names []string, token any) {
	body := bodyOf(r.succeed(q))
	for _, levels := range rest.AsList(body["namespaces"]) {
		names = append(names, strings.Join(asStrings(levels), "."))
	}
	for _, id := range rest.AsList(body["identifiers"]) {
		names = append(names, fmt.Sprintf("%s.%v", strings.Join(asStrings(rest.AsObject(id)["namespace"]), "."), rest.AsObject(id)["name"]))
	}
	return names, body["next-page-token"]
}
