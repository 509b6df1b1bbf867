package runtime

import (
	"fmt"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/internal/wire/pathtemplate"
	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/pathmatch"
	"github.com/onceberg/onceberg/runtime/internal/redact"
)

// endpoint is an operation that a server serves, with the data that the guard derives from it.
type endpoint struct {
	op *Operation
	// standard holds op's rule or, if it has none, only the path after the prefix. It is nil
	// without a guard.
	standard *iceberg.Operation
	// route is the same for an element of IcebergOperations and its generated counterpart.
	route string
	// responses is nil without a guard.
	responses *redact.Policy
	// isAlwaysReadable is true if no outcome is ever sealed. That holds for Iceberg's own
	// operations, as opposed to a team's additions and non-Iceberg APIs; see keyed_outcome.go.
	isAlwaysReadable bool
}

func newEndpoint(op *Operation) endpoint {
	standard := iceberg.Identify(op.ID, op.Method, op.Path)
	recognized, _, _ := iceberg.Recognize(op.Method, op.Path)
	isKeyedInSpec := standard.IsKnown() || (recognized.IsKnown() && recognized.Effect != iceberg.NoChange)
	isAlwaysReadable := isKeyedInSpec && !op.isAlwaysSealed()
	if op.Rule != nil {
		// An invalid rule resolves to an opaque one, so the error can be ignored.
		declared, _ := iceberg.Declared(*op.Rule).Resolve(op.Method, op.Path, op.Status)
		standard.Path = declared.Path
		standard.Rule = declared.Rule
	}
	if standard.Effect == iceberg.NoChange { // no subrequest can verify such a request
		standard.Rule = iceberg.Rule{}
	}
	policy := policyOf(op)
	policy.HidesSettings = isAlwaysReadable || standard.ReturnsObject()
	return endpoint{op, &standard, op.routeWithoutNames(), policy, isAlwaysReadable}
}

// rule returns the operation's rule, or nil if the guard doesn't know how to load its object. The
// rule's effect may still be unknown.
func (e endpoint) rule() *iceberg.Rule {
	if !e.standard.HasLoad() {
		return nil
	}
	return &e.standard.Rule
}

// escapedPath returns the request's encoded path, in which "+" means a space; see
// iceberg.EscapedPath.
func escapedPath(r *http.Request) string { return iceberg.EscapedPath(r) }

// pathOf returns the request's encoded path without Config.BasePath.
func (g *Guard) pathOf(r *http.Request) string { return g.withoutBase(escapedPath(r)) }

// withoutBase removes Config.BasePath from an encoded path, in any spelling that a router may accept.
// It returns other paths unchanged, because http.StripPrefix may already have removed it.
func (g *Guard) withoutBase(escaped string) string {
	if len(g.base) == 0 {
		return escaped
	}
	for _, spelling := range []string{escaped, path.Clean(escaped), path.Clean(pathmatch.SlashDecoder.Replace(escaped))} {
		segments := strings.Split(spelling, "/")[1:]
		if len(segments) <= len(g.base) {
			continue
		}
		if _, ok := pathmatch.MatchEnd(g.base, segments[:len(g.base)]); ok {
			return "/" + strings.Join(segments[len(g.base):], "/")
		}
	}
	return escaped
}

// refuseAmbiguity panics if a base path could make the guard authorize the wrong operation or ignore
// a key.
func (g *Guard) refuseAmbiguity(routes []route) {
	if g.cfg.BasePath != "" {
		return
	}
	for i, long := range routes {
		if long.HasPrefix || !strings.Contains(long.Tail[0], "{") { // only a parameter can match the base path
			continue
		}
		for _, short := range routes[i+1:] {
			isAuthorized := g.cfg.Authorize != nil && short.op != configOperation
			isAtRisk := isAuthorized || long.op.Idempotent || short.op.Idempotent
			if isAtRisk && long.op.Method == short.op.Method && len(long.Tail) > len(short.Tail) && long.Captures(short.Suffix) {
				panic(fmt.Sprintf(`runtime: under a base path, %s looks like %s; set Config.BasePath, to "/" if there is none`,
					short.op.Endpoint(), long.op.Path))
			}
		}
	}
}

