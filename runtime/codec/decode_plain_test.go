package codec

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/runtime/internal/gotype"
)

// valueShapes returns every combination of a few types and limits, plus some unions.
func valueShapes() []Shape {
	shapes := []Shape{
		{NullOr: "string"},
		{AnyOf: []string{"string"}},
		{Discriminator: "type", Variants: map[string]string{"a": "string"}},
	}
	for _, types := range []JSONType{0, JSONString, JSONInteger, JSONNumber, JSONBoolean, JSONString | JSONNull, JSONObject} {
		for _, limits := range [][]Limit{
			nil,
			{{"minimum", "1"}},
			{{"maximum", "-1"}},
			{{"minimum", "2"}, {"maximum", "127"}},
			{{"minimum", "1.5"}},
			{{"maximum", "9007199254740992"}},
			{{"exclusiveMinimum", "1"}},
			{{"minimum", "0"}, {"multipleOf", "2"}},
			{{"minProperties", "1"}},
			{{"format", "int32"}},
			{{"enum", `["a", "", "\u00fc", "1", 2, false]`}},
			{{"enum", `[1,true]`}},
			{{"enum", `["a","ab"]`}, {"minLength", "2"}},
		} {
			shapes = append(shapes, Shape{Types: types, Limits: limits})
		}
	}
	return shapes
}

// holderOf describes a struct with the property "value".
func holderOf[T any]() *gotype.Type {
	return gotype.Of(reflect.TypeFor[struct {
		Value T `json:"value"`
	}]())
}

// decoding holds everything that a decoder's caller can observe.
type decoding struct {
	value        any
	problem      string
	score        score
	rereadBudget int
}

func decodeForComparison(text string, s *linkedShape, t *gotype.Type) decoding {
	var v reflect.Value
	if t != nil {
		v = reflect.New(t.Go).Elem()
	}
	if err := new(validator).decodeAs([]byte(text), s, t, v); err != nil {
		return decoding{problem: err.Error()}
	}
	d := newDecoder([]byte(text))
	d.isRanking = true
	d.readValue(s, t, v, false)
	result := decoding{score: d.score, rereadBudget: d.rereadBudget}
	if t != nil {
		result.value = v.Interface()
	}
	return result
}

// FuzzPlainValues checks that the fast paths for names and plain values never change a value or
// message.
func FuzzPlainValues(f *testing.F) {
	for seed := range strings.FieldsSeq(`0 1 2 3 00 01 -0 -1 1.0 1e2 1E2 1. 1-1 1x 1" 127 128 2147483647 2147483648 9007199254740993
		9223372036854775806 9223372036854775807 9223372036854775808 18446744073709551617 true false tru falsey null {} [1] ,
		"" "a" "ab" "A" "1" "2" "\u0061" "ü" "\ud800" "\x" "a 1,"value":2 1,"Value":2 {"name":"a"} {"name":1}`) {
		f.Add(seed)
		f.Add("[" + seed + "]")
	}
	type word string
	holders := []*gotype.Type{
		nil, holderOf[string](), holderOf[*string](), holderOf[word](), holderOf[*word](), holderOf[bool](), holderOf[*bool](),
		holderOf[int8](), holderOf[int32](), holderOf[int64](), holderOf[*int64](), holderOf[uint8](), holderOf[float64](),
		holderOf[json.Number](), holderOf[json.RawMessage](), holderOf[any](), gotype.Of(gotype.StringMap),
	}
	holders = append(holders, holderOf[[]string](), holderOf[[]int8](), holderOf[[]item](), holderOf[[]*item]())
	type pair struct {
		shapes        Shapes
		with, without *linkedShape
	}
	var pairs []pair
	for _, shape := range valueShapes() {
		for _, member := range []string{"value", "list"} {
			all := Shapes{
				"holder": {Members: map[string]string{"value": member}},
				"list":   {Items: "value"},
				"value":  shape,
				"string": {Types: JSONString},
			}
			linked := all.link()
			linked["value"].plain = plainValues{}
			linked["list"].plain = plainValues{}
			pairs = append(pairs, pair{all, all.link()["holder"], linked["holder"]})
		}
	}
	f.Fuzz(func(t *testing.T, value string) {
		rest := value + `,"other":"text"}`
		for _, p := range pairs {
			for j, holder := range holders {
				got := decodeForComparison(`{"value": `+rest, p.with, holder)
				// The space before the colon turns the shortcut for the name off.
				want := decodeForComparison(`{"value" :`+rest, p.without, holder)
				if !reflect.DeepEqual(got, want) {
					t.Fatalf("%s in holder %d with the shapes %+v:\ngot  %+v\nwant %+v", value, j, p.shapes, got, want)
				}
			}
		}
	})
}
