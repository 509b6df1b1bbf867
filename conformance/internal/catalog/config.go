package catalog

import (
	"bytes"
	"cmp"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
	"github.com/onceberg/onceberg/generated"
)

var configCases = []definition{
	newCase("getConfig/endpoint-format", must, "schema CatalogConfig", "every advertised endpoint is an HTTP method, a space and a path", testEndpointFormat),
	newCase("getConfig/endpoints-exist", must, "schema CatalogConfig", "the server implements every advertised endpoint", testEndpointsExist),
	newCase("getConfig/endpoints-complete", quality, "schema CatalogConfig", "implemented operations are advertised", testEndpointsComplete),
	newCase("getConfig/missing-warehouse", should, "response 404", "an unknown warehouse returns 404", func(r *caseRun) {
		q := withQuery(r.Client.ConfigRequest(), "warehouse=conform_missing")
		if got := r.send(q); got.OK() || got.Status == http.StatusBadRequest {
			r.skipf("the server ignored the warehouse name, or expects a different format")
		}
		r.expectRejected(q, rejection{http.StatusNotFound, []string{"NoSuchWarehouseException"}, quality})
	}),
	newCase("listNamespaces/invalid-token", should, "response 401", "an invalid token returns 401", func(r *caseRun) {
		if !r.Client.Target.HasCredentials() {
			r.skipf("needs --token or --credential")
		}
		switch got := r.Send(rest.Get("/namespaces"), rest.SendOptions{InvalidCredentials: true, Note: "invalid token"}); {
		case got.Err != nil:
			r.end(got.Err)
		case got.OK():
			r.skipf("the server accepted an invalid token, so it does not authenticate requests")
		case !got.IsCallerSpecific():
			r.end(runner.Failf("with an invalid token, listNamespaces returned %v; expected 401, 403 or 419", got).Wantf("401, 403 or 419"))
		}
	}),
}

var (
	endpointFormat = regexp.MustCompile(`^(GET|HEAD|POST|PUT|PATCH|DELETE|OPTIONS) \S+$`)
	pathParameter  = regexp.MustCompile(`\{[^/]+\}`)
)

// testEndpointFormat accepts unknown paths, since servers may have extensions, but fails on
// alternative spellings of the spec's paths, since clients compare endpoints as strings.
func testEndpointFormat(r *caseRun) {
	endpoints := asStrings(bodyOf(r.succeed(r.Client.ConfigRequest()))["endpoints"])
	if endpoints == nil {
		r.skipf("/v1/config lists no endpoints")
	}
	simplify := func(endpoint string) string {
		return pathParameter.ReplaceAllString(strings.NewReplacer("/{prefix}", "", " /", " ").Replace(endpoint), "*")
	}
	for _, endpoint := range endpoints {
		if !endpointFormat.MatchString(endpoint) {
			r.failf("endpoint %q is not an HTTP method, one space and a path", endpoint)
		}
		for _, op := range generated.Operations {
			if strings.Contains(op.Path, "{prefix}") && simplify(endpoint) == simplify(op.Endpoint()) && !slices.Contains(endpoints, op.Endpoint()) {
				r.end(runner.Failf("clients do not recognize endpoint %q; expected %q", endpoint, op.Endpoint()).Wantf("%q", op.Endpoint()))
			}
		}
	}
}

func testEndpointsExist(r *caseRun) {
	missing := slices.DeleteFunc(slices.Clone(r.routes.missingOperations(r.Session)), func(id string) bool { return !r.Client.Advertises(generated.FindOperation(id)) })
	r.Calls = slices.Clone(r.routes.calls)
	r.end(r.routes.err)
	switch {
	case len(missing) == 0:
	case r.Client.Config.Endpoints == nil:
		r.end(runner.RefusedRequest.Failf("/v1/config lists no endpoints, so clients assume the default set, but the server does not implement %s",
			strings.Join(missing, ", ")).With(missing...))
	default:
		r.end(runner.RefusedRequest.Failf("the server advertises but does not implement %s", strings.Join(missing, ", ")).With(missing...))
	}
}

// testEndpointsComplete probes the read operations that clients call only if they are advertised.
func testEndpointsComplete(r *caseRun) {
	o := r.newObject(rest.Tables)
	r.OnResponse = nil // don't check a router's responses against operation schemas
	for _, q := range []rest.Request{head(rest.NamespacePath(o.namespace)), head(o.path()), rest.Get(rest.Views.Path(o.namespace))} {
		if op := q.Operation(); !r.Client.Advertises(op) {
			// Only a 204 counts for HEAD: without a HEAD handler, routers return GET's 200.
			if got := r.Send(q, rest.SendOptions{}); got.Status == http.StatusNoContent || bodyOf(got)["identifiers"] != nil {
				r.failf("%s worked, but is not advertised in /v1/config, so clients won't call it", op.ID)
			}
		}
	}
}

// routeProbe discovers which operations the server has no handler for.
type routeProbe struct {
	once    sync.Once
	missing []string
	calls   []rest.Call // requests to the missing operations
	err     error       // from the first request that got no response
}

// missingOperations returns the operations that the run is allowed to call but the server doesn't
// implement. The first call probes each operation with a nonexistent namespace or an incomplete
// body.
func (p *routeProbe) missingOperations(s *runner.Session) []string {
	p.once.Do(func() { s.WithChild("routes", p.probe) })
	return p.missing
}

// isUnsupportedOperation reports whether got has the error type that the spec's example uses for an
// unimplemented operation.
func isUnsupportedOperation(got rest.Response) bool {
	return got.ErrorType() == "UnsupportedOperationException"
}

func (p *routeProbe) probe(s *runner.Session) {
	s.MayRepeatAll = true
	send := func(q rest.Request) rest.Response {
		got := s.Send(q, rest.SendOptions{})
		p.err = cmp.Or(p.err, s.Conclude(got.Err))
		return got
	}
	namespace := rest.NamespacePath(s.NewNamespaceName())
	// A 404 proves that a handler is missing only if the server responds differently to unknown
	// paths and to missing resources.
	unknownPath := send(rest.Get(namespace + "/conform-unknown"))
	isLikeUnknownPath := func(got rest.Response) bool {
		return got.Status == http.StatusNotFound && got.Status == unknownPath.Status && bytes.Equal(got.Body, unknownPath.Body)
	}
	isDistinct := !isLikeUnknownPath(send(rest.Get(namespace)))
	for _, op := range generated.Operations {
		template, hasPrefix := strings.CutPrefix(op.Path, "/v1/{prefix}")
		if !hasPrefix || s.RequireAdvertised(op.ID) != nil {
			continue
		}
		template = strings.Replace(template, "/namespaces/{namespace}", namespace, 1)
		q := rest.Request{Method: op.Method, Path: pathParameter.ReplaceAllString(template, "missing")}
		if op.Method == http.MethodPost {
			q.Body = jsonObject{}
		}
		if got := send(q); got.Status == http.StatusMethodNotAllowed || got.Status == http.StatusNotImplemented ||
			got.Status == http.StatusNotAcceptable && !slices.Contains(mayBeUnsupported, op.ID) && isUnsupportedOperation(got) ||
			isDistinct && op.Method != http.MethodHead && isLikeUnknownPath(got) {
			p.missing, p.calls = append(p.missing, op.ID), append(p.calls, s.Calls[len(s.Calls)-1])
		}
	}
}