// expectedErrorType returns the error type that Iceberg clients expect from op for status, or an
// empty string. op may be nil.
func expectedErrorType(op *Operation, status int) string {
	if op == nil {
		return ""
	}
	contract, _ := iceberg.ContractOf(op.Method, op.Path)
	return contract.DefaultType(status)
}

// route is an operation with its path template.
type route struct {
	endpoint
	pathtemplate.Suffix
}

// routeTable looks up operations by path suffix.
type routeTable struct {
	list []route // in order of precedence
	// byMethod holds the positions in list. Its patterns are reversed, because the base path is unknown.
	byMethod map[string]*pathmatch.Index
}

func newRoutes(operations []*Operation) *routeTable {
	routes := &routeTable{byMethod: map[string]*pathmatch.Index{}}
	for _, op := range operations {
		routes.list = append(routes.list, route{newEndpoint(op), pathtemplate.NewSuffix(op.Path)})
		routes.byMethod[op.Method] = &pathmatch.Index{}
	}
	slices.SortStableFunc(routes.list, func(a, b route) int { return a.Compare(b.Suffix) })
	for i, r := range routes.list {
		var pattern []string
		for _, text := range slices.Backward(r.Tail) {
			if strings.ContainsAny(text, "{%") { // route.match checks the segment
				text = pathmatch.Wildcard
			}
			pattern = append(pattern, text)
		}
		routes.byMethod[r.op.Method].Add(i, pattern)
	}
	return routes
}

// find returns a request's operation and path parameters, or nil. It also matches the variations
// that routers commonly accept, because keys on those requests must not be ignored.
func (routes *routeTable) find(method, escaped string) (*endpoint, []pathmatch.Value) {
	if routes.byMethod[method] == nil && method != http.MethodHead {
		return nil, nil
	}
	if op, values := routes.findExact(method, escaped); op != nil {
		return op, values
	}
	if clean := path.Clean("/" + escaped); clean != escaped {
		return routes.find(method, clean)
	}
	if method == http.MethodHead {
		if op, values := routes.find(http.MethodGet, escaped); op != nil {
			return op, values
		}
	}
	// Gin and gorilla/mux route by the decoded path.
	if decoded := pathmatch.SlashDecoder.Replace(escaped); decoded != escaped {
		return routes.find(method, decoded)
	}
	return nil, nil
}

// findExact is like find, but tries no variations.
func (routes *routeTable) findExact(method, escaped string) (*endpoint, []pathmatch.Value) {
	index := routes.byMethod[method]
	if index == nil {
		return nil, nil
	}
	segments := pathmatch.AppendSegments(make([]string, 0, 16), escaped)[1:]
	reversed := append(make([]string, 0, 16), segments...)
	slices.Reverse(reversed)
	if strings.Contains(escaped, "%") {
		for i, segment := range reversed {
			reversed[i], _ = url.PathUnescape(segment)
		}
	}

	candidates := index.AppendMatches(make([]int, 0, 8), reversed)
	slices.Sort(candidates)
	for _, i := range candidates {
		r := &routes.list[i]
		if values, ok := r.match(segments); ok {
			return &r.endpoint, values
		}
	}
	return nil, nil
}

