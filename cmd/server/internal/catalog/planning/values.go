package planning

import (
	"encoding/binary"
	"math"
	"math/big"
	"strconv"
	"unicode/utf8"

	"github.com/apache/iceberg-go"
	"github.com/google/uuid"
)

// key is an order-preserving encoding of a value: keys compare as strings the way their values do.
// A value keeps its key when its column's type is promoted, for example from int to long.
type key string

func integerKey(n int64) key { return key(binary.BigEndian.AppendUint64(nil, uint64(n)^1<<63)) }

// floatKey orders -0 before 0, as Iceberg's bounds do. It returns false for NaN.
func floatKey(f float64) (_ key, ok bool) {
	n := int64(math.Float64bits(f))
	if n < 0 {
		n ^= math.MaxInt64
	}
	return integerKey(n), !math.IsNaN(f)
}

// keyOf returns the key of a partition value or literal. It returns false for null, NaN and unknown
// types.
func keyOf(value any) (_ key, ok bool) {
	if n, ok := asInteger(value); ok {
		return integerKey(n), true
	}
	switch value := value.(type) {
	case iceberg.Literal:
		return keyOf(value.Any())
	case bool:
		return key(strconv.FormatBool(value)), true
	case float32:
		return floatKey(float64(value))
	case float64:
		return floatKey(value)
	case iceberg.Decimal:
		return integerKey(value.Val.HighBits()) + key(binary.BigEndian.AppendUint64(nil, value.Val.LowBits())), true
	case string:
		return key(value), true
	case []byte:
		return key(value), true
	case uuid.UUID:
		return key(value[:]), true
	}
	return "", false
}

// asInteger returns the value of an integer, or the integer representation of a date or time.
func asInteger(value any) (_ int64, ok bool) {
	switch n := value.(type) {
	case int32:
		return int64(n), true
	case int64:
		return n, true
	case iceberg.Date:
		return int64(n), true
	case iceberg.Time:
		return int64(n), true
	case iceberg.Timestamp:
		return int64(n), true
	case iceberg.TimestampNano:
		return int64(n), true
	}
	return 0, false
}

func isFloat(t iceberg.Type) bool { return t == iceberg.Float32Type{} || t == iceberg.Float64Type{} }

// keyOfBound decodes a bound from a manifest. It returns false if the bound isn't a valid value of
// type t.
func keyOfBound(t iceberg.Type, bound []byte) (_ key, ok bool) {
	switch t.(type) {
	case iceberg.StringType, iceberg.BinaryType, iceberg.FixedType:
		return key(bound), true
	case iceberg.DecimalType:
		if len(bound) == 0 || len(bound) > 16 || len(bound) == 16 && bound[0] == 0x80 { // more than 38 digits
			return "", false
		}
	case iceberg.Int64Type: // files keep their bounds when the type is promoted
		if len(bound) == 4 {
			t = iceberg.Int32Type{}
		}
	case iceberg.Float64Type:
		if len(bound) == 4 {
			t = iceberg.Float32Type{}
		}
	}
	literal, err := iceberg.LiteralFromBytes(t, bound)
	if err != nil || !isComparable(t) {
		return "", false
	}
	return keyOf(literal)
}

// canonicalValue converts a partition value to a single Go type for each t, since writers differ in
// the Avro types they choose. It returns false if the value isn't valid for t.
func canonicalValue(value any, t iceberg.Type) (_ any, ok bool) {
	switch t := t.(type) {
	case iceberg.BooleanType:
		_, ok = value.(bool)
	case iceberg.Float32Type, iceberg.Float64Type:
		if narrow, isNarrow := value.(float32); isNarrow {
			value = float64(narrow)
		}
		_, ok = value.(float64)
	case iceberg.DecimalType:
		// iceberg-go converts only the first field of each named Avro type.
		if number, isRaw := value.(*big.Rat); isRaw {
			value = round(new(big.Rat).Mul(number, new(big.Rat).SetInt(powerOfTen(t.Scale()))), t).low
		}
		decimal, isDecimal := value.(iceberg.DecimalLiteral)
		return iceberg.Decimal(decimal), isDecimal && decimal.Scale == t.Scale()
	case iceberg.StringType:
		if raw, isRaw := value.([]byte); isRaw { // Avro promotes bytes to string, and vice versa
			return string(raw), utf8.Valid(raw)
		}
		_, ok = value.(string)
	case iceberg.BinaryType, iceberg.FixedType:
		// ClickHouse writes the raw bytes as a string.
		if text, isText := value.(string); isText {
			fixed, isFixed := t.(iceberg.FixedType)
			return []byte(text), !isFixed || len(text) == fixed.Len()
		}
		_, ok = value.([]byte)
	case iceberg.UUIDType:
		switch id := value.(type) {
		case uuid.UUID:
			return id, true
		case [16]byte:
			return uuid.UUID(id), true
		}
		var id uuid.UUID
		err := id.Scan(value) // accepts text or 16 bytes
		return id, err == nil
	default:
		return asInteger(value)
	}
	return value, ok
}
