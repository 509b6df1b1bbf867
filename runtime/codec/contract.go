package codec

import (
	"encoding/json"
	"net/http"
	"reflect"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/internal/entry"
)

// This file applies the parts of an iceberg.Contract that need no code of the team. It does so at run time, so that
// the generated code of earlier releases has them too.

// contract returns the contract of the request's operation. It is empty for the operations of other APIs.
func (r *Request) contract() (contract iceberg.Contract) {
	if op, ok := r.http.Context().Value(entry.OperationKey{}).(*runtime.Operation); ok {
		contract, _ = iceberg.ContractOf(op.Method, op.Path)
	}
	return contract
}

// isEmptyParent reports whether the texts of a query parameter are an empty parent of listNamespaces.
func (p *Parameter) isEmptyParent(texts []string) bool {
	return len(texts) == 1 && texts[0] == "" && p.name == "parent" && p.request.contract().HasParent
}

// checkProperties returns a 422 if the valid body of an updateProperties request both sets and removes a property.
func (r *Request) checkProperties(body []byte) error {
	if !r.contract().ChangesProperties {
		return nil
	}
	var members, updates map[string]json.RawMessage // the fields of a struct would also match names in another case
	var removals []string
	_ = json.Unmarshal(body, &members) // a member that is missing or has another type stays empty
	_ = json.Unmarshal(members["updates"], &updates)
	_ = json.Unmarshal(members["removals"], &removals)
	for _, name := range removals {
		if updates[name] != nil {
			return runtime.Errorf(http.StatusUnprocessableEntity, "", "Property is in both updates and removals: %s", shorten(name))
		}
	}
	return nil
}

// withEmptyList returns the result of a function with an empty array in place of a missing iceberg.Contract.List.
// It changes only a copy, because the function may return the same result to several requests.
func withEmptyList(op *runtime.Operation, result any) any {
	contract, _ := iceberg.ContractOf(op.Method, op.Path)
	original := reflect.ValueOf(result)
	if contract.List == "" || original.Kind() != reflect.Pointer || original.Elem().Kind() != reflect.Struct {
		return result
	}
	complete := reflect.New(original.Type().Elem())
	complete.Elem().Set(original.Elem())
	if field, _ := findMember(complete, contract.List); field.IsValid() && field.IsZero() {
		// The field is a slice, a pointer to one, or a nullable. If a team's spec has given it another type, it stays absent.
		if json.Unmarshal([]byte("[]"), field.Addr().Interface()) == nil {
			return complete.Interface()
		}
	}
	return result
}
