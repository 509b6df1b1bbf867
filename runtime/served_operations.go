package runtime

import (
	"slices"
	"sync"
)

// servedOperations has the operations for which a guard has made a handler or a middleware.
type servedOperations struct {
	mu         sync.RWMutex
	operations []*Operation
	generated  map[string]*Operation // by the ID in Iceberg's spec
}

func (s *servedOperations) add(e endpoint) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if slices.Contains(s.operations, e.op) {
		return
	}
	s.operations = append(s.operations, e.op)
	if e.hasRule() && !isStandard(e.op) {
		if s.generated == nil {
			s.generated = map[string]*Operation{}
		}
		s.generated[e.standard.ID] = e.op
	}
}

func (s *servedOperations) list() []*Operation {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return slices.Clone(s.operations)
}

// prefer replaces an element of IcebergOperations by the server's generated operation, whose spec
// may declare more secrets and headers.
func (s *servedOperations) prefer(e endpoint) endpoint {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if op := s.generated[e.standard.ID]; op != nil && op.Idempotent && isStandard(e.op) {
		e.op = op
	}
	return e
}

func isStandard(op *Operation) bool { return slices.Contains(icebergOperations(), op) }

// isSameOperation reports whether two operations are equal, or if one is the other's counterpart in
// IcebergOperations.
func isSameOperation(a, b *Operation) bool {
	return a == b || a.ID == b.ID && (isStandard(a) || isStandard(b))
}

func containsOperation(operations []*Operation, op *Operation) bool {
	return slices.ContainsFunc(operations, func(other *Operation) bool { return isSameOperation(other, op) })
}
