package planning

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"math"
	"math/big"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow/decimal128"
	"github.com/apache/iceberg-go"
	"github.com/google/uuid"

	"github.com/onceberg/onceberg/internal/metadata/isotime"
)

// literal is a value in a filter. Clients send it as the user wrote it, and differ in how they
// round it to the column's type; low and high are the possible results. They are nil if the value
// is ambiguous or out of the type's range.
type literal struct{ low, high iceberg.Literal }

func exactly(value iceberg.Literal) literal { return literal{value, value} }

// parseLiteral converts a JSON value to the column type t.
func parseLiteral(value any, t iceberg.Type) (l literal, err error) {
	ok := false
	switch value := value.(type) {
	case bool:
		l, ok = exactly(iceberg.BoolLiteral(value)), t == iceberg.BooleanType{}
	case json.Number:
		l, ok = parseNumber(value.String(), t)
	case string:
		l, ok = parseString(value, t)
	}
	if !ok {
		return l, fmt.Errorf("%s is not a value of type %s", truncatedJSON(value), t)
	}
	return l, nil
}

func parseString(text string, t iceberg.Type) (_ literal, ok bool) {
	switch t := t.(type) {
	case iceberg.StringType:
		return exactly(iceberg.StringLiteral(text)), true
	case iceberg.BooleanType:
		isTrue := strings.EqualFold(text, "true")
		return exactly(iceberg.BoolLiteral(isTrue)), isTrue || strings.EqualFold(text, "false")
	case iceberg.UUIDType:
		id, err := uuid.Parse(text)
		return exactly(iceberg.UUIDLiteral(id)), err == nil
	case iceberg.BinaryType, iceberg.FixedType:
		decoded, err := hex.DecodeString(text)
		fixed, isFixed := t.(iceberg.FixedType)
		return exactly(iceberg.BinaryLiteral(decoded)), err == nil && (!isFixed || len(decoded) == fixed.Len())
	case iceberg.DateType:
		if days, ok := isotime.ParseDate(text); ok {
			return exactly(iceberg.DateLiteral(days)), true
		}
		return parseTimestamp(text, t, 24*time.Hour)
	case iceberg.TimeType:
		return parseTimestamp("1970-01-01T"+text, t, time.Microsecond)
	case iceberg.TimestampType, iceberg.TimestampTzType:
		return parseTimestamp(text, t, time.Microsecond)
	case iceberg.TimestampNsType, iceberg.TimestampTzNsType:
		return parseTimestamp(text, t, time.Nanosecond)
	}
	return parseNumber(text, t) // PyIceberg sends the number in "c > 1.5" as a string
}

func isZoned(t iceberg.Type) bool {
	return t == iceberg.TimestampTzType{} || t == iceberg.TimestampTzNsType{}
}

func parseTimestamp(text string, t iceberg.Type, unit time.Duration) (_ literal, ok bool) {
	// PyIceberg sends every datetime in UTC, without an offset.
	parsed, ok := isotime.ParseTimestamp(text, false)
	if !ok && isZoned(t) {
		parsed, ok = isotime.ParseTimestamp(text, true)
	}
	units := big.NewRat(int64(time.Second), int64(unit))
	units.Mul(units, big.NewRat(parsed.Unix(), 1)).Add(units, big.NewRat(int64(parsed.Nanosecond()), int64(unit)))
	return round(units, t), ok
}

// numberPattern limits the number of digits, because exact arithmetic on long numbers is slow.
var numberPattern = regexp.MustCompile(`^[+-]?\d{0,400}(\.\d{0,400})?([eE][+-]?\d{1,3})?$`)

func parseNumber(text string, t iceberg.Type) (_ literal, ok bool) {
	if isFloat(t) {
		return parseFloat(text, t)
	}
	if !numberPattern.MatchString(text) {
		return literal{}, false
	}
	units, ok := new(big.Rat).SetString(text)
	if !ok {
		return literal{}, false
	}
	switch t := t.(type) {
	case iceberg.DecimalType:
		return round(units.Mul(units, new(big.Rat).SetInt(powerOfTen(t.Scale()))), t), true
	case iceberg.Int32Type, iceberg.Int64Type, iceberg.DateType, iceberg.TimeType, iceberg.TimestampType, iceberg.TimestampTzType:
		return round(units, t), true
	case iceberg.TimestampNsType, iceberg.TimestampTzNsType:
		return literal{}, true // ambiguous: microseconds in Java, nanoseconds in other clients
	}
	return literal{}, false
}

func parseFloat(text string, t iceberg.Type) (_ literal, ok bool) {
	f, err := strconv.ParseFloat(text, 64)
	low, high := f, f
	if t == (iceberg.Float32Type{}) {
		low, high = min(f, float64(float32(f))), max(f, float64(float32(f)))
	}
	if low == 0 { // only some clients distinguish -0 from 0
		low = math.Copysign(0, -1)
	}
	if high == 0 {
		high = 0
	}
	return literal{iceberg.Float64Literal(low), iceberg.Float64Literal(high)}, !math.IsNaN(f) && (err == nil || math.IsInf(f, 0))
}

func powerOfTen(exponent int) *big.Int {
	return new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(exponent)), nil)
}

// round returns the floor and ceiling of units as values of type t. units is measured in t's
// smallest unit, such as days for a date.
func round(units *big.Rat, t iceberg.Type) literal {
	floor := new(big.Int).Div(units.Num(), units.Denom())
	l := exactly(fromUnits(floor, t))
	if !units.IsInt() {
		l.high = fromUnits(floor.Add(floor, big.NewInt(1)), t)
	}
	return l
}

// fromUnits converts a count of t's smallest unit to a value of type t, or returns nil if it is out
// of range.
func fromUnits(units *big.Int, t iceberg.Type) iceberg.Literal {
	if decimal, ok := t.(iceberg.DecimalType); ok {
		if units.CmpAbs(powerOfTen(38)) >= 0 {
			return nil
		}
		return iceberg.DecimalLiteral{Val: decimal128.FromBigInt(units), Scale: decimal.Scale()}
	}
	n := units.Int64()
	switch {
	case !units.IsInt64(), t == iceberg.DateType{} && n != int64(int32(n)):
		return nil
	case t == iceberg.Int32Type{}: // every transform gives the same result for int and long
		return iceberg.Int64Literal(n)
	}
	value, _ := iceberg.Int64Literal(n).To(t) // nil on error
	return value
}

// truncatedJSON returns the start of value's JSON, for an error message.
func truncatedJSON(value any) string {
	const maxLength = 64
	text, _ := json.Marshal(value)
	if len(text) > maxLength {
		return string(text[:maxLength]) + "..."
	}
	return string(text)
}
