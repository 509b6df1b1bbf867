package schemas

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// Transform is the transform of a partition field or a sort field, such as "bucket[16]".
type Transform string

// The transforms that have special rules.
const (
	Identity Transform = "identity"
	Void     Transform = "void"
)

var transformWithWidth = regexp.MustCompile(`^(\w+)\[(\d+)\]$`)

// ParseTransform returns a transform's canonical spelling. An unknown transform keeps its name,
// because a newer engine may support it.
func ParseTransform(name string) (Transform, error) {
	lower := strings.ToLower(name)
	switch t := Transform(lower); t {
	case Identity, Void, "year", "month", "day", "hour":
		return t, nil
	}
	parts := transformWithWidth.FindStringSubmatch(lower)
	if parts == nil {
		return Transform(name), nil
	}
	switch width, err := strconv.ParseInt(parts[2], 10, 32); {
	case err != nil:
		return "", fmt.Errorf("invalid transform %.100s: the number does not fit in 32 bits", name)
	case parts[1] != "bucket" && parts[1] != "truncate":
		return Transform(name), nil
	case width == 0:
		return "", fmt.Errorf("invalid transform %.100s: the number must be positive", name)
	default:
		return Transform(fmt.Sprintf("%s[%d]", parts[1], width)), nil
	}
}

// CanTransform reports whether the transform accepts values of a type. An unknown transform accepts
// all types.
func (t Transform) CanTransform(source *Type) bool {
	isTimestamp := source.Is(Timestamp, TimestampTz, TimestampNs, TimestampTzNs)
	switch t {
	case Identity:
		return source.IsPrimitive() && !source.Is(Geometry, Geography)
	case "year", "month", "day":
		return isTimestamp || source.Kind == Date
	case "hour":
		return isTimestamp
	}
	if parts := transformWithWidth.FindStringSubmatch(string(t)); parts != nil {
		switch parts[1] {
		case "bucket":
			return isTimestamp || source.Is(Int, Long, Decimal, Date, Time, String, UUID, Fixed, Binary)
		case "truncate":
			return source.Is(Int, Long, Decimal, String, Binary)
		}
	}
	return true
}