// match returns the path parameters, preferring the shortest prefix.
func (r *route) match(segments []string) ([]pathmatch.Value, bool) {
	values, ok := pathmatch.MatchEnd(r.Tail, segments)
	if !ok || !r.HasPrefix {
		return values, ok
	}
	segments = segments[:len(segments)-len(r.Tail)]
	for start := len(segments); start >= 0; start-- {
		before, ok := pathmatch.MatchEnd(r.Head, segments[:start])
		// Without a head, the prefix starts at the first segment.
		isPrefixTooShort := len(r.Head) == 0 && start > 0
		if !ok || isPrefixTooShort {
			continue
		}
		if start < len(segments) {
			before = append(before, pathmatch.Value{Name: "prefix", Raw: strings.Join(segments[start:], "/")})
		}
		if len(before) == 0 {
			return values, true
		}
		return append(before, values...), true
	}
	return nil, false
}

// servedOperations tracks the operations for which a guard has created a handler or middleware.
type servedOperations struct {
	mu         sync.RWMutex
	operations []*Operation
	paths      []string                // of GET operations; append-only
	generated  map[*Operation]endpoint // by counterpart in IcebergOperations
	table      *routeTable             // built lazily by routes

	// These maps are keyed by endpoint.route.
	inMiddleware map[string]bool
	inRouter     map[string]bool
	inHandler    map[string]*Operation
	handlers     map[string][]*guardedHandler // of generated APIs
	// implemented holds the endpoints whose generated handlers have a function.
	implemented map[string]bool
	// hasDeclared is true once generated code has listed its functions, even if it has none.
	hasDeclared bool
	// lastDeclared is the latest such list, which belongs to the API whose routes are being built.
	lastDeclared []string
}

func newServedOperations() servedOperations {
	return servedOperations{
		generated: map[*Operation]endpoint{}, inHandler: map[string]*Operation{}, inRouter: map[string]bool{},
		inMiddleware: map[string]bool{}, implemented: map[string]bool{}, handlers: map[string][]*guardedHandler{},
	}
}

func (s *servedOperations) markImplemented(endpoints []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.hasDeclared = true
	s.lastDeclared = endpoints
	for _, text := range endpoints {
		s.implemented[text] = true
	}
}

// hasInner reports whether the application created a Middleware or generated handler for e. A
// handler without a function generally doesn't count, because the application may still serve the
// operation with its own handler.
func (s *servedOperations) hasInner(e endpoint) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.inMiddleware[e.route] {
		return true
	}
	op := s.inHandler[e.route]
	if op == nil {
		return false
	}
	return op.isKeyedNonIceberg() || s.implemented[op.Endpoint()]
}

// hasOnlyOtherVersion reports whether e's route has generated handlers, but neither one for e's own
// operation nor a Middleware.
func (s *servedOperations) hasOnlyOtherVersion(e endpoint) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	isOwn := func(h *guardedHandler) bool { return isSameOperation(h.op, e.op) }
	return !s.inMiddleware[e.route] && len(s.handlers[e.route]) > 0 && !slices.ContainsFunc(s.handlers[e.route], isOwn)
}

// isIn reports whether the application created a Middleware or an adapter's Protect for e.
func (s *servedOperations) isIn(l entry.Layer, e endpoint) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return (l == entry.InMiddleware && s.inMiddleware[e.route]) || (l == entry.InRouter && s.inRouter[e.route])
}

// isLeftToMiddleware reports whether e has no function, and the application created a Middleware
// for it.
func (s *servedOperations) isLeftToMiddleware(e endpoint) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.inMiddleware[e.route] && !s.implemented[e.op.Endpoint()]
}

// lacksFunction reports whether generated code has declared its functions and has none for op.
func (s *servedOperations) lacksFunction(op *Operation) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.hasDeclared && !s.implemented[op.Endpoint()]
}

