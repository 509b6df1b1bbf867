package catalog

import (
	"net/http"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
)

// clientCases detect responses that are valid under the schemas but break a known client. The
// requirements come from PyIceberg 0.12's response classes and Iceberg 1.11's ErrorHandlers.
func clientCases() (cases []definition) {
	// The spec shows these fields in its examples, but doesn't require them.
	needs := func(operation, field string, request func(*caseRun) rest.Request) {
		cases = append(cases, newCase(operation+"/client-"+field, quality, "response 200", "an empty "+field+" list is returned as [], as PyIceberg requires",
			func(r *caseRun) {
				// A failed request is reported by other cases.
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
		// This is the only error type that the spec's prose names. The missing-* cases report other
		// statuses and types.
		want := "NoSuch" + kindName(k) + "Exception"
		for verb, request := range map[string]func(*object) rest.Request{"load": func(o *object) rest.Request { return rest.Get(o.path()) }, "drop": (*object).dropRequest} {
			cases = append(cases, newCase(verb+kindName(k)+"/client-error-type", should, "response 404", "a missing namespace returns "+want+", as the Java client requires",
				func(r *caseRun) {
					r.newNamespace() // inconclusive if the principal lacks permission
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
