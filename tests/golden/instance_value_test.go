package golden

import (
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"pgregory.net/rapid"

	"github.com/onceberg/onceberg/generator/document"
)

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }

// randomObject returns an object with all required properties, some optional ones, and some that
// the schema doesn't declare.
func (in instances) randomObject(t *rapid.T, parts []*document.Node, depth int) any {
	o := object{known: map[string]any{}, unknown: map[string]any{}}
	properties, required := map[string][]*document.Node{}, map[string]bool{}
	for _, p := range parts {
		for name, property := range p.Get("properties").Members() {
			properties[name] = append(properties[name], property)
		}
		for _, name := range p.Get("required").Strings() {
			required[name] = true
		}
	}
	for _, name := range slices.Sorted(maps.Keys(required)) {
		if len(properties[name]) == 0 {
			o.known[name] = randomValue(t, 1)
		}
	}
	for _, name := range sortedKeys(properties) {
		if required[name] || depth < optionalDepth && rapid.Bool().Draw(t, "has "+name) {
			o.known[name] = in.draw(t, mergeSchemas(properties[name]), depth+1)
		}
	}
	in.addUndeclared(t, o, parts, properties, depth)
	return o
}

// mergeSchemas combines schemas with allOf.
func mergeSchemas(schemas []*document.Node) *document.Node {
	if len(schemas) == 1 {
		return schemas[0]
	}
	all := document.NewArray()
	all.Items = schemas
	return document.NewObject("allOf", all)
}

// addUndeclared adds random properties that the schema doesn't declare. A receiver must keep them
// if the schema has additionalProperties or declares no properties at all.
func (in instances) addUndeclared(t *rapid.T, o object, parts []*document.Node, properties map[string][]*document.Node, depth int) {
	var values *document.Node
	closed, open := false, len(properties) == 0
	for _, p := range parts {
		switch extra := p.Get("additionalProperties"); {
		case extra == nil:
		case extra.Kind == document.Object && len(extra.Fields) > 0:
			values = extra
		case extra.Kind == document.Object || extra.True():
			open = true
		default:
			closed = true
		}
		for range p.Get("patternProperties").Members() {
			open = true
		}
	}
	names := rapid.SliceOfNDistinct(memberName(properties, in.otherCase), 0, 2, rapid.ID[string]).Draw(t, "entries")
	for _, name := range names {
		if _, taken := o.known[name]; taken || properties[name] != nil {
			continue
		}
		switch {
		case closed || depth > optionalDepth:
		case values != nil:
			o.known[name] = in.draw(t, values, depth+1)
		case open:
			o.known[name] = randomValue(t, 1)
		default:
			o.unknown[name] = randomValue(t, 1)
		}
	}
}

// memberName generates names for undeclared properties. With otherCase, some differ from a declared
// name only in case.
func memberName(properties map[string][]*document.Node, otherCase bool) *rapid.Generator[string] {
	return rapid.Custom(func(t *rapid.T) string {
		if names := sortedKeys(properties); otherCase && len(names) > 0 && rapid.Bool().Draw(t, "other case") {
			return strings.Map(swapCase, rapid.SampledFrom(names).Draw(t, "name"))
		}
		return rapid.SampledFrom([]string{"", "x-unknown", "größe", "表", "a.b", "a/b~c", "with space", `"quoted"`, "\u2028", "null", "union"}).Draw(t, "name")
	})
}

func swapCase(r rune) rune {
	if unicode.IsUpper(r) {
		return unicode.ToLower(r)
	}
	return unicode.ToUpper(r)
}

func (in instances) randomArray(t *rapid.T, parts []*document.Node, depth int) any {
	items := firstKeyword(parts, "items")
	leading := firstKeyword(parts, "prefixItems").Elements()
	least := integerValue(firstKeyword(parts, "minItems"))
	most := max(least, len(leading)+2)
	if depth > optionalDepth {
		most = least
	}
	out := []any{}
	for i := range rapid.IntRange(least, most).Draw(t, "length") {
		switch {
		case i < len(leading):
			out = append(out, in.draw(t, leading[i], depth+1))
		case items != nil && items.Kind == document.Object:
			out = append(out, in.draw(t, items, depth+1))
		default:
			out = append(out, randomValue(t, 1))
		}
	}
	return out
}

// integerValue returns the value of an integer keyword such as minItems, or 0 if n is nil.
func integerValue(n *document.Node) int {
	if n == nil {
		return 0
	}
	i, _ := strconv.Atoi(n.Text)
	return i
}

// texts are strings that buggy decoders and encoders tend to mangle.
var texts = []string{"", "main", "ü", "表", "🧊", "a\u0000b", "\u2028\u2029", `"\/`, "<&>", " space ", "0", "null", "9007199254740993", strings.Repeat("long ", 60)}

// integers includes values that don't fit in a float64 or an int32.
var integers = []int64{0, 1, -1, 42, 9007199254740993, -9007199254740993, 9223372036854775807, -9223372036854775808}

func randomScalar(t *rapid.T, kind, format string) any {
	switch kind {
	case "boolean":
		return rapid.Bool().Draw(t, "boolean")
	case "integer":
		i := rapid.OneOf(rapid.SampledFrom(integers), rapid.Int64()).Draw(t, "integer")
		switch format {
		case "int32":
			i = int64(int32(i))
		case "uint64":
			return json.Number(strconv.FormatUint(uint64(i), 10))
		}
		return json.Number(strconv.FormatInt(i, 10))
	case "number":
		return randomNumber(t, format)
	}
	return rapid.OneOf(rapid.SampledFrom(texts), rapid.String()).Draw(t, "string")
}

// randomNumber returns a random number, which may exceed the range or precision of a float64 if the
// schema has no format.
func randomNumber(t *rapid.T, format string) json.Number {
	if format == "" && rapid.Bool().Draw(t, "exact") {
		return rapid.SampledFrom([]json.Number{"9007199254740993", "0.12345678901234567890123", "-1e400", "100", "1.50"}).Draw(t, "number")
	}
	f := rapid.OneOf(rapid.SampledFrom([]float64{0, -1, 0.1, 1e21, 1e-7, 1.7976931348623157e308}), rapid.Float64Range(-1e9, 1e9)).Draw(t, "number")
	return json.Number(strconv.FormatFloat(f, 'g', -1, 64))
}

// randomValue returns a random value of a random type.
func randomValue(t *rapid.T, depth int) any {
	most := 7
	if depth <= 0 {
		most = 4
	}
	switch rapid.IntRange(0, most).Draw(t, "anything") {
	case 0:
		return nil
	case 1:
		return randomScalar(t, "boolean", "")
	case 2:
		return randomScalar(t, "integer", "")
	case 3:
		return randomNumber(t, "")
	case 4:
		return randomScalar(t, "string", "")
	case 5:
		return []any{}
	case 6:
		return []any{randomValue(t, depth-1)}
	default:
		return map[string]any{randomScalar(t, "string", "").(string): randomValue(t, depth-1)}
	}
}
