package planning

import (
	"math"
	"math/big"

	"github.com/apache/iceberg-go"
)

// project returns the inclusive projection of a comparison through transform: a condition that a
// row's partition value satisfies whenever its source column satisfies the comparison.
func project(transform iceberg.Transform, operation iceberg.Operation, literals []literal) *condition {
	switch transform.(type) {
	case iceberg.IdentityTransform:
		return newCondition(operation, literals)
	case iceberg.VoidTransform, iceberg.UnknownTransform:
		return nil
	}
	_, isBucket := transform.(iceberg.BucketTransform)
	switch operation {
	case iceberg.OpIsNull, iceberg.OpNotNull, iceberg.OpEQ, iceberg.OpIn:
	case iceberg.OpLT, iceberg.OpLTEQ, iceberg.OpGT, iceberg.OpGTEQ, iceberg.OpStartsWith:
		if isBucket {
			return nil
		}
		operation, literals = makeInclusive(operation, literals[0])
	case iceberg.OpNotStartsWith:
		if isBucket {
			return nil
		}
		// Any prefix of the truncated value is also a prefix of the value.
		return newCondition(operation, literals)
	default:
		return nil
	}
	var projected []literal
	for _, l := range literals {
		low, high := apply(transform, l.low), apply(transform, l.high)
		if _, isTime := transform.(iceberg.TimeTransform); isTime && high != nil {
			// Iceberg before 0.11 rounded times before 1970 up.
			if n, _ := asInteger(high.Any()); n < 0 {
				high = iceberg.Int64Literal(n + 1)
			}
		}
		if isBucket { // low and high are the only possible values
			projected = append(projected, literal{low, low}, literal{high, high})
		} else {
			projected = append(projected, literal{low, high})
		}
	}
	return newCondition(operation, projected)
}

// makeInclusive turns < into <= and > into >=, adjusting the literal, because a transform maps
// neighboring values to the same result.
func makeInclusive(operation iceberg.Operation, l literal) (iceberg.Operation, []literal) {
	switch operation {
	case iceberg.OpLT:
		return iceberg.OpLTEQ, []literal{exactly(neighbor(l.high, -1))}
	case iceberg.OpGT:
		return iceberg.OpGTEQ, []literal{exactly(neighbor(l.low, 1))}
	}
	return operation, []literal{l}
}

// neighbor returns the adjacent value in the given direction, or value itself if there is none.
func neighbor(value iceberg.Literal, direction int64) iceberg.Literal {
	if value == nil {
		return nil
	}
	units := big.NewInt(direction)
	if decimal, ok := value.(iceberg.DecimalLiteral); ok {
		units.Add(units, decimal.Val.BigInt())
	} else if n, ok := asInteger(value.Any()); ok {
		units.Add(units, big.NewInt(n))
	} else {
		return value
	}
	if next := fromUnits(units, value.Type()); next != nil {
		return next
	}
	return value
}

// apply returns the result of a transform, or nil if it could overflow.
func apply(transform iceberg.Transform, value iceberg.Literal) iceberg.Literal {
	if value == nil {
		return nil
	}
	n, _ := asInteger(value.Any())
	switch transform := transform.(type) {
	case iceberg.TruncateTransform:
		if n < math.MinInt64+int64(transform.Width) {
			return nil
		}
	case iceberg.TimeTransform:
		if n > 1<<62 || n < -1<<62 {
			return nil
		}
	}
	return transform.Apply(iceberg.Optional[iceberg.Literal]{Valid: true, Val: value}).Val
}

// mayHaveOverflowed reports whether a partition field's upper bound may be the result of overflow.
// When writers truncate the smallest integers, they wrap around to the largest.
func mayHaveOverflowed(field *partitionField, r valueRange) bool {
	truncate, ok := field.Transform.(iceberg.TruncateTransform)
	if !ok || r.upper == nil || field.valueType != (iceberg.Int32Type{}) && field.valueType != (iceberg.Int64Type{}) {
		return false
	}
	isNear := func(limit int64) bool {
		return *r.upper > integerKey(limit-int64(truncate.Width)) && *r.upper <= integerKey(limit)
	}
	return isNear(math.MaxInt32) || isNear(math.MaxInt64)
}

// exceedsWidth reports whether a binary partition field's lower bound is too long for its truncate
// transform. ClickHouse counts UTF-8 characters instead of bytes, so its values can sort after the
// correct ones.
func exceedsWidth(field *partitionField, r valueRange) bool {
	truncate, ok := field.Transform.(iceberg.TruncateTransform)
	return ok && field.valueType == (iceberg.BinaryType{}) && r.lower != nil && len(*r.lower) > truncate.Width
}
