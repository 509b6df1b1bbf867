// Package rawjson forwards to the JSON functions of the library's metadata engine.
//
// Deprecated: Use package [github.com/onceberg/onceberg/metadata].
package rawjson

import (
	"github.com/onceberg/onceberg/internal/metadata/rawjson"
)

// Value is the text of a JSON value.
type Value = rawjson.Value

// Object is a JSON object that preserves the order and text of its fields.
type Object = rawjson.Object

// Elements visits the elements of an array in order.
type Elements = rawjson.Elements

// CheckJavaLimits returns an error if valid JSON exceeds a parser limit of Iceberg's Java library.
func CheckJavaLimits(text Value) error { return rawjson.CheckJavaLimits(text) }

// Parse validates text and splits it into the fields of an object.
func Parse(text Value) (*Object, error) { return rawjson.Parse(text) }

// Check returns an error unless text is a UTF-8 JSON value that isn't nested too deeply.
func Check(text Value) error { return rawjson.Check(text) }

// SplitObject splits an object into its fields.
func SplitObject(text Value) (*Object, error) { return rawjson.SplitObject(text) }

// TypeDepth returns how deeply the types in a schema are nested.
func TypeDepth(text Value) int { return rawjson.TypeDepth(text) }

// AsInt64 reads an integer.
func AsInt64(text Value) (int64, error) { return rawjson.AsInt64(text) }

// AsInt32 reads a 32-bit integer, the size of most Iceberg IDs.
func AsInt32(text Value) (int, error) { return rawjson.AsInt32(text) }

// AsString reads a string.
func AsString(text Value) (string, error) { return rawjson.AsString(text) }

// AsBool reads a boolean.
func AsBool(text Value) (bool, error) { return rawjson.AsBool(text) }

// AsArray returns the elements of an array.
func AsArray(text Value) ([]Value, error) { return rawjson.AsArray(text) }

// ArrayOf returns a function that reads an array.
func ArrayOf[T any](read func(Value) (T, error)) func(Value) ([]T, error) {
	return rawjson.ArrayOf(read)
}

// AsStringObject reads an object that has only string values.
func AsStringObject(text Value) (*Object, error) { return rawjson.AsStringObject(text) }

// Member returns one field of an object, or nil if it is missing or null.
func Member(text Value, name string) Value { return rawjson.Member(text, name) }

// OfString returns a string as JSON.
func OfString(s string) Value { return rawjson.OfString(s) }

// OfInt returns an integer as JSON.
func OfInt[N ~int | ~int64](n N) Value { return rawjson.OfInt(n) }

// OfArray returns an array of values.
func OfArray(elements []Value) Value { return rawjson.OfArray(elements) }

// Decode returns the value as maps, slices, strings, booleans and [json.Number].
func Decode(text Value) (any, error) { return rawjson.Decode(text) }

// Canonical returns a string that is the same for equal values (see [Equal]).
func Canonical(text Value) (string, error) { return rawjson.Canonical(text) }

// Equal reports whether two values are equal.
func Equal(a, b Value) bool { return rawjson.Equal(a, b) }

// WithoutNulls removes null fields at all levels.
func WithoutNulls(text Value, keep ...string) Value { return rawjson.WithoutNulls(text, keep...) }

// Limits on JSON input.
const (
	MaxNameLength = rawjson.MaxNameLength
	MaxTypeDepth  = rawjson.MaxTypeDepth
)
