package catalog

import (
	"net/http"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
)

var namespaceCases = []definition{
	newCase("createNamespace/create", must, "", "a namespace is created without the optional properties", func(r *caseRun) {
		name := r.NewNamespaceName()
		r.expectNamespace(r.succeed(rest.CreateNamespaceRequest(name, nil)), name)
		r.succeed(rest.Get(rest.NamespacePath(name)))
	}),
	newCase("createNamespace/exists", must, "response 409", "creating an existing namespace returns 409", func(r *caseRun) {
		name := r.newNamespace()
		r.expectRejected(rest.CreateNamespaceRequest(name, map[string]string{"conform.new": "1"}), alreadyExists)
		r.expectProperties(name, `{"conform.new":null}`)
	}),
	newCase("createNamespace/nested", must, "parameter namespace", "a nested namespace is loaded with the advertised separator", func(r *caseRun) {
		child := r.newChild(r.newNamespace(), "child")
		r.expectNamespace(r.succeed(rest.Get(rest.NamespacePath(child))), child)
	}),
	newCase("createNamespace/invalid-json", should, "response 400", "invalid JSON returns 400", func(r *caseRun) {
		r.expectRejected(rest.Post("/namespaces", rest.RawBody(`{"namespace":[`)), badRequest)
	}),
	newCase("createNamespace/no-name", should, "response 400", "a request without the namespace returns 400", func(r *caseRun) {
		r.expectRejected(rest.Post("/namespaces", jsonObject{"properties": jsonObject{}}), badRequest)
	}),
	newCase("loadNamespaceMetadata/load", must, "", "the response contains the namespace's name", func(r *caseRun) {
		name := r.newNamespace()
		r.expectNamespace(r.succeed(rest.Get(rest.NamespacePath(name))), name)
	}),
	newCase("loadNamespaceMetadata/separator", must, "parameter namespace", "%1F is accepted as well as the advertised separator", func(r *caseRun) {
		child := r.newChild(r.newNamespace(), "child")
		q := rest.Get(rest.NamespacePath(child))
		q.UnitSeparator = true
		r.expectNamespace(r.succeed(q), child)
	}),
	newCase("namespaceExists/exists", must, "response 204", "HEAD finds an existing namespace", func(r *caseRun) {
		r.succeed(head(rest.NamespacePath(r.newNamespace())))
	}),
	newCase("listNamespaces/list", must, "", "the list contains a newly created namespace", func(r *caseRun) {
		r.expectListed(r.newNamespace(), listChildren(r.Client.Target.ParentNamespace))
	}),
	newCase("listNamespaces/empty-parent", should, "", "an empty parent selects the top level", func(r *caseRun) {
		r.expectListed(rest.SplitNamespace(r.newNamespace())[0], withQuery(listChildren(""), "parent="))
	}),
	newCase("listNamespaces/top-level", must, "", "without a parent, the list excludes nested namespaces", func(r *caseRun) {
		child := r.newChild(r.newNamespace(), "child")
		if slices.Contains(r.listAll(listChildren("")), child) {
			r.failf("the top-level list contained nested namespace %s", child)
		}
	}),
	newCase("listNamespaces/parent", must, "", "the list contains the parent's direct children, with their full names", func(r *caseRun) {
		parent := r.newNamespace()
		a, b := r.newChild(parent, "a"), r.newChild(parent, "ab")
		grandchild := r.newChild(a, "c")
		r.expectNames("the list of namespaces in "+parent, r.listAll(listChildren(parent)), a, b)
		r.expectNames("the list of namespaces in "+a, r.listAll(listChildren(a)), grandchild)
	}),
	newCase("listNamespaces/no-children", must, "", "a parent without children returns an empty list", func(r *caseRun) {
		r.expectNames("the list", r.listAll(listChildren(r.newNamespace())))
	}),
	newCase("dropNamespace/drop", must, "", "a dropped namespace is gone, and its name can be reused", func(r *caseRun) {
		name := r.newNamespace()
		r.succeed(rest.DeleteRequest(rest.NamespacePath(name)))
		r.expectAbsent(rest.NamespacePath(name), "after it was dropped")
		r.succeed(rest.CreateNamespaceRequest(name, nil))
	}),
	// The spec doesn't say whether a namespace that contains only namespaces counts as empty.
	newCase("dropNamespace/has-namespace", quality, "response 409", "dropping a namespace that has a child namespace returns 409", func(r *caseRun) {
		parent := r.newNamespace()
		child := r.newChild(parent, "child")
		r.expectRejected(rest.DeleteRequest(rest.NamespacePath(parent)), notEmpty)
		r.succeed(rest.Get(rest.NamespacePath(child)))
	}),
}

