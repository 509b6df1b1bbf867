package repair

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/internal/extension"
	"github.com/onceberg/onceberg/generator/internal/spelling"
	"github.com/onceberg/onceberg/generator/oapi"
)

func isScalar(n *document.Node) bool {
	return slices.Contains([]string{"string", "integer", "number"}, typeOf(n))
}

// convertToEnums turns a $ref to a scalar type with a sibling enum or const into a standalone enum.
func (r *repairer) convertToEnums() {
	r.WalkSchemas(func(_ document.Pointer, n *document.Node) {
		ref, _ := unwrap(n)
		target := r.Resolve(ref)
		if target == ref { // the schema has no $ref
			return
		}

		addsValues := spelling.ListedValues(n) != nil && spelling.ListedValues(target) == nil
		if addsValues && isScalar(target) {
			n.Delete("$ref", "allOf")
			for _, keyword := range []string{"type", "format", "nullable"} {
				if target.Has(keyword) && !n.Has(keyword) {
					n.Set(keyword, target.Get(keyword).Clone())
				}
			}
		}
	})
}

// markEnums records the values of each enum that can become typed Go constants.
func (r *repairer) markEnums() {
	r.WalkSchemas(func(_ document.Pointer, n *document.Node) {
		values := document.NewArray()
		for _, value := range spelling.ListedValues(n) {
			switch {
			case typeOf(n) == "string" && slices.Contains([]document.Kind{document.String, document.Number, document.Bool}, value.Kind):
				text := document.NewString(value.Text)
				text.SetPosition(value) // for its x-go-name
				values.Items = append(values.Items, text)
			case isScalar(n) && value.Kind == document.Number:
				values.Items = append(values.Items, value.Clone())
			}
		}
		if len(values.Items) > 0 {
			n.Set(extension.Enum, values)
		}
	})
}

// nameEnumValues names an enum's constants. Punctuation is spelled out if values differ only in
// that.
func (t *componentNamer) nameEnumValues(enum document.Field) {
	values := slices.Clone(enum.Value.Get(extension.Enum).Elements())
	slices.SortFunc(values, func(a, b *document.Node) int { return strings.Compare(a.Text, b.Text) })
	values = slices.CompactFunc(values, func(a, b *document.Node) bool { return a.Text == b.Text })
	count := map[string]int{}
	constants := document.NewObject()
	defaultSuffix := func(value *document.Node) string { return cmp.Or(t.goNameOf(value), valueName(value.Text, false)) }
	for _, value := range values {
		count[defaultSuffix(value)]++
	}

	owner := field{oapi.TypeName(enum.Name), enum.Value, document.SchemaPointer(enum.Name)}
	for _, value := range values {
		wanted := owner.name + defaultSuffix(value)
		end := cmp.Or(t.goNameOf(value), valueName(value.Text, count[defaultSuffix(value)] > 1))
		name := t.claim(owner.name+end, "Value")
		constants.Set(name, value)
		t.claimConstant(owner, value.Text, wanted, name == wanted)
	}
	enum.Value.Delete(extension.Enum)
	enum.Value.Set(extension.Constants, constants)
}

var symbolNames = map[rune]string{
	'+': "Plus", '-': "Minus", '*': "Star", '/': "Slash", '.': "Dot", ',': "Comma", ':': "Colon", ';': "Semicolon", '_': "Underscore",
	'<': "Less", '>': "Greater", '=': "Equal", '!': "Not", '&': "And", '|': "Or", '#': "Hash", '%': "Percent", '$': "Dollar",
	'@': "At", '?': "Question", '~': "Tilde", '^': "Caret", ' ': "Space", '\t': "Tab", '\n': "Newline",
}

// valueName returns the suffix of a constant's name, such as InProgress for IN_PROGRESS or APlus
// for A+. If exact is true, it preserves upper case and also spells out the symbols between words.
func valueName(value string, exact bool) string {
	if !exact && value == strings.ToUpper(value) {
		value = strings.ToLower(value)
	}
	isSymbol := func(c rune) bool { return !unicode.IsLetter(c) && !unicode.IsDigit(c) }
	var name strings.Builder
	for rest := value; rest != ""; {
		end := strings.IndexFunc(rest+" ", isSymbol)
		if end > 0 {
			word := []rune(rest[:end])
			word[0] = unicode.ToUpper(word[0])
			if idiomatic := oapi.IdiomaticName(string(word)); strings.EqualFold(idiomatic, string(word)) {
				word = []rune(idiomatic)
			}
			name.WriteString(string(word))
		}
		next := strings.TrimLeftFunc(rest[end:], isSymbol)
		symbols := rest[end : len(rest)-len(next)]
		isBetweenWords := end > 0 && next != ""
		isDotBeforeDigit := isBetweenWords && symbols == "." && unicode.IsDigit(rune(next[0]))
		if exact || !isBetweenWords || isDotBeforeDigit {
			for _, symbol := range symbols {
				name.WriteString(cmp.Or(symbolNames[symbol], fmt.Sprintf("U%04X", symbol)))
			}
		}
		rest = next
	}
	return cmp.Or(name.String(), "Empty")
}
