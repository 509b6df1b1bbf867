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

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/isotime"
	"github.com/onceberg/onceberg/internal/metadata/rawjson"
)

var (
	integerPattern = regexp.MustCompile(`^-?\d+$`)
	// numberPattern captures the integer digits, the fraction digits and the exponent.
	numberPattern = regexp.MustCompile(`^[+-]?(\d*)(?:\.(\d*))?(?:[eE]([+-]?\d{1,9}))?$`)
)

// checkDefault returns an error if Java can't parse a column's default value, which would make the
// whole table unloadable.
func checkDefault(field Field, value rawjson.Value) error {
	valid, expected := isValidDefault(field.Type, value)
	if valid {
		return nil
	}
	return fault.New(fault.Invalid, "Invalid default for %s: cannot parse %.100s as type %.100s: expected %s",
		field.Name, formatDefault(value), field.Type, expected)
}

// formatDefault returns a default value for an error message.
func formatDefault(value rawjson.Value) string {
	if text, err := rawjson.AsString(value); err == nil {
		return text
	}
	return cmp.Or(string(value), "null")
}

// isValidDefault reports whether value is a valid default for t, and describes what was expected.
func isValidDefault(t *Type, value rawjson.Value) (valid bool, expected string) {
	text, err := rawjson.AsString(value)
	isString := err == nil
	switch t.Kind {
	case Boolean:
		_, err := rawjson.AsBool(value)
		return err == nil, "true or false"
	case Int:
		_, err := rawjson.AsInt32(value)
		return err == nil, "a 32-bit integer"
	case Long:
		_, err := rawjson.AsInt64(value)
		return err == nil, "a 64-bit integer"
	case Float, Double:
		return numberPattern.Match(value) && bytes.ContainsAny(value, ".eE"), "a number such as 1.0"
	case Decimal:
		return hasScale(text, t.Scale), fmt.Sprintf("a string with %d digits after the decimal point", t.Scale)
	case String:
		return isString, "a string"
	case UUID:
		return uuid.Validate(text) == nil && len(text) == len(uuid.Nil.String()), "a UUID with hyphens"
	case Binary:
		_, err := hex.DecodeString(text)
		return isString && err == nil, "a string of hexadecimal digits"
	case Fixed:
		decoded, err := hex.DecodeString(text)
		return isString && err == nil && len(decoded) == t.Size, fmt.Sprintf("a string of %d hexadecimal digits", 2*t.Size)
	case Date:
		_, ok := isotime.ParseDate(text)
		return ok, "a string such as 2024-01-15"
	case Time:
		_, ok := isotime.ParseTime(text)
		return ok, "a string such as 10:30:00"
	case Timestamp:
		return isValidTimestamp(text, false, time.Microsecond)
	case TimestampTz:
		return isValidTimestamp(text, true, time.Microsecond)
	case TimestampNs:
		return isValidTimestamp(text, false, time.Nanosecond)
	case TimestampTzNs:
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

// withFloatDefaults rewrites integer defaults of float and double columns, such as 1, to the form
// 1.0 throughout a schema or part of one. Go and JavaScript encode both numbers as 1, but Java
// accepts only 1.0.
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
