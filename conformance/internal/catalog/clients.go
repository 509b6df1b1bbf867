package catalog

import (
	"net/http"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
)

// clientCases test responses that the schemas allow, but that a known client cannot use. The requirements come from the
// response classes of PyIceberg 0.12 and from ErrorHandlers of Iceberg 1.11.
func clientCases() (cases []definition) {
	// Only the examples of the spec have these members.
	needs := func(operation, field string, request func(*caseRun) rest.Request) {
		cases = append(cases, newCase(operation+"/client-"+field, quality, "response 200", "an empty "+field+" list is returned as [], as PyIceberg requires",
			func(r *caseRun) {
				// Other cases report a request that fails.
				if got := r.send(request(r)); !got.OK() {
					r.skipf("the request returned %d", got.Status)
				} else if bodyOf(got)[field] == nil {
					r.end(runner.WrongDetail.Failf("the response omitted /%s, which PyIceberg requires even if it is empty", field).WithFacts(runner.Facts{Pointer: "/" + field}))
				}
			}))
	}
	needs("listNamespaces", "namespaces", func(r *caseRun) rest.Request { return listChildren(r.newNamespace()) })
	needs("updateProperties", "missing", func(r *caseRun) rest.Request {
		return propertiesRequest(r.newNamespace(), `{"removals":[],"updates":{"conform.new":"1"}}`)
	})
	for _, k := range []rest.Kind{rest.Tables, rest.Views} {
		needs("list"+kindName(k)+"s", "identifiers", func(r *caseRun) rest.Request { return r.newName(k).listRequest() })
		// The spec's text names only this type. The cases missing-* report other statuses and types.
		want := "NoSuch" + kindName(k) + "Exception"
		for verb, request := range map[string]func(*object) rest.Request{"load": func(o *object) rest.Request { return rest.Get(o.path()) }, "drop": (*object).dropRequest} {
			cases = append(cases, newCase(verb+kindName(k)+"/client-error-type", should, "response 404", "a missing namespace returns "+want+", as the Java client requires",
				func(r *caseRun) {
					r.newNamespace() // a principal without rights makes the case inconclusive
					if got := r.send(request(r.inMissingNamespace(k))); got.Status != http.StatusNotFound {
						r.skipf("the request returned %d", got.Status)
					} else if got.Field("error", "type") == "NoSuchNamespaceException" {
						r.end(runner.WrongDetail.Failf("a missing namespace returned NoSuchNamespaceException, so the Java client's %sExists and drop%s throw instead of returning false", k, kindName(k)))
					}
				}))
		}
	}
	return cases
}
