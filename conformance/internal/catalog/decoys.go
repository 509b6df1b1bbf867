package catalog

import (
	"fmt"
	"net/http"
	"path"
	"strings"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
)

// similarSuffixes produce names that a server will confuse if it compares them with SQL LIKE, by
// prefix, or case-insensitively.
var similarSuffixes = []string{"a_b", "axb", "a_b2", "a", "A_B", "a%"}

var decoyCases = []definition{
	newCase("listNamespaces/similar-parents", must, "", "the list excludes the children of similarly named namespaces", func(r *caseRun) {
		parents := r.newSimilarNamespaces()
		var children []string
		for i, parent := range parents {
			children = append(children, r.newChild(parent, "n"+string(rune('a'+i))))
		}
		for i, parent := range parents {
			r.expectOnly(listChildren(parent), children[i])
		}
	}),
	newCase("listTables/similar-parents", must, "", "the list excludes the tables of similarly named namespaces",
		func(r *caseRun) { r.testSimilarParents(rest.Tables) }),
	newCase("listViews/similar-parents", must, "", "the list excludes the views of similarly named namespaces",
		func(r *caseRun) { r.testSimilarParents(rest.Views) }),
	newCase("dropNamespace/similar-parents", must, "", "similarly named namespaces neither block a drop nor are dropped with it", func(r *caseRun) {
		names := r.newSimilarNamespaces()
		o := r.create(&object{kind: rest.Tables, namespace: names[1], name: "one"})
		for i, name := range names {
			if r.succeed(rest.Get(rest.NamespacePath(name))); i != 1 {
				r.succeed(rest.DeleteRequest(rest.NamespacePath(name)))
				r.expectAbsent(rest.NamespacePath(name), "after it was dropped")
			}
		}
		r.expectStored(o, o.identity())
	}),
	newCase("createNamespace/joined-levels", must, "parameter namespace", `["a","b"] and ["ab"] are different namespaces`, func(r *caseRun) {
		r.end(r.RunOrSkip(func(child *runner.Session) error {
			testJoinedLevels(&caseRun{Session: child, sharedState: r.sharedState})
			return nil // the child's Err has the outcome
		}))
	}),
}

// testJoinedLevels catches servers that join a namespace's levels with a separator that their
// database ignores, as MySQL's default collation does with 0x1F. Each failure has a control, and
// any other problem is left to the basic cases.
func testJoinedLevels(r *caseRun) {
	parent := r.NewNamespaceName()
	nested, joined := r.TrackNamespace(parent+".b"), r.TrackNamespace(parent+"b")
	succeeds := func(q rest.Request) bool { return r.supports(q.Operation().ID) && r.send(q).OK() }
	create := func(name string) rest.Request { return rest.CreateNamespaceRequest(name, nil) }
	drop := func(name string) rest.Request { return rest.DeleteRequest(rest.NamespacePath(name)) }
	loadNested := rest.Get(rest.NamespacePath(nested))
	if !succeeds(create(parent)) || !succeeds(create(nested)) || !succeeds(loadNested) {
		r.skipf("the server could not create and load a nested namespace")
	}
	names := fmt.Sprintf("%s and %s", show(rest.SplitNamespace(nested)), show(rest.SplitNamespace(joined)))
	merged := func(harm runner.Harm, got rest.Response, want, symptom string) {
		failure := harm.Failf("the server treats %s as one namespace: %s", names, symptom).About(got).Wantf("%s", want)
		r.end(failure.WithFacts(runner.Facts{Topic: "joined-levels"}))
	}

	if got := r.send(create(joined)); !got.OK() {
		if succeeds(drop(nested)) && succeeds(create(joined)) {
			merged(runner.WrongData, got, "a success", fmt.Sprintf("creating the second returned %v until the first was dropped", got))
		}
		r.skipf("the server could not create a namespace")
	}
	tableIn := func(namespace string) *object { return &object{kind: rest.Tables, namespace: namespace, name: "one"} }
	if r.supports("loadTable") && succeeds(tableIn(nested).createRequest("")) {
		if got := r.send(rest.Get(tableIn(joined).path())); got.OK() && !succeeds(rest.Get(tableIn(parent).path())) {
			merged(runner.WrongData, got, "404", "a table of the first could be loaded from the second")
		}
	}
	if succeeds(drop(joined)) {
		if got := r.send(loadNested); got.Status == http.StatusNotFound {
			merged(runner.LostData, got, "200", "dropping the second removed the first")
		}
	}
}