var propertyCases = []definition{
	newCase("createNamespace/properties", must, "response 200", "the properties in the response are stored", func(r *caseRun) {
		name := r.NewNamespaceName()
		properties := map[string]string{"conform.old": "1", "conform.text": `ü 雪 "a" \`}
		got := r.tryFeature(namespaceProperties, rest.CreateNamespaceRequest(name, properties))
		if rest.AsObject(bodyOf(got)["properties"])["conform.old"] == nil {
			r.skipf("the server did not store %s", namespaceProperties)
		}
		r.expectProperties(name, encode(properties))
	}),
	newCase("updateProperties/set", must, "", "updates add and replace properties, and keep the others", func(r *caseRun) {
		got := r.updateProperties(`{"updates":{"conform.old":"2","conform.new":"1"}}`, `{"conform.old":"2","conform.new":"1","conform.kept":"1"}`)
		r.expectContent("in the response", got, `{"updated":["conform.old","conform.new"]}`)
	}),
	newCase("updateProperties/remove", must, "", "removals delete only the listed properties", func(r *caseRun) {
		got := r.updateProperties(`{"removals":["conform.old"]}`, `{"conform.old":null,"conform.kept":"1"}`)
		r.expectNames("/removed in the response", asStrings(got["removed"]), "conform.old")
	}),
	newCase("updateProperties/set-and-remove", must, "", "one request sets and removes properties", func(r *caseRun) {
		r.updateProperties(`{"removals":["conform.old"],"updates":{"conform.new":"1"}}`, `{"conform.old":null,"conform.new":"1"}`)
	}),
	newCase("updateProperties/missing-list", must, "schema UpdateNamespacePropertiesResponse", "the missing list contains only the removals that were not found",
		func(r *caseRun) {
			got := r.updateProperties(`{"removals":["conform.absent"],"updates":{"conform.new":"1"}}`, `{"conform.new":"1"}`)
			if missing := asStrings(got["missing"]); len(missing) > 0 { // the list is optional
				r.expectNames("/missing in the response", missing, "conform.absent")
			}
		}),
	newCase("updateProperties/same-key", must, "response 422", "a key in both updates and removals returns 422", func(r *caseRun) {
		name := r.newNamespaceWithProperties()
		r.expectRejected(propertiesRequest(name, `{"removals":["conform.old"],"updates":{"conform.old":"2","conform.new":"1"}}`),
			rejection{status: http.StatusUnprocessableEntity})
		r.expectProperties(name, `{"conform.old":"1","conform.new":null}`)
	}),
}

const namespaceProperties = "namespace properties"

// newChild creates a nested namespace and returns its full name.
func (r *caseRun) newChild(parent, level string) string {
	name := r.TrackNamespace(parent + "." + level)
	r.tryFeature("nested namespaces", rest.CreateNamespaceRequest(name, nil))
	return name
}

// listChildren returns a request that lists the children of parent, or the top-level namespaces if
// parent is "".
func listChildren(parent string) rest.Request {
	if parent == "" {
		return rest.Get("/namespaces")
	}
	return withQuery(rest.Get("/namespaces"), "parent="+strings.TrimPrefix(rest.NamespacePath(parent), "/namespaces/"))
}

// expectListed fails the case unless the list contains name. It tries several times, because other
// cases drop namespaces concurrently, which can shift entries between pages.
func (r *caseRun) expectListed(name string, list rest.Request) {
	for range 3 {
		if slices.Contains(r.listAll(list), name) {
			return
		}
	}
	r.failf("the list did not contain %s", name)
}

func (r *caseRun) expectNamespace(got rest.Response, name string) {
	if levels := bodyOf(got)["namespace"]; !slices.Equal(asStrings(levels), rest.SplitNamespace(name)) {
		r.inspect(got)
		wanted := show(rest.SplitNamespace(name))
		failure := runner.Failf("/namespace in the response was %s; expected %s", show(levels), wanted).Wantf("%s", wanted)
		r.end(failure.WithFacts(runner.Facts{Pointer: "/namespace"}))
	}
}

func (r *caseRun) loadProperties(namespace string) jsonObject {
	return rest.AsObject(bodyOf(r.prepare(rest.Get(rest.NamespacePath(namespace))))["properties"])
}

func (r *caseRun) expectProperties(namespace string, pattern any) {
	r.expectContent("in the reloaded namespace's properties", r.loadProperties(namespace), pattern)
}

func propertiesRequest(namespace, body string) rest.Request {
	return rest.Post(rest.NamespacePath(namespace)+"/properties", parse(body))
}

// newNamespaceWithProperties creates a namespace with the properties conform.old and conform.kept.
// It skips the case if the server doesn't store namespace properties.
func (r *caseRun) newNamespaceWithProperties() string {
	name := r.NewNamespaceName()
	r.tryFeature(namespaceProperties, rest.CreateNamespaceRequest(name, map[string]string{"conform.old": "1", "conform.kept": "1"}))
	if r.loadProperties(name)["conform.old"] == nil {
		r.skipf("the server did not store %s", namespaceProperties)
	}
	return name
}

// updateProperties updates a new namespace, checks its properties against pattern, and returns the
// response body.
func (r *caseRun) updateProperties(body, pattern string) jsonObject {
	name := r.newNamespaceWithProperties()
	got := r.succeed(propertiesRequest(name, body))
	r.expectProperties(name, pattern)
	r.inspect(got)
	return bodyOf(got)
}
