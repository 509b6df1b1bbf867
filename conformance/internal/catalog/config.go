package catalog

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/generated"
)

var configCases = []definition{
	newCase("getConfig/endpoint-format", must, "schema CatalogConfig", "each endpoint is a method, a space and a path", testEndpointFormat),
	newCase("getConfig/endpoints-exist", must, "schema CatalogConfig", "the server implements each advertised endpoint", testEndpointsExist),
	newCase("getConfig/missing-warehouse", should, "response 404", "an unknown warehouse gets 404", func(r *caseRun) {
		q := withQuery(r.Client.ConfigRequest(), "warehouse=conform_missing")
		if got := r.send(q); got.OK() || got.Status == http.StatusBadRequest {
			r.skipf("the server ignores the name of the warehouse, or needs another form of name")
		}
		r.refuse(q, refusal{http.StatusNotFound, []string{"NoSuchWarehouseException"}, quality})
	}),
	newCase("listNamespaces/invalid-token", should, "response 401", "an invalid token gets 401", func(r *caseRun) {
		if r.Client.Token == "" {
			r.skipf("the run has no token")
		}
		switch got := r.Send(get("/namespaces"), rest.SendOptions{Token: "invalid", Note: "invalid token"}); {
		case got.Err != nil:
			r.end(got.Err)
		case got.OK():
			r.skipf("the server does not check tokens")
		case !got.IsCallerSpecific():
			r.failf("with an invalid token, listNamespaces gets %v; want 401, 403 or 419", got)
		}
	}),
}

var (
	endpointFormat = regexp.MustCompile(`^(GET|HEAD|POST|PUT|PATCH|DELETE|OPTIONS) \S+$`)
	pathParameter  = regexp.MustCompile(`\{[^/]+\}`)
)

// testEndpointFormat accepts unknown paths, because servers have extensions. It refuses other spellings of the spec's
// paths, because clients compare the text.
func testEndpointFormat(r *caseRun) {
	endpoints := asStrings(bodyOf(r.succeed(r.Client.ConfigRequest()))["endpoints"])
	if endpoints == nil {
		r.skipf("the configuration has no endpoints")
	}
	simplify := func(endpoint string) string {
		return pathParameter.ReplaceAllString(strings.NewReplacer("/{prefix}", "", " /", " ").Replace(endpoint), "*")
	}
	for _, endpoint := range endpoints {
		if !endpointFormat.MatchString(endpoint) {
			r.failf("the endpoint %q is not a method, one space and a path", endpoint)
		}
		for _, op := range generated.Operations {
			if simplify(endpoint) == simplify(op.Endpoint()) && !slices.Contains(endpoints, op.Endpoint()) {
				r.failf("clients do not recognize the endpoint %q; want %q", endpoint, op.Endpoint())
			}
		}
	}
}

// testEndpointsExist calls each advertised operation for a missing namespace, or with an incomplete body.
func testEndpointsExist(r *caseRun) {
	var missing []string
	namespace := rest.NamespacePath(r.NewNamespaceName())
	r.OnResponse = nil // the responses of a router belong to no operation
	for _, op := range generated.Operations {
		template, hasPrefix := strings.CutPrefix(op.Path, "/v1/{prefix}")
		if !hasPrefix || !r.Client.Advertises(op) {
			continue
		}
		template = strings.Replace(template, "/namespaces/{namespace}", namespace, 1)
		q := rest.Request{Method: op.Method, Path: pathParameter.ReplaceAllString(template, "missing")}
		if op.Method == http.MethodPost {
			q.Body = members{}
		}
		got := r.Send(q, rest.SendOptions{})
		if r.end(got.Err); isMissingRoute(op, got) {
			missing = append(missing, fmt.Sprintf("%s (%d)", op.ID, got.Status))
		}
	}
	if len(missing) > 0 {
		r.failf("by the configuration, clients expect operations that the server lacks: %s", strings.Join(missing, ", "))
	}
}
