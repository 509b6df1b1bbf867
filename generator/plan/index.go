package plan

import "net/http"

// Index looks up operations in constant time. It is valid as long as their IDs, routes and order
// don't change.
type Index struct {
	byID map[string]*Operation
	gets map[string]*Operation // by path, without the names of parameters
}

// NewIndex returns an index of operations whose IDs and routes are unique, like those of a Plan.
func NewIndex(operations []Operation) *Index {
	x := &Index{byID: map[string]*Operation{}, gets: map[string]*Operation{}}
	for i := range operations {
		op := &operations[i]
		x.byID[op.ID] = op
		if op.Method == http.MethodGet {
			x.gets[pathParameter.ReplaceAllString(op.Path, "{}")] = op
		}
	}
	return x
}

// Find returns the operation with the given operationId.
func (x *Index) Find(id string) (Operation, bool) {
	if op := x.byID[id]; op != nil {
		return *op, true
	}
	return Operation{}, false
}

// FindGet returns the GET operation with the given path template, ignoring parameter names.
func (x *Index) FindGet(template string) (Operation, bool) {
	if op := x.gets[pathParameter.ReplaceAllString(template, "{}")]; op != nil {
		return *op, true
	}
	return Operation{}, false
}
