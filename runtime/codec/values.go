package codec

import (
	"cmp"

	"github.com/onceberg/onceberg/runtime/jsoncodec"
)

// Default returns a new value for the JSON of a default. It returns the zero value if the default violates its own schema.
func Default[T any](text string) T {
	var value, zero T
	if Unmarshal([]byte(text), &value) != nil {
		return zero
	}
	return value
}

// MarshalConstant returns the JSON of a string, or that of the constant if the string is empty.
func MarshalConstant(value, constant string) ([]byte, error) {
	return jsoncodec.Marshal(cmp.Or(value, constant))
}

// Uint8List is an array of integers with the format uint8. A plain []uint8 is a []byte, whose JSON is a string in base64.
type Uint8List[T ~uint8] []T

// MarshalJSON writes an array of numbers.
func (l Uint8List[T]) MarshalJSON() ([]byte, error) { return jsoncodec.Marshal(l) }
