package planning

import (
	"math"

	"github.com/apache/iceberg-go"
)

// valueRange describes the values that a column or partition field may have in a file or manifest.
type valueRange struct {
	// null, nan and other are false only if there is definitely no such value.
	null, nan, other bool
	// lower and upper bound the other values. They are nil if unknown or ambiguous.
	lower, upper *key
	// cautious allows for Java's ordering, in which null is less and NaN is greater than every
	// value. Otherwise they match no inequality.
	cautious bool
}

// anyValue is the range of a column without statistics.
var anyValue = valueRange{null: true, nan: true, other: true}

// setBounds sets r's bounds if they are reliable. A missing bound is nil.
func (r *valueRange) setBounds(t iceberg.Type, lower, upper *[]byte) {
	var keys [2]*key
	for i, bound := range []*[]byte{lower, upper} {
		if bound == nil {
			continue
		}
		k, ok := keyOfBound(t, *bound)
		if !ok {
			return
		}
		keys[i] = &k
	}
	low, high := keys[0], keys[1]
	hasBoth := low != nil && high != nil
	if t == (iceberg.UUIDType{}) {
		// Java compares both halves of a UUID as signed integers, while other writers compare
		// bytes. The two orders agree on first halves that have the same sign.
		if !hasBoth || !haveSameSign(*low, *high) {
			return
		}
		*low, *high = (*low)[:8]+integerKey(math.MinInt64), (*high)[:8]+integerKey(math.MaxInt64)
	}
	if !hasBoth || *low <= *high {
		r.lower, r.upper = low, high
	}
}

func haveSameSign(a, b key) bool { return a[0]>>7 == b[0]>>7 }

// overlaps reports whether two ranges may have a value in common.
func (r valueRange) overlaps(o valueRange) bool {
	isBelow := func(a, b valueRange) bool { return a.upper != nil && b.lower != nil && *a.upper < *b.lower }
	return r.null && o.null || r.nan && o.nan || r.other && o.other && !isBelow(r, o) && !isBelow(o, r)
}

// statedRange returns the range of a partition field in a manifest, taking its summary at face
// value, as Java does: without bounds, all values are null or NaN.
func statedRange(t iceberg.Type, summary iceberg.FieldSummary) valueRange {
	r := valueRange{null: summary.ContainsNull, nan: isFloat(t) && (summary.ContainsNaN == nil || *summary.ContainsNaN)}
	r.other = summary.LowerBound != nil || summary.UpperBound != nil || !r.null && !r.nan
	r.setBounds(t, summary.LowerBound, summary.UpperBound)
	return r
}

// possibleRange widens [statedRange] to include the values that some writers don't report.
func possibleRange(t iceberg.Type, summary iceberg.FieldSummary) valueRange {
	r := statedRange(t, summary)
	// DuckDB and ClickHouse always omit the bounds for some types.
	r.other = true
	// DuckDB reports no NaN even when it writes one as a bound, which setBounds discards.
	hasBounds := r.lower != nil && r.upper != nil
	r.nan = r.nan || isFloat(t) && !hasBounds
	return r
}

// rangeOfValue returns the range that contains a single partition value.
func rangeOfValue(t iceberg.Type, value any) valueRange {
	if value == nil {
		return valueRange{null: true}
	}
	value, ok := canonicalValue(value, t)
	if !ok {
		return anyValue
	}
	if k, ok := keyOf(value); ok {
		return valueRange{other: true, lower: &k, upper: &k}
	}
	return valueRange{nan: true}
}

// statistics caches a file's column statistics. iceberg-go copies them on every call, so they are
// read once, on first use.
type statistics struct {
	file                iceberg.DataFile
	values, nulls, nans map[int]int64
	lower, upper        map[int][]byte
	// ranges caches the results of rangeOf.
	ranges map[int]valueRange
}

func (s *statistics) rangeOf(c *column) valueRange {
	if r, ok := s.ranges[c.ID]; ok {
		return r
	}
	if s.ranges == nil {
		s.values, s.nulls, s.nans = s.file.ValueCounts(), s.file.NullValueCounts(), s.file.NaNValueCounts()
		s.lower, s.upper, s.ranges = s.file.LowerBoundValues(), s.file.UpperBoundValues(), map[int]valueRange{}
	}
	nulls, hasNulls := s.nulls[c.ID]
	nans, hasNaNs := s.nans[c.ID]
	values := s.values[c.ID]
	r := valueRange{
		// Some writers don't count the nulls of a parent struct.
		null:  c.nested || !c.Required && !hasNulls || nulls != 0,
		nan:   isFloat(c.Type) && (!hasNaNs || nans != 0) && (values <= 0 || nulls != values),
		other: values <= 0 || nulls != values && nans != values,
	}
	bound := func(bounds map[int][]byte) *[]byte {
		if value, ok := bounds[c.ID]; ok {
			return &value
		}
		return nil
	}
	r.setBounds(c.Type, bound(s.lower), bound(s.upper))
	s.ranges[c.ID] = r
	return r
}
