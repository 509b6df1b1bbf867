package schemas

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/apache/iceberg-go"
	"github.com/google/uuid"

	"github.com/onceberg/onceberg/cmd/server/catalog/internal/isotime"
	"github.com/onceberg/onceberg/cmd/server/catalog/metadata/fault"
	"github.com/onceberg/onceberg/cmd/server/catalog/metadata/rawjson"
)

var (
	integerPattern = regexp.MustCompile(`^-?\d+$`)
	// numberPattern has groups for the digits before and after the point, and for the exponent.
	numberPattern = regexp.MustCompile(`^[+-]?(\d*)(?:\.(\d*))?(?:[eE]([+-]?\d{1,9}))?$`)
)

// checkDefault returns an error if Java cannot read a default value of a column. Java then cannot load the table.
func checkDefault(field iceberg.NestedField, value rawjson.Value) error {
	valid, expected := isValidDefault(field.Type, value)
	if valid {
		return nil
	}
	shown, err := rawjson.AsString(value)
	if err != nil {
		shown = cmp.Or(string(value), "null")
	}
	return fault.New(fault.Invalid, "Invalid default for %s: cannot parse %.100s as a %.100s value: expected %s",
		field.Name, shown, field.Type, expected)
}

// isValidDefault reports whether a value is a default for a type. It also describes the valid values.
func isValidDefault(t iceberg.Type, value rawjson.Value) (valid bool, expected string) {
	text, err := rawjson.AsString(value)
	isString := err == nil
	switch t := t.(type) {
	case iceberg.BooleanType:
		_, err := rawjson.AsBool(value)
		return err == nil, "true or false"
	case iceberg.Int32Type:
		_, err := rawjson.AsInt32(value)
		return err == nil, "an integer of 32 bits"
	case iceberg.Int64Type:
		_, err := rawjson.AsInt64(value)
		return err == nil, "an integer of 64 bits"
	case iceberg.Float32Type, iceberg.Float64Type:
		return numberPattern.Match(value) && bytes.ContainsAny(value, ".eE"), "a number such as 1.0"
	case iceberg.DecimalType:
		return hasScale(text, t.Scale()), fmt.Sprintf("a string with %d digits after the point", t.Scale())
	case iceberg.StringType:
		return isString, "a string"
	case iceberg.UUIDType:
		return uuid.Validate(text) == nil && len(text) == len(uuid.Nil.String()), "a UUID with hyphens"
	case iceberg.BinaryType:
		_, err := hex.DecodeString(text)
		return isString && err == nil, "a string of hexadecimal digits"
	case iceberg.FixedType:
		decoded, err := hex.DecodeString(text)
		return isString && err == nil && len(decoded) == t.Len(), fmt.Sprintf("a string of %d hexadecimal digits", 2*t.Len())
	case iceberg.DateType:
		_, ok := isotime.ParseDate(text)
		return ok, "a string such as 2024-01-15"
	case iceberg.TimeType:
		_, ok := isotime.ParseTime(text)
		return ok, "a string such as 10:30:00"
	case iceberg.TimestampType:
		return isValidTimestamp(text, false, time.Microsecond)
	case iceberg.TimestampTzType:
		return isValidTimestamp(text, true, time.Microsecond)
	case iceberg.TimestampNsType:
		return isValidTimestamp(text, false, time.Nanosecond)
	case iceberg.TimestampTzNsType:
		return isValidTimestamp(text, true, time.Nanosecond)
	}
	return false, "no default for this type"
}

func hasScale(decimal string, scale int) bool {
	parts := numberPattern.FindStringSubmatch(decimal)
	if parts == nil || parts[1]+parts[2] == "" {
		return false
	}
	exponent, _ := strconv.Atoi(parts[3])
	return len(parts[2])-exponent == scale
}

func isValidTimestamp(text string, zoned bool, unit time.Duration) (valid bool, expected string) {
	t, ok := isotime.ParseTimestamp(text, zoned)
	_, offset := t.Zone()
	_, fits := isotime.Count(t, unit)
	return ok && offset == 0 && fits, "a string such as " + isotime.FormatTimestamp(time.Date(2024, 1, 15, 10, 30, 0, 0, time.UTC), zoned)
}

// withFloatDefaults returns a schema, or a part of it, with "1.0" in place of each default "1" of a float or a double.
// Go and JavaScript write both numbers alike, but Java reads only the first form.
func withFloatDefaults(text rawjson.Value) rawjson.Value {
	if !bytes.Contains(text, []byte(`-default"`)) {
		return text
	}
	if fields, err := rawjson.AsArray(text); err == nil {
		for i, field := range fields {
			fields[i] = withFloatDefaults(field)
		}
		return rawjson.OfArray(fields)
	}
	object, err := rawjson.SplitObject(text)
	if err != nil {
		return text
	}
	kind, _ := rawjson.AsString(object.Get("type"))
	for name, value := range object.All() {
		switch name {
		case "fields", "type", "element", "key", "value":
			object.Set(name, withFloatDefaults(value))
		case "initial-default", "write-default":
			if (kind == "float" || kind == "double") && integerPattern.Match(value) {
				object.Set(name, slices.Concat(value, []byte(".0")))
			}
		}
	}
	return object.Text()
}
