// Package rawjson edits JSON objects while preserving the exact bytes of unchanged fields.
//
// Table metadata can contain fields that only newer engines know. A commit must preserve them, but
// decoding into Go structs would drop them, so the metadata engine edits individual fields of an
// [Object] instead.
//
// [Parse] and [Check] validate client input. All other functions expect valid JSON; given invalid
// JSON, they return an error or a wrong value but never panic. Values alias the input they were
// read from, which must not be modified.
package rawjson

import (
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"unicode/utf8"

	"github.com/onceberg/onceberg/internal/wire/jsonread"
)

// Value is a raw JSON value.
type Value = json.RawMessage

// Object is a JSON object that preserves the order and raw JSON of its fields. The zero value is an
// empty object.
type Object struct {
	fields []field
	// index maps each name to its position in fields. Deleted fields stay in the slice, because
	// shifting the rest on every deletion would be slow.
	index map[string]int
}

type field struct {
	name  string
	value Value // nil if deleted
}

// Parse validates text and splits it into an object's fields. As in other JSON libraries, the last
// of several fields with the same name wins.
func Parse(text Value) (*Object, error) {
	if err := Check(text); err != nil {
		return nil, err
	}
	return SplitObject(text)
}

// Check returns an error unless text is a UTF-8 encoded JSON value that isn't nested too deeply.
func Check(text Value) error {
	if jsonread.Valid(text) {
		return checkNesting(text)
	}
	// encoding/json is slower, but it describes the error and, like Java, accepts unpaired
	// surrogates.
	if !utf8.Valid(text) {
		return errors.New("the JSON is not valid UTF-8")
	}
	err := json.Unmarshal(text, new(Value))
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		return fmt.Errorf("invalid JSON at byte %d: %w", syntax.Offset, syntax)
	}
	if err != nil {
		return err
	}
	return checkNesting(text)
}

// SplitObject splits an object into its fields. text must be valid JSON.
func SplitObject(text Value) (*Object, error) {
	if firstByte(text) != '{' {
		return nil, errors.New("expected a JSON object")
	}
	object := &Object{index: map[string]int{}}
	if err := eachField(text, func(name []byte, value Value) { object.Set(string(name), value) }); err != nil {
		return nil, err
	}
	return object, nil
}

// eachField calls visit with the decoded name and raw value of each field of the object in text.
func eachField(text Value, visit func(name []byte, value Value)) error {
	r := jsonread.NewLenient(text)
	if r.Peek() != '{' {
		return typeError("an object", text)
	}
	for more := r.Open('}'); more; more = r.More('}') {
		visit(r.Name(), r.Value())
	}
	return syntaxError(&r)
}

// Get returns a field's value, or nil if it is absent or null, which are equivalent in Iceberg
// metadata.
func (o *Object) Get(name string) Value {
	if i, ok := o.index[name]; ok && !isNull(o.fields[i].value) {
		return o.fields[i].value
	}
	return nil
}

// Has reports whether a field exists, even if it is null.
func (o *Object) Has(name string) bool {
	_, ok := o.index[name]
	return ok
}

// Set sets a field's value. New fields are appended.
func (o *Object) Set(name string, value Value) {
	if i, ok := o.index[name]; ok {
		o.fields[i].value = value
		return
	}
	if o.index == nil {
		o.index = map[string]int{}
	}
	o.index[name] = len(o.fields)
	o.fields = append(o.fields, field{name, value})
}

// SetIfDifferent is like Set, but keeps the existing JSON if it is [Equal] to value.
func (o *Object) SetIfDifferent(name string, value Value) {
	if old := o.Get(name); old == nil || !Equal(old, value) {
		o.Set(name, value)
	}
}

// Delete removes a field and reports whether it existed.
func (o *Object) Delete(name string) bool {
	i, ok := o.index[name]
	if ok {
		o.fields[i].value = nil
		delete(o.index, name)
	}
	return ok
}

// Len returns the number of fields.
func (o *Object) Len() int { return len(o.index) }

// All iterates over the fields in order. The loop body may modify or delete fields.
func (o *Object) All() iter.Seq2[string, Value] {
	return func(yield func(string, Value) bool) {
		for _, m := range o.fields {
			if m.value != nil && !yield(m.name, m.value) {
				return
			}
		}
	}
}

// Clone returns an independent copy.
func (o *Object) Clone() *Object {
	if len(o.fields) == len(o.index) {
		return &Object{slices.Clone(o.fields), maps.Clone(o.index)}
	}
	clone := &Object{} // drop deleted fields, or they would accumulate across clones
	for name, value := range o.All() {
		clone.Set(name, value)
	}
	return clone
}

// Text returns the object as JSON.
func (o *Object) Text() Value { return o.encode(nil, false) }

// Elements is a reusable iterator over the elements of an array.
type Elements = iter.Seq[*Value]

// Pack returns the object as JSON, taking the value of each field named in arrays from its
// elements. Afterward, all fields and elements alias the result, so the buffers they came from can
// be garbage collected.
func (o *Object) Pack(arrays map[string]Elements) Value { return o.encode(arrays, true) }

// encode returns the object as JSON, allocating the result once. If share is true, it repoints the
// fields into the result.
func (o *Object) encode(arrays map[string]Elements, share bool) Value {
	size := len("{}")
	var quoted Value
	for name, value := range o.All() {
		quoted = appendString(quoted[:0], name)
		size += len(quoted) + len(":[],")
		if arrays[name] == nil {
			size += len(value)
			continue
		}
		for element := range arrays[name] {
			size += len(*element) + len(",")
		}
	}
	text := append(make(Value, 0, size), '{')
	for i, m := range o.fields {
		if m.value == nil {
			continue
		}
		if len(text) > 1 {
			text = append(text, ',')
		}
		text = append(appendString(text, m.name), ':')
		start := len(text)
		if elements := arrays[m.name]; elements != nil {
			text = moveElements(text, elements)
		} else {
			text = append(text, m.value...)
		}
		if share {
			o.fields[i].value = slices.Clip(text[start:])
		}
	}
	return append(text, '}')
}

// moveElements appends a JSON array to text, and repoints the elements at their copies.
func moveElements(text Value, elements Elements) Value {
	text = append(text, '[')
	first := len(text)
	for element := range elements {
		if len(text) > first {
			text = append(text, ',')
		}
		start := len(text)
		text = append(text, *element...)
		*element = slices.Clip(text[start:])
	}
	return append(text, ']')
}