// newSimilarNamespaces creates a namespace for each of similarSuffixes and returns the names that
// the server accepted.
func (r *caseRun) newSimilarNamespaces() (names []string) {
	start := r.NewNamespaceName()
	for i, ending := range similarSuffixes {
		name := start + ending
		if i < 2 { // these names are ordinary
			r.prepare(rest.CreateNamespaceRequest(r.TrackNamespace(name), nil))
		} else if r.Err != nil || !r.tryNamespace(name) {
			continue
		}
		names = append(names, name)
	}
	return names
}

// tryNamespace creates a namespace with an unusual name and reports whether the server accepted it.
func (r *caseRun) tryNamespace(name string) bool {
	if r.try(func() { r.requireAddressable("such names", rest.Get(rest.NamespacePath(name))) }).Status != runner.Pass {
		return false
	}
	return r.send(rest.CreateNamespaceRequest(r.TrackNamespace(name), nil)).OK()
}

func (r *caseRun) testSimilarParents(k rest.Kind) {
	var objects []*object
	for i, namespace := range r.newSimilarNamespaces() {
		o := &object{kind: k, namespace: namespace, name: "n" + string(rune('a'+i))}
		if i < 2 {
			r.create(o)
		} else if !r.send(o.createRequest("")).OK() { // may be an invalid directory name
			continue
		}
		objects = append(objects, o)
	}
	for _, o := range objects {
		r.expectOnly(o.listRequest(), o.fullName())
	}
}

// expectOnly fails the case unless name is the list's only entry, with and without pagination.
func (r *caseRun) expectOnly(list rest.Request, name string) {
	r.expectNames("the list", r.listAll(list), name)
	r.expectPages(addQuery(list, "pageSize=1&pageToken="), name)
}

// locationCases create tables at locations that a server will confuse if it compares them by prefix
// or with SQL LIKE.
var locationCases = []definition{
	newCase("createTable/similar-locations", should, createSource, "a location that shares a prefix with another table's location is accepted", func(r *caseRun) {
		first, create := r.locationFactory()
		for _, ending := range []string{"t", "t2", "u2", "u"} {
			o, q := create(ending)
			r.expectApplied(o, r.succeed(q), first.expand(`{"location":"${location}-`+ending+`"}`))
		}
	}),
	newCase("dropTable/similar-locations", should, "", "a purge keeps the files of tables whose locations share its prefix", func(r *caseRun) {
		_, create := r.locationFactory()
		var tables []*object
		for _, ending := range []string{"t_u", "t_u2", "txu"} {
			o, q := create(ending)
			o.update(r.tryFeature("similar locations", q))
			tables = append(tables, o)
		}
		r.tryFeature("purges", withQuery(tables[0].dropRequest(), rest.Purge))
		// Registering a metadata file is the only way to tell whether it still exists.
		canRegister := r.supports("registerTable") && r.register(rest.Tables).afterDrop.OK()
		for _, o := range tables[1:] {
			if r.expectStored(o, o.identity()); canRegister {
				r.prepare(o.dropRequest())
				if got := r.send(o.registerRequest(o.file)); !got.OK() {
					r.lostf("after a table at a similar location was purged, this table's metadata file could not be registered: %v", got)
				}
			}
		}
		if !canRegister {
			r.end(runner.Passf("files were not checked, because the server cannot register a dropped table").Except("files"))
		}
		r.end(runner.Passf("").Except())
	}),
}

// locationFactory creates a table and returns it with a function that builds create requests for
// tables at the same location plus a suffix. It skips the case unless the server honors custom
// locations.
func (r *caseRun) locationFactory() (first *object, create func(ending string) (*object, rest.Request)) {
	first = r.newObject(rest.Tables)
	base := strings.TrimRight(fmt.Sprint(first.metadata["location"]), "/")
	create = func(ending string) (*object, rest.Request) {
		o := first.sibling(rest.Tables, "at_"+ending)
		return o, o.createRequest(`"location":` + encode(base+"-"+ending))
	}
	// The control's location must not have the first one as a prefix, or the bug under test would
	// get it rejected.
	dir, name := path.Split(base)
	control, location := first.sibling(rest.Tables, "control"), dir+"control-"+name
	if control.update(r.tryFeature(customLocations, control.createRequest(`"location":`+encode(location))))["location"] != location {
		r.skipf("the server ignored %s", customLocations)
	}
	return first, create
}