func (s *servedOperations) add(e endpoint, l entry.Layer) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch l {
	case entry.InHandler:
		s.inHandler[e.route] = e.op
	case entry.InMiddleware:
		s.inMiddleware[e.route] = true
	case entry.InRouter:
		s.inRouter[e.route] = true
	}
	if slices.Contains(s.operations, e.op) {
		return
	}
	s.operations = append(s.operations, e.op)
	s.table = nil
	s.paths = append(s.paths, pathsOfGET(e.op)...)
	if isStandard(e.op) || !e.op.Idempotent {
		return
	}
	for _, standard := range icebergTable {
		_, hasOne := s.generated[standard]
		isFirstWithID := !hasOne && standard.ID == e.standard.ID // it may have another base path
		hasSameRoute := standard.Method == e.op.Method && iceberg.IsSamePath(standard.Path, e.op.Path)
		if isFirstWithID || hasSameRoute {
			s.generated[standard] = e
		}
	}
}

func (s *servedOperations) addGenerated(h *guardedHandler) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.handlers[h.route] = append(s.handlers[h.route], h)
	h.isUnimplemented = s.hasDeclared && !slices.Contains(s.lastDeclared, h.op.Endpoint())
}

// onlyHandlerOf returns e's generated handler. It returns nil if the operation has no function, if
// its API leaves the config endpoint to the application, or if it is served by several APIs with
// their own configs.
func (s *servedOperations) onlyHandlerOf(e endpoint) *guardedHandler {
	s.mu.RLock()
	defer s.mu.RUnlock()
	handlers := s.handlers[e.route]
	if len(handlers) == 0 || !handlers[0].hasConfig || !s.implemented[handlers[0].op.Endpoint()] {
		return nil
	}
	belongsToOtherAPI := func(h *guardedHandler) bool { return h.separatorSource != handlers[0].separatorSource }
	if slices.ContainsFunc(handlers, belongsToOtherAPI) {
		return nil
	}
	return handlers[0]
}

func (s *servedOperations) list() []*Operation {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return slices.Clone(s.operations)
}

// routes returns the route table for all operations. It is cached, because every rejected keyed
// request needs it.
func (s *servedOperations) routes() *routeTable {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.table == nil {
		s.table = newRoutes(s.operations)
	}
	return s.table
}

// prefer replaces an element of IcebergOperations with the server's generated operation, whose spec
// may declare more secrets and headers, and whose rule the application may have corrected.
func (s *servedOperations) prefer(e endpoint) endpoint {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if generated, ok := s.generated[e.op]; ok {
		return generated
	}
	return e
}

func isStandard(op *Operation) bool { return slices.Contains(icebergTable, op) }

// isSameOperation reports whether a and b are identical, or one is the other's counterpart in
// IcebergOperations.
func isSameOperation(a, b *Operation) bool {
	if a == b {
		return true
	}
	if a.ID != b.ID {
		return false
	}
	return isStandard(a) || isStandard(b)
}

func containsOperation(operations []*Operation, op *Operation) bool {
	return slices.ContainsFunc(operations, func(other *Operation) bool { return isSameOperation(other, op) })
}

// warnAboutOtherPackage logs each served operation that Config lists only by its counterpart in
// another package. It must wait for the first request, because a guard may serve several packages.
func (g *Guard) warnAboutOtherPackage() {
	served := g.served.list()
	for setting, listed := range map[string][]*Operation{"ReadOnly": g.cfg.ReadOnly, "RequireKey": g.cfg.RequireKey} {
		for _, op := range listed {
			wasMeant := func(other *Operation) bool {
				isCounterpart := other.ID == op.ID || other.routeWithoutNames() == op.routeWithoutNames()
				return isCounterpart && !containsOperation(listed, other)
			}
			if !containsOperation(served, op) && slices.ContainsFunc(served, wasMeant) {
				g.cfg.Logger.Warn("Config."+setting+" lists an operation from a different generated package, which has no effect; "+
					"use the operation from the package that you serve", "operation", op.ID)
			}
		}
	}
}

// PathsOfGET implements subrequest.Routes.
func (s *servedOperations) PathsOfGET() []string {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.paths
}

func pathsOfGET(operations ...*Operation) (paths []string) {
	for _, op := range operations {
		if op.Method == http.MethodGet {
			paths = append(paths, op.Path)
		}
	}
	return paths
}
