package codec

import (
	"bytes"
	"cmp"
	"encoding/json"
	"net/http"
	"reflect"
	"slices"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/internal/entry"
)

// This file enforces the parts of an iceberg.Contract that need no application code. It does so at
// run time, so that the templates need to know nothing about single operations.

// contract returns the contract of the request's operation, which is empty for a non-Iceberg API.
func (r *Request) contract() (contract iceberg.Contract, isIceberg bool) {
	if op, ok := r.http.Context().Value(entry.OperationKey{}).(*runtime.Operation); ok {
		return iceberg.ContractOf(op.Method, op.Path)
	}
	return contract, false
}

// isEmptyParent reports whether texts is an empty parent parameter of listNamespaces.
func (p *Parameter) isEmptyParent(texts []string) bool {
	if p.name != "parent" || len(texts) != 1 || texts[0] != "" {
		return false
	}
	contract, _ := p.request.contract()
	return contract.HasParent
}

// checkContract returns the error response for a body that matches its schema but that no catalog
// may accept.
func checkContract(contract iceberg.Contract, body []byte) error {
	mayHaveEmptyName := contract.NewName != "" && (bytes.Contains(body, []byte(`""`)) || bytes.Contains(body, []byte("null")))
	if !contract.ChangesProperties && !mayHaveEmptyName {
		return nil
	}
	fields, _ := propertiesOf(body) // a non-object has no fields
	switch contract.NewName {
	case "namespace":
		return checkLevels("/namespace", fields["namespace"])
	case "name":
		return checkName("/name", fields["name"])
	case "destination":
		destination, _ := propertiesOf(fields["destination"])
		return cmp.Or(checkLevels("/destination/namespace", destination["namespace"]), checkName("/destination/name", destination["name"]))
	}
	return checkProperties(fields)
}

// checkLevels returns a 400 for an empty namespace level. No path can contain one, so clients could
// neither load nor drop the namespace. A namespace with no levels is left to the function, because
// some catalogs treat it as their root.
func checkLevels(pointer string, text json.RawMessage) error {
	var levels []string
	if json.Unmarshal(text, &levels) == nil && slices.Contains(levels, "") {
		return badRequest(nil, "Field %s must not contain an empty level", pointer)
	}
	return nil
}

func checkName(pointer string, text json.RawMessage) error {
	if string(text) == `""` {
		return badRequest(nil, "Field %s must not be empty", pointer)
	}
	return nil
}

// checkProperties returns a 422 if an updateProperties request both sets and removes a property.
func checkProperties(fields map[string]json.RawMessage) error {
	updates, _ := propertiesOf(fields["updates"])
	var removals []string
	_ = json.Unmarshal(fields["removals"], &removals) // stays empty if the field is missing
	for _, name := range removals {
		if updates[name] != nil {
			return runtime.Errorf(http.StatusUnprocessableEntity, "", "Property is in both updates and removals: %s", shorten(name))
		}
	}
	return nil
}

// withEmptyList returns a function's result with an empty array in place of a missing
// iceberg.Contract.List. It modifies a copy, because the function may return the same result to
// several requests.
func withEmptyList(op *runtime.Operation, result any) any {
	contract, _ := iceberg.ContractOf(op.Method, op.Path)
	original := reflect.ValueOf(result)
	if contract.List == "" || original.Kind() != reflect.Pointer || original.Elem().Kind() != reflect.Struct {
		return result
	}
	if field, _ := findField(original, contract.List); !field.IsValid() || !field.IsZero() {
		return result
	}
	complete := reflect.New(original.Type().Elem())
	complete.Elem().Set(original.Elem())
	// The field is a slice, a pointer to one, or a nullable. If an application's spec gives it
	// another type, it stays absent.
	if field, _ := findField(complete, contract.List); json.Unmarshal([]byte("[]"), field.Addr().Interface()) != nil {
		return result
	}
	return complete.Interface()
}
