package matrix

import (
	"cmp"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/labstack/echo/v4"

	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/generator"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/codec"
	"github.com/onceberg/onceberg/runtime/echov4"
	"github.com/onceberg/onceberg/spec"
)

// ownSpec is an application's variant of the Iceberg spec, as analyzed by the generator.
type ownSpec struct {
	version    string
	operations []*runtime.Operation
	// unimplemented lists the routes that are in the spec but that the server doesn't implement.
	unimplemented []*route
	// hasConsistentReads sets Config.ConsistentReads, which lets a derived rule allow a second run.
	hasConsistentReads bool
}

// renamedSuffix is appended to every operationId in the /v2 spec.
const renamedSuffix = "Renamed"

// movedToV2 returns the Iceberg spec with every operation renamed and every catalog path moved
// under /v2. Clients still read the configuration from /v1/config.
func movedToV2() string {
	text := regexp.MustCompile(`operationId: \w+`).ReplaceAllString(string(spec.Document()), "${0}"+renamedSuffix)
	return strings.ReplaceAll(text, "/v1/{prefix}", "/v2/{prefix}")
}

// newSpec returns the operations that the generator would emit for a spec. The generator's own
// tests cover the emitted Go code.
func newSpec(t *testing.T, version, text string, config generator.Config) *ownSpec {
	t.Helper()
	config.Spec = "spec.yaml"
	a, err := generator.Settings{Config: config}.Analyze([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	s := &ownSpec{version: version}
	for _, planned := range a.Plan.Operations {
		op := &runtime.Operation{
			ID: planned.ID, Method: planned.Method, Path: planned.Path, Status: planned.Status,
			Idempotent: planned.Idempotent, StateUnknown: planned.StateUnknown, Headers: planned.Headers,
		}
		if op.Idempotent {
			rule := planned.Rule
			op.KeyHeader = a.Plan.KeyHeader
			op.Rule = &runtime.Rule{Effect: cmp.Or(rule.Effect, "unknown"), Name: rule.Name, Load: rule.Load, UUID: rule.UUID, Returns: rule.Returns}
		}
		for _, secret := range planned.Secrets {
			op.Secrets = append(op.Secrets, runtime.Secret(secret))
		}
		s.operations = append(s.operations, op)
	}
	return s
}

// with returns a copy of e whose server uses this spec.
func (s *ownSpec) with(e *entry) *entry {
	changed := *e
	changed.spec = s
	return &changed
}

// In the following methods, a nil s stands for the unmodified Iceberg spec.

// base returns the version prefix of the catalog's paths.
func (s *ownSpec) base() string {
	if s == nil {
		return "/v1"
	}
	return s.version
}

// operationsOr returns the spec's operations, or usual if s is nil.
func (s *ownSpec) operationsOr(usual []*runtime.Operation) []*runtime.Operation {
	if s == nil {
		return usual
	}
	return s.operations
}

// listNamespaces lets the guard check whether the handlers still accept a caller.
var listNamespaces = &route{"GET", "/v1/{prefix}/namespaces", namespaces, func(*catalog, call) reply { return success(`"namespaces":[["n"]]`) }}

// routes returns the server's routes by pattern, such as "GET /v1/config".
func (s *ownSpec) routes() map[string]*route {
	served := map[string]*route{}
	for _, rt := range append(slices.Collect(maps.Values(routes)), listNamespaces) {
		if s == nil || !slices.Contains(s.unimplemented, rt) {
			served[rt.method+" "+strings.Replace(rt.path, "/v1/{prefix}", s.base()+"/{prefix}", 1)] = rt
		}
	}
	return served
}

var parameter = regexp.MustCompile(`\{[\w-]+\}`)

func (n *node) generatedHandler() http.Handler {
	if n.spec == nil {
		return generated.Handler(n.api(), n.guard)
	}
	return codec.NewRouter(n.generatedRoutes())
}

func (n *node) register(e *echo.Echo) {
	if n.spec == nil {
		generated.Register(e, n.api(), n.guard)
	} else {
		echov4.Register(e, n.generatedRoutes())
	}
}

// generatedRoutes builds the routes that generated code would contain for the node's spec. The
// handlers pass JSON through unchanged.
func (n *node) generatedRoutes() []codec.Route {
	served := map[string]*route{}
	for pattern, rt := range n.spec.routes() {
		served[parameter.ReplaceAllString(pattern, "{}")] = rt
	}
	table, isImplemented := codec.NewRouteTable(n.spec.operations), map[*runtime.Operation]bool{}
	for _, op := range n.spec.operations {
		rt, names := served[parameter.ReplaceAllString(op.Endpoint(), "{}")], parameter.FindAllString(op.Path, -1)
		isImplemented[op] = rt != nil
		table.Add(op, n.guard, func(w http.ResponseWriter, r *http.Request) error {
			switch {
			case rt == routes["getConfig"]:
				success(`"idempotency-key-lifetime":"` + runtime.FormatDuration(n.guard.Lifetime()) + `"`).write(w)
				return nil
			case rt == nil:
				return runtime.NotImplemented(op)
			}
			in := call{rt, runtime.RawPathValue(r.Context(), strings.Trim(names[len(names)-1], "{}")), r.Header.Get("Authorization"), must(runtime.ReadBody(r)), ""}
			body, err := n.call(r.Context(), in)
			if err == nil {
				reply{status: op.Status, body: body}.write(w)
			}
			return err
		})
	}
	// Generated code makes this call to tell Protect which operations are implemented.
	n.guard.DeclareEndpoints(codec.Endpoints(n.spec.operations, isImplemented))
	return table.Routes()
}
