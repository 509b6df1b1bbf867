package document

import (
	"cmp"
	"math/big"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// structureKeywords are the keywords that describe how a value is composed.
var structureKeywords = []string{
	"properties", "required", "additionalProperties", "patternProperties", "items", "prefixItems", "allOf", "anyOf", "oneOf",
	"if", "then", "else", "dependentSchemas", "unevaluatedItems",
}

// HasStructure reports whether a schema describes how its values are composed, with keywords such
// as properties or oneOf.
func (n *Node) HasStructure() bool { return slices.ContainsFunc(structureKeywords, n.Has) }

// normalize fixes sloppy but unambiguous notation, such as an unquoted version number.
func (d *Document) normalize() {
	walkObjects("spec", "", d.Root, func(object string, _ Pointer, n *Node) {
		n.deleteFields(func(f Field) bool {
			valueType := fieldType(object, f.Name)
			isComment := isProse(f.Name) && f.Name != "example"
			canBeText := valueType == "" || valueType == "string"
			if isComment && canBeText {
				*f.Value = Node{Kind: String, Text: strings.Map(printable, f.Value.Text)}
			}
			normalizeValue(valueType, f.Value)

			// A key without a value, such as "properties:", is the same as a missing key.
			lacksValue := f.Value.Kind == Null && f.Value.loadErr == nil
			rejectsNull := kindOf(valueType) != 0
			return lacksValue && rejectsNull && f.Name != "$ref"
		})
		switch object {
		case "schema":
			normalizeSchema(n)
		case "parameter":
			if n.Has("in") && !n.Has("schema") && !n.Has("content") {
				n.Set("schema", NewObject("type", "string"))
			}
		case "responses":
			for status := range n.Members() {
				if upper := strings.ToUpper(status); statusKey.MatchString(upper) && !n.Has(upper) {
					n.Rename(status, upper)
				}
			}
		}
	})
}

// printable is a strings.Map function that drops characters that aren't allowed in Go comments.
func printable(r rune) rune {
	const byteOrderMark = '\ufeff'
	isUnprintable := unicode.IsControl(r) && !unicode.IsSpace(r)
	if isUnprintable || r == byteOrderMark {
		return -1
	}
	return r
}

// normalizeValue converts a value to the JSON type that OpenAPI requires if YAML inferred another.
func normalizeValue(valueType string, n *Node) {
	switch {
	case valueType == "string" && n.isNumberOrBool():
		n.Kind = String
	case valueType == "number" || valueType == "count":
		convertToNumber(n)
		if valueType == "count" {
			n.Text = strings.TrimSuffix(n.Text, ".0")
		}
	case n.Kind == Null && valueType == "type":
		n.Kind = String
		n.Text = "null"
	case n.Kind == Null && slices.Contains([]string{"schema", "media type", "response"}, valueType):
		n.Kind = Object
	case valueType == "type":
		for _, item := range n.Items {
			normalizeValue(valueType, item)
		}
	}
	if element, isCollection := elementType(valueType); isCollection {
		for _, value := range n.Members() {
			normalizeValue(element, value)
		}
		for _, item := range n.Items {
			normalizeValue(element, item)
		}
	}
}

// decimal captures the sign, integer part, fraction and exponent of a YAML number.
var decimal = regexp.MustCompile(`^(?:\+|(-))?0*([0-9]*)(?:(\.[0-9]+)|\.)?([eE][+-]?[0-9]{1,2})?$`)

// convertToNumber converts a string such as 089, .5 or 0x1F to a JSON number. As in YAML 1.2, a
// leading zero does not mean octal.
func convertToNumber(n *Node) {
	text := strings.ReplaceAll(n.Str(), "_", "")
	if parts := decimal.FindStringSubmatch(text); parts != nil && strings.ContainsAny(strings.TrimSuffix(text, parts[4]), "0123456789") {
		n.Kind = Number
		n.Text = parts[1] + cmp.Or(parts[2], "0") + parts[3] + parts[4]
	} else if integer, ok := new(big.Int).SetString(text, 0); ok {
		n.Kind = Number
		n.Text = integer.String()
	}
}

func normalizeSchema(n *Node) {
	if list := n.Get("type").Elements(); len(list) == 1 {
		n.Set("type", list[0])
	}
	types := n.Get("type").Strings()
	allowsNumbers := slices.Contains(types, "integer") || slices.Contains(types, "number")
	if allowsNumbers && !slices.Contains(types, "string") {
		singleValues := []*Node{n.Get("const"), n.Get("exclusiveMinimum"), n.Get("exclusiveMaximum")}
		for _, value := range slices.Concat(n.Get("enum").Elements(), singleValues) {
			convertToNumber(value)
		}
	}
	if strings.EqualFold(n.Get("maximum").Str(), ".inf") {
		n.Delete("maximum")
	}
	if strings.EqualFold(n.Get("minimum").Str(), "-.inf") {
		n.Delete("minimum")
	}
	// Older JSON Schema drafts declare a tuple as an array of items.
	if items := n.Get("items"); items != nil && items.Kind == Array && !n.Has("prefixItems") {
		n.Rename("items", "prefixItems")
	}

	// Resolve ignores the siblings of a $ref, so extra properties need an allOf.
	if ref := n.Get("$ref"); ref != nil && n.HasStructure() {
		n.Delete("$ref")
		if !n.Has("allOf") {
			n.Set("allOf", NewArray())
		}
		n.Get("allOf").Items = slices.Insert(n.Get("allOf").Items, 0, NewObject("$ref", ref))
	}
}
