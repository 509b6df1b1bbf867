package metadata

import (
	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/rawjson"
)

// Reader reads the fields of a JSON object. It records the first error, so callers need to check
// [Reader.Err] only once.
type Reader struct {
	Object *rawjson.Object
	noun   string
	err    error
}

// NewReader returns a reader for the object in text, which must be valid JSON. noun describes the
// object in errors, such as "rename request" in "Invalid rename request: missing field source".
func NewReader(noun string, text rawjson.Value) *Reader {
	return newReaderWithParser(noun, text, rawjson.SplitObject)
}

// ReadRequest validates a request body and returns a reader for it.
func ReadRequest(noun string, body []byte) *Reader {
	return newReaderWithParser(noun, body, rawjson.Parse)
}

func newReaderWithParser(noun string, text rawjson.Value, parse func(rawjson.Value) (*rawjson.Object, error)) *Reader {
	r := &Reader{noun: noun}
	var err error
	if r.Object, err = parse(text); err != nil {
		r.Object = &rawjson.Object{}
		r.Fail("%w", err)
	}
	return r
}

// Err returns the first error, or nil. Its kind is [fault.Invalid].
func (r *Reader) Err() error { return r.err }

// Fail records an error, unless one is already recorded.
func (r *Reader) Fail(format string, args ...any) {
	if r.err == nil {
		r.err = fault.New(fault.Invalid, "Invalid "+r.noun+": "+format, args...)
	}
}

// Has reports whether a field exists and is not null.
func (r *Reader) Has(name string) bool { return r.Object.Get(name) != nil }

// RefuseNull records an error if any of the named fields is null. Java can read some optional
// fields only if they are absent or non-null.
func (r *Reader) RefuseNull(names ...string) {
	for _, name := range names {
		if r.Object.Has(name) && !r.Has(name) {
			r.Fail("field %s: must not be null", name)
		}
	}
}

// checkJavaLimits records an error if a field's value would make the metadata too large or deep for
// Java to parse.
func (r *Reader) checkJavaLimits() {
	for name, value := range r.Object.All() {
		if err := rawjson.CheckJavaLimits(value); err != nil {
			r.Fail("field %s: %w", name, err)
		}
	}
}

// Read reads a required field with a function such as [rawjson.AsInt64].
func Read[T any](r *Reader, name string, read func(rawjson.Value) (T, error)) T {
	if !r.Has(name) {
		r.Fail("missing field %s", name)
		return *new(T)
	}
	value, err := read(r.Object.Get(name))
	if err != nil {
		r.Fail("field %s: %w", name, err)
		return *new(T)
	}
	return value
}

// ReadOr reads an optional field, or returns defaultValue.
func ReadOr[T any](r *Reader, name string, read func(rawjson.Value) (T, error), defaultValue T) T {
	if !r.Has(name) {
		return defaultValue
	}
	return Read(r, name, read)
}

// ReadOptional reads an optional field, or returns nil.
func ReadOptional[T any](r *Reader, name string, read func(rawjson.Value) (T, error)) *T {
	if !r.Has(name) {
		return nil
	}
	value := Read(r, name, read)
	return &value
}

// Int64 reads a required integer.
func (r *Reader) Int64(name string) int64 { return Read(r, name, rawjson.AsInt64) }

// Int32 reads a required 32-bit integer.
func (r *Reader) Int32(name string) int { return Read(r, name, rawjson.AsInt32) }

// String reads a required string.
func (r *Reader) String(name string) string { return Read(r, name, rawjson.AsString) }

// Bool reads an optional boolean. The default is false.
func (r *Reader) Bool(name string) bool { return ReadOr(r, name, rawjson.AsBool, false) }

// StringList reads a required array of strings.
func (r *Reader) StringList(name string) []string {
	return Read(r, name, rawjson.ArrayOf(rawjson.AsString))
}

// Value reads a required value of any type, removing null fields as [WithoutNulls] does.
func (r *Reader) Value(name string) rawjson.Value { return Read(r, name, WithoutNulls) }

// WithoutNulls removes null fields. They are equivalent to absent fields, but some clients can't
// load a table that contains them. Nulls inside a column's default value are kept, because they are
// data.
func WithoutNulls(text rawjson.Value) (rawjson.Value, error) {
	return rawjson.WithoutNulls(text, "initial-default", "write-default"), nil
}
