package rawjson

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
)

// CheckNames returns an error if libraries would disagree about one of an object's known fields.
// encoding/json matches "ID" to "id" and decodes every copy of a duplicate field, whereas Java
// reads only the last exact match.
func CheckNames(text Value, known ...string) error {
	var problem error
	values := make([]Value, len(known))
	err := eachField(text, func(key []byte, value Value) {
		name := string(key)
		switch i := slices.IndexFunc(known, func(k string) bool { return strings.EqualFold(k, name) }); {
		case i < 0:
		case name != known[i]:
			problem = fmt.Errorf("field %q must be spelled %q", name, known[i])
		case values[i] != nil && !bytes.Equal(values[i], value):
			problem = fmt.Errorf("field %q appears twice with different values", name)
		default:
			values[i] = value
		}
	})
	if err != nil {
		return err
	}
	return problem
}
