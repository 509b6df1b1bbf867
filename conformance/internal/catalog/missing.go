package catalog

import (
	"net/http"

	"github.com/onceberg/onceberg/conformance/internal/rest"
)

// inMissingNamespace returns a table or view whose namespace does not exist.
func (r *caseRun) inMissingNamespace(k rest.Kind) *object {
	return &object{kind: k, namespace: r.NewNamespaceName(), name: "one"}
}

// missingCases returns cases that call each operation with the name of a nonexistent namespace,
// table or view.
func missingCases() (cases []definition) {
	add := func(k rest.Kind, missing string, want rejection, requests func(*object) []rest.Request) {
		for i, example := range requests(&object{kind: k, namespace: "n", name: "n"}) {
			name := example.Operation().ID + "/missing-" + missing
			cases = append(cases, newCase(name, must, "response 404", "a missing "+missing+" returns 404", func(r *caseRun) {
				newName := r.newName
				if missing == "namespace" {
					newName = r.inMissingNamespace
				}
				r.expectRejected(requests(newName(k))[i], want)
			}))
		}
	}
	add(rest.Tables, "namespace", noNamespace, func(o *object) []rest.Request {
		namespace, view := rest.NamespacePath(o.namespace), o.sibling(rest.Views, o.name)
		return []rest.Request{
			rest.Get(namespace), head(namespace), rest.DeleteRequest(namespace), listChildren(o.namespace), rest.Get(namespace + "/functions"),
			propertiesRequest(o.namespace, `{"updates":{"conform.new":"1"},"removals":[]}`),
			o.listRequest(), o.createRequest(""), view.listRequest(), view.createRequest(""),
		}
	})
	for _, k := range []rest.Kind{rest.Tables, rest.Views} {
		add(k, string(k), notFound(kindName(k)), func(o *object) []rest.Request {
			return []rest.Request{rest.Get(o.path()), head(o.path()), o.dropRequest(), o.commitRequest("", setProperty), o.renameRequest(o.sibling(k, "two"))}
		})
		add(k, "namespace", notFound(kindName(k), "Namespace"), func(o *object) []rest.Request { return []rest.Request{rest.Get(o.path())} })
	}
	add(rest.Tables, "table", notFound("Table"), func(o *object) []rest.Request {
		return []rest.Request{rest.Post(o.path()+"/unregister", nil), rest.Get(o.path() + "/credentials"), rest.Post(o.path()+"/plan", jsonObject{})}
	})
	add(rest.Tables, "function", rejection{http.StatusNotFound, []string{"NoSuchFunctionException"}, quality}, func(o *object) []rest.Request {
		return []rest.Request{rest.Get(rest.NamespacePath(o.namespace) + "/functions/missing")}
	})
	return cases
}
