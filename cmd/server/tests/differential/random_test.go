//go:build interop

package differential

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
)

type object = map[string]any

// random generates random JSON values.
type random struct{ *rand.Rand }

func (r random) oneIn(n int) bool { return r.IntN(n) == 0 }

func (r random) pick(values ...any) any {
	if len(values) == 0 {
		return nil
	}
	return values[r.IntN(len(values))]
}

// mostly returns usual, or occasionally one of the others.
func (r random) mostly(usual any, others ...any) any {
	if r.oneIn(8) {
		return r.pick(others...)
	}
	return usual
}

// some returns between least and most values.
func (r random) some(least, most int, value func() any) []any {
	values := make([]any, least+r.IntN(most-least+1))
	for i := range values {
		values[i] = value()
	}
	return values
}

func encode(value any) string {
	text, err := json.Marshal(value)
	if err != nil {
		panic(err)
	}
	return string(text)
}

func decode[T any](text string) (value T) {
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()
	if err := decoder.Decode(&value); err != nil {
		panic(err)
	}
	return value
}

func number(value any) int64 {
	n, _ := strconv.ParseInt(fmt.Sprint(value), 10, 64)
	return n
}

func elements(value any) []any {
	list, _ := value.([]any)
	return list
}

// fieldValues returns the named field of each object in a list.
func fieldValues(list any, name string) []any {
	values := []any{}
	for _, element := range elements(list) {
		values = append(values, element.(object)[name])
	}
	return values
}

// objectsIn returns all objects in a value, in a fixed order.
func objectsIn(value any) (found []object) {
	if o, ok := value.(object); ok {
		found = append(found, o)
		for _, name := range slices.Sorted(maps.Keys(o)) {
			found = append(found, objectsIn(o[name])...)
		}
	}
	for _, element := range elements(value) {
		found = append(found, objectsIn(element)...)
	}
	return found
}

var unusualValues = decode[[]any](`[null, null, true, "", "x", "main", "1", "\u0000", 0, -1, 1, 2, 4, 1000, 1.0, 2147483647, 2147483648,
	9223372036854775807, -9223372036854775808, [], {}, [null], [1], ["\u0000"], {"k": 1}]`)

// damage corrupts one field of a JSON document, and describes the change.
func (r random) damage(text string) (damaged, change string) {
	root := decode[object](text)
	var owners []object
	var names []string
	for _, o := range objectsIn(root) {
		for _, name := range slices.Sorted(maps.Keys(o)) {
			owners, names = append(owners, o), append(names, name)
		}
	}
	i := r.IntN(len(names))
	owner, name := owners[i], names[i]
	word, isString := owner[name].(string)
	switch list, choice := elements(owner[name]), r.IntN(10); {
	case choice == 0:
		owner[strings.ToUpper(name)] = owner[name]
		fallthrough
	case choice == 1:
		delete(owner, name)
	case choice < 4 && isString:
		owner[name] = strings.ToUpper(word)
	case choice < 5 && len(list) > 0:
		owner[name] = append(list, r.pick(list...))
	default:
		owner[name] = r.pick(unusualValues...)
	}
	return encode(root), fmt.Sprintf("%.40s=%.60s", name, encode(owner[name]))
}
