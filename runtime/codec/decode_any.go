package codec

import (
	"bytes"
	"encoding/json"
	"math"
	"strconv"
	"strings"
)

// unmarshalAny is like json.Unmarshal, but uses json.Number for numbers that a float64 would round.
// Other numbers remain float64, which existing functions expect. JSON bodies without a schema are
// decoded this way.
func unmarshalAny(text []byte, dest *any) error {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	err := decoder.Decode(dest)
	*dest = withExactFloats(*dest)
	return err
}

// withExactFloats replaces each json.Number in value with a float64 if no digits are lost.
func withExactFloats(value any) any {
	switch value := value.(type) {
	case map[string]any:
		for name, property := range value {
			value[name] = withExactFloats(property)
		}
	case []any:
		for i, element := range value {
			value[i] = withExactFloats(element)
		}
	case json.Number:
		f, err := value.Float64()
		// A larger integer can print with the same digits even though int64(f) differs.
		isLargeInteger := math.Abs(f) > 1<<53 && !strings.ContainsAny(string(value), ".eE")
		if err == nil && !isLargeInteger && significantDigits(string(value)) == significantDigits(strconv.FormatFloat(f, 'e', -1, 64)) {
			return f
		}
	}
	return value
}

// significantDigits returns a number's digits without its exponent or leading and trailing zeros.
func significantDigits(number string) string {
	mantissa, _, _ := strings.Cut(strings.ToLower(number), "e")
	return strings.Trim(strings.Replace(mantissa, ".", "", 1), "-0")
}
