package runtime

import (
	"net/http"
	"slices"
	"sync"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/runtime/internal/entry"
)

// servedOperations tracks the operations for which a guard has created a handler or middleware.
type servedOperations struct {
	mu         sync.RWMutex
	operations []*Operation
	paths      []string                // of GET operations; append-only
	generated  map[*Operation]endpoint // by counterpart in IcebergOperations
	table      routeTable              // built lazily by routes

	// These maps are keyed by endpoint.route.
	inMiddleware map[string]bool
	inHandler    map[string]*Operation
	handlers     map[string][]*guardedHandler // of generated APIs
	// implemented holds the endpoints whose generated handlers have a function.
	implemented map[string]bool
}

func newServedOperations() servedOperations {
	return servedOperations{
		generated: map[*Operation]endpoint{}, inHandler: map[string]*Operation{},
		inMiddleware: map[string]bool{}, implemented: map[string]bool{}, handlers: map[string][]*guardedHandler{},
	}
}

// DeclareEndpoints tells the guard which generated operations have a function, in the form of
// Operation.Endpoint. Protect leaves these operations to their generated handlers. Generated code
// calls it, so a server need not. On a nil Guard it does nothing.
func (g *Guard) DeclareEndpoints(endpoints []string) {
	if g != nil {
		g.served.markImplemented(endpoints)
	}
}

func (s *servedOperations) markImplemented(endpoints []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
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
	return op.needsPrincipal() || s.implemented[op.Endpoint()]
}

// lacksFunction reports whether generated code has declared its functions and has none for op.
func (s *servedOperations) lacksFunction(op *Operation) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return len(s.implemented) > 0 && !s.implemented[op.Endpoint()]
}

func (s *servedOperations) add(e endpoint, l entry.Layer) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch l {
	case entry.InHandler:
		s.inHandler[e.route] = e.op
	case entry.InMiddleware:
		s.inMiddleware[e.route] = true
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
func (s *servedOperations) routes() routeTable {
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
