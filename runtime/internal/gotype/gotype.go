// Package gotype describes how the Go types of generated models map to JSON. The decoder of
// requests and the encoder of responses share these descriptions, which are computed once for each
// type.
package gotype

import (
	"encoding"
	"encoding/json"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// Kind is a group of Go types that map to JSON in the same way.
type Kind uint8

// The kinds. The decoder and the encoder pass values of the kind Other to encoding/json.
const (
	Other    Kind = iota
	Raw           // json.RawMessage
	Union         // a generated struct that only stores its JSON text
	Nullable      // nullable.Nullable
	Pointer
	Bool
	Int
	Uint
	Float  // float64
	Number // json.Number
	String
	Slice
	Map // with keys of the type string
	Struct
)

// Type describes a Go type.
type Type struct {
	Kind Kind
	Go   reflect.Type
	// Elem is the type in a pointer, a nullable, a slice or a map.
	Elem *Type
	// Fields are the fields of a struct that hold a member.
	Fields []Field
	// Additional is the map for the undeclared members of a struct, or nil.
	Additional *Field
}

// Field is a field of a struct.
type Field struct {
	Name      string // of the member; it needs no escapes
	Index     int
	Type      *Type
	OmitEmpty bool
}

// StringMap is the most frequent type of maps. Callers handle it without reflection.
var StringMap = reflect.TypeFor[map[string]string]()

var described sync.Map // reflect.Type to *Type

// Of returns the description of a type. It is safe for concurrent use.
func Of(goType reflect.Type) *Type {
	t, ok := described.Load(goType)
	if !ok {
		t, _ = described.LoadOrStore(goType, describe(goType, map[reflect.Type]*Type{}))
	}
	return t.(*Type)
}

// Field returns the field for a member, or nil.
func (t *Type) Field(name []byte) *Field {
	for i := range t.Fields {
		if t.Fields[i].Name == string(name) {
			return &t.Fields[i]
		}
	}
	return nil
}

// describe returns the description of a type. seen is needed because a type may contain itself.
func describe(goType reflect.Type, seen map[reflect.Type]*Type) *Type {
	if t := seen[goType]; t != nil {
		return t
	}
	t := &Type{Kind: kindOf(goType), Go: goType}
	seen[goType] = t
	switch t.Kind {
	case Pointer, Nullable, Slice, Map:
		t.Elem = describe(goType.Elem(), seen)
	case Struct:
		if !t.addFields(seen) {
			t.Kind = Other
		}
	}
	return t
}

func kindOf(t reflect.Type) Kind {
	switch {
	case t == reflect.TypeFor[json.RawMessage]():
		return Raw
	case t == reflect.TypeFor[json.Number]():
		return Number
	case t.Kind() == reflect.Map && t.PkgPath() == "github.com/oapi-codegen/nullable":
		return Nullable
	case hasOwnEncoding(t):
		return generatedKind(t)
	}
	switch zero := reflect.Zero(t); {
	case zero.CanInt():
		return Int
	case zero.CanUint():
		return Uint
	case t.Kind() == reflect.Slice && t.Elem().Kind() != reflect.Uint8:
		return Slice
	case t.Kind() == reflect.Map && t.Key() == reflect.TypeFor[string]():
		return Map
	}
	return map[reflect.Kind]Kind{
		reflect.Pointer: Pointer, reflect.Bool: Bool, reflect.Float64: Float, reflect.String: String, reflect.Struct: Struct,
	}[t.Kind()]
}

func hasOwnEncoding(t reflect.Type) bool {
	return slices.ContainsFunc([]reflect.Type{
		reflect.TypeFor[json.Marshaler](), reflect.TypeFor[json.Unmarshaler](),
		reflect.TypeFor[encoding.TextMarshaler](), reflect.TypeFor[encoding.TextUnmarshaler](),
	}, reflect.PointerTo(t).Implements)
}

// generatedKind recognises unions and objects with additional properties by their last field. Their
// generated methods are for encoding/json, and calling them would take more passes over the text.
func generatedKind(t reflect.Type) Kind {
	if t.Kind() != reflect.Struct || t.NumField() == 0 {
		return Other
	}
	switch last := t.Field(t.NumField() - 1); {
	case t.NumField() == 1 && last.Name == "union" && last.Type == reflect.TypeFor[json.RawMessage]():
		return Union
	case last.Name == "AdditionalProperties" && last.Tag.Get("json") == "-" && kindOf(last.Type) == Map:
		return Struct
	}
	return Other
}

// memberName matches the names that encoding/json accepts in a struct tag.
var memberName = regexp.MustCompile(`^[\pL\p{Nd}!#$%&()*+\-./:;<=>?@\[\]^_{|}~ ]+$`)

// addFields describes the fields of a struct. It returns false if the struct uses a feature of
// encoding/json that generated models do not use, such as an embedded field.
func (t *Type) addFields(seen map[reflect.Type]*Type) bool {
	for i := range t.Go.NumField() {
		field := t.Go.Field(i)
		tag := field.Tag.Get("json")
		name, option, _ := strings.Cut(tag, ",")
		switch {
		case field.Anonymous:
			return false
		case i == t.Go.NumField()-1 && hasOwnEncoding(t.Go):
			t.Additional = &Field{Index: i, Type: describe(field.Type, seen)}
		case tag == "-" || !field.IsExported():
		case option != "" && option != "omitempty", !memberName.MatchString(name), t.Field([]byte(name)) != nil:
			return false
		default:
			t.Fields = append(t.Fields, Field{name, i, describe(field.Type, seen), option == "omitempty"})
		}
	}
	return true
}
