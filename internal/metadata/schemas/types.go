package schemas

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/onceberg/onceberg/internal/metadata/rawjson"
)

// Kind is the name of a type without its parameters.
type Kind string

// The kinds defined by the table spec.
const (
	Boolean       Kind = "boolean"
	Int           Kind = "int"
	Long          Kind = "long"
	Float         Kind = "float"
	Double        Kind = "double"
	Decimal       Kind = "decimal"
	Date          Kind = "date"
	Time          Kind = "time"
	Timestamp     Kind = "timestamp"
	TimestampTz   Kind = "timestamptz"
	TimestampNs   Kind = "timestamp_ns"
	TimestampTzNs Kind = "timestamptz_ns"
	String        Kind = "string"
	UUID          Kind = "uuid"
	Fixed         Kind = "fixed"
	Binary        Kind = "binary"
	Unknown       Kind = "unknown"
	Variant       Kind = "variant"
	Geometry      Kind = "geometry"
	Geography     Kind = "geography"
	Struct        Kind = "struct"
	List          Kind = "list"
	Map           Kind = "map"
)

// Type is the type of a column.
type Type struct {
	Kind Kind
	// Size is the precision of a decimal, or the length of a fixed type.
	Size int
	// Scale is the scale of a decimal.
	Scale int
	// CRS is the coordinate reference system of a geometry or geography. Only a geography has an
	// Algorithm.
	CRS, Algorithm string
	// Fields holds a struct's fields, a list's element, or a map's key and value.
	Fields []Field
}

// Field is a child of a nested type.
type Field struct {
	ID        int
	Name, Doc string
	Type      *Type
	Required  bool
	// InitialDefault and WriteDefault are nil if the field has no such value.
	InitialDefault, WriteDefault rawjson.Value
}

// Is reports whether the type is one of the given kinds.
func (t *Type) Is(kinds ...Kind) bool { return slices.Contains(kinds, t.Kind) }

// IsNested reports whether the type has fields.
func (t *Type) IsNested() bool { return t.Is(Struct, List, Map) }

// IsPrimitive reports whether the type is primitive. A variant is neither primitive nor nested.
func (t *Type) IsPrimitive() bool { return !t.IsNested() && t.Kind != Variant }

// String returns the type as Java shows it in error messages.
func (t *Type) String() string {
	switch {
	case t.Kind == Decimal:
		return fmt.Sprintf("decimal(%d, %d)", t.Size, t.Scale)
	case t.Kind == Fixed:
		return fmt.Sprintf("fixed[%d]", t.Size)
	case t.Kind == Geography && t.Algorithm != defaultAlgorithm:
		return fmt.Sprintf("geography(%s, %s)", t.CRS, t.Algorithm)
	case t.Is(Geometry, Geography) && t.CRS != defaultCRS:
		return fmt.Sprintf("%s(%s)", t.Kind, t.CRS)
	case !t.IsNested():
		return string(t.Kind)
	}
	parts := make([]string, len(t.Fields))
	for i, field := range t.Fields {
		parts[i] = field.Type.String()
		if t.Kind == Struct {
			presence := "optional"
			if field.Required {
				presence = "required"
			}
			parts[i] = fmt.Sprintf("%d: %s: %s %s", field.ID, field.Name, presence, parts[i])
		}
	}
	return fmt.Sprintf("%s<%s>", t.Kind, strings.Join(parts, ", "))
}

const (
	defaultCRS       = "OGC:CRS84"
	defaultAlgorithm = "spherical"
)

var (
	simpleKinds = []Kind{
		Boolean, Int, Long, Float, Double, Date, Time, Timestamp, TimestampTz, TimestampNs, TimestampTzNs,
		String, UUID, Binary, Unknown, Variant,
	}
	algorithms = []string{defaultAlgorithm, "vincenty", "thomas", "andoyer", "karney"}

	fixedName     = regexp.MustCompile(`^(?i)fixed\[\s*(\d+)\s*\]$`)
	decimalName   = regexp.MustCompile(`^(?i)decimal\(\s*(\d+)\s*,\s*(\d+)\s*\)$`)
	geometryName  = regexp.MustCompile(`^(?i)geometry\s*\(([^)]*)\)$`)
	geographyName = regexp.MustCompile(`^(?i)geography\s*\(([^,]*)(?:,\s*(\w+)\s*)?\)$`)
)

// parseTypeName parses a type name as Java does. portable is false if other libraries reject the
// spelling, as they do "INT".
func parseTypeName(name string) (t *Type, portable bool, err error) {
	const maxDigits = 38
	lower := strings.ToLower(name)
	switch kind := Kind(lower); {
	case slices.Contains(simpleKinds, kind):
		return &Type{Kind: kind}, name == lower, nil
	case kind == Geometry, kind == Geography:
		return newSpatialType(kind, defaultCRS, "")
	}
	if parts := fixedName.FindStringSubmatch(name); parts != nil {
		length, err := strconv.ParseInt(parts[1], 10, 32)
		return &Type{Kind: Fixed, Size: int(length)}, name == "fixed["+parts[1]+"]", err
	}
	if parts := decimalName.FindStringSubmatch(name); parts != nil {
		precision, _ := strconv.Atoi(parts[1]) // saturates on overflow
		scale, _ := strconv.Atoi(parts[2])
		digits := max(precision, scale, 1) // only Java allows a lower precision
		if digits > maxDigits {
			return nil, false, fmt.Errorf("%s has more than %d digits", name, maxDigits)
		}
		return &Type{Kind: Decimal, Size: digits, Scale: scale}, name == lower && digits == precision, nil
	}
	if parts := geometryName.FindStringSubmatch(name); parts != nil {
		return newSpatialType(Geometry, parts[1], "")
	}
	if parts := geographyName.FindStringSubmatch(name); parts != nil {
		return newSpatialType(Geography, parts[1], parts[2])
	}
	return nil, false, fmt.Errorf("unrecognized field type %.100q", name)
}

// newSpatialType returns a geometry or geography type. Its results are as for [parseTypeName].
func newSpatialType(kind Kind, crs, algorithm string) (t *Type, portable bool, err error) {
	t = &Type{Kind: kind, CRS: strings.TrimSpace(crs)}
	if t.CRS == "" {
		return nil, false, fmt.Errorf("the CRS of a %s must not be empty", kind)
	}
	if kind == Geometry {
		return t, !strings.Contains(t.CRS, ","), nil
	}
	if t.Algorithm = cmp.Or(strings.ToLower(algorithm), defaultAlgorithm); !slices.Contains(algorithms, t.Algorithm) {
		return nil, false, fmt.Errorf("unknown algorithm %.100q: expected one of %v", algorithm, algorithms)
	}
	return t, !strings.ContainsAny(t.CRS, ") \t\n\f\r"), nil
}
