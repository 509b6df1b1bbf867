package codec

import (
	"bytes"
	"reflect"
	"strconv"
	"strings"

	"github.com/onceberg/onceberg/internal/wire/jsonread"
)

// A scalar often fits several variants: in Iceberg's PrimitiveTypeValue, every string is also a
// decimal. This file finds another variant when a visitor has no function for the best one.

// CopyFuncs returns a copy of visitor if it is an F or a non-nil *F. A type that embeds F doesn't
// count, because its own methods may handle the variants that have no function.
func CopyFuncs[F any](visitor any) (funcs F, ok bool) {
	if pointer, _ := visitor.(*F); pointer != nil {
		return *pointer, true
	}
	funcs, ok = visitor.(F)
	return funcs, ok
}

// Fallback is a scalar variant together with a visitor's function for it.
type Fallback struct {
	index int
	// visit calls the function if the variant's Go type holds the value exactly.
	visit func(union []byte) (called bool, err error)
}

// NewFallback describes the variant at index in a shape's AnyOf. function may be nil.
func NewFallback[T any](index int, function func(T) error) Fallback {
	if function == nil {
		return Fallback{}
	}
	return Fallback{index, func(union []byte) (bool, error) {
		var value T
		if !decodeExactly(union, reflect.ValueOf(&value).Elem()) {
			return false, nil
		}
		return true, function(value)
	}}
}

// VisitFallback passes a union to the first fallback that has a function, is valid for the value
// and holds it exactly. If there is none, it returns CallOrOther's error for the unhandled variant.
func (c *Checker) VisitFallback(union []byte, shape, unhandled string, fallbacks ...Fallback) error {
	var v validator
	for _, fallback := range fallbacks {
		if fallback.visit == nil || v.check(union, c.shape(shape).anyOf[fallback.index]) != nil {
			continue
		}
		if called, err := fallback.visit(union); called {
			return err
		}
	}
	return callOther(nil, unhandled)
}

// decodeExactly decodes a scalar into dest, and reports whether it succeeded without rounding.
func decodeExactly(text []byte, dest reflect.Value) bool {
	text = bytes.TrimSpace(text)
	if string(text) == "null" || decode(text, dest) != nil {
		return false
	}
	mayRound := dest.CanFloat() || dest.Kind() == reflect.Struct // a nested union may choose a float
	if mayRound && jsonread.IsNumber(text) {
		return fitsFloat64(string(text))
	}
	return true
}

// fitsFloat64 reports whether a JSON number is the exact value of a float64. With a fraction or an
// exponent it may also be a float64's shortest spelling, such as 0.1.
func fitsFloat64(number string) bool {
	const shortest, exact = -1, 767 // no float64 has more significant digits
	f, err := strconv.ParseFloat(number, 64)
	if err != nil {
		return false
	}
	matches := func(precision int) bool {
		return significantDigits(number) == significantDigits(strconv.FormatFloat(f, 'e', precision, 64))
	}
	if strings.ContainsAny(number, ".eE") && matches(shortest) {
		return true
	}
	return matches(exact)
}
