package runtime

import (
	"slices"
	"sync"

	"github.com/onceberg/onceberg/internal/iceberg"
)

// servedOperations has the operations for which a guard has made a handler or a middleware.
type servedOperations struct {
	mu         sync.RWMutex
	operations []*Operation
	generated  map[*Operation]endpoint // by the counterpart in IcebergOperations
}

func (s *servedOperations) add(e endpoint) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if slices.Contains(s.operations, e.op) {
		return
	}
	s.operations = append(s.operations, e.op)
	if isStandard(e.op) || !e.op.Idempotent {
		return
	}
	if s.generated == nil {
		s.generated = map[*Operation]endpoint{}
	}
	for _, standard := range icebergOperations() {
		if _, hasOne := s.generated[standard]; standard.routeWithoutNames() == e.op.routeWithoutNames() || !hasOne && isMoved(standard, e.op) {
			s.generated[standard] = e
		}
	}
}

// isMoved reports whether op is an element of IcebergOperations under another base path.
func isMoved(standard, op *Operation) bool {
	return iceberg.Identify(op.ID, op.Method, op.Path).ID == standard.ID
}

func (s *servedOperations) list() []*Operation {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return slices.Clone(s.operations)
}

// prefer replaces an element of IcebergOperations by the server's generated operation, whose spec
// may declare more secrets and headers, and whose team may have corrected the rule.
func (s *servedOperations) prefer(e endpoint) endpoint {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if generated, ok := s.generated[e.op]; ok {
		return generated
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
