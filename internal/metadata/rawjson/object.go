// Package rawjson edits JSON objects and keeps the text of all members that it does not change.
//
// Table metadata can have members that only newer engines know. A commit must preserve them, and Go structs would lose
// them. So the metadata engine changes single members of an [Object], and keeps the text of all other members.
//
// [Parse] and [Check] validate text of clients. The other functions expect valid JSON. For invalid text they return an
// error or a wrong value, but they do not panic. All values share memory with the text that they were read from, which
// must not be changed.
package rawjson

import (
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"unicode/utf8"

	"github.com/onceberg/onceberg/internal/jsonread"
)

// Value is the text of a JSON value.
type Value = json.RawMessage

// Object is a JSON object that keeps the order and the text of its members. The zero value is an empty object.
type Object struct {
	fields []field
	// index has the position of each member. Deleted members remain in the slice, because moving all later members for
	// each deletion would be slow.
	index map[string]int
}

type field struct {
	name  string
	value Value // nil if the member was deleted
}

// Parse validates text and splits it into the members of an object. If two members have the same name, the last one is
// used, as in other JSON libraries.
func Parse(text Value) (*Object, error) {
	if err := Check(text); err != nil {
		return nil, err
	}
	return SplitObject(text)
}

// Check returns an error unless the text is a JSON value in UTF-8 that is not nested too deep.
func Check(text Value) error {
	if jsonread.Valid(text) {
		return checkNesting(text)
	}
	// Package json is slower, but it describes the error, and it accepts half a surrogate pair as Java does.
	if !utf8.Valid(text) {
		return errors.New("the text is not valid UTF-8")
	}
	err := json.Unmarshal(text, new(Value))
	var syntax *json.SyntaxError
	if errors.As(err, &syntax) {
		return fmt.Errorf("invalid JSON at byte %d: %w", syntax.Offset, syntax)
	}
	if err != nil {
		return err
	}
	return checkNesting(text)
}

// SplitObject splits an object into its members. The text must be valid JSON.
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

// eachField calls visit with the decoded name and the value of each member of the object in text.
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

// Get returns the text of a member, or nil if it does not exist or is null. In Iceberg's metadata both mean the same.
func (o *Object) Get(name string) Value {
	if i, ok := o.index[name]; ok && !isNull(o.fields[i].value) {
		return o.fields[i].value
	}
	return nil
}

// Has reports whether a member exists, even if it is null.
func (o *Object) Has(name string) bool {
	_, ok := o.index[name]
	return ok
}

// Set changes the value of a member. A new member is added at the end.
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

// SetIfDifferent changes the value of a member, unless the old value is equal (see [Equal]). Then the old text remains.
func (o *Object) SetIfDifferent(name string, value Value) {
	if old := o.Get(name); old == nil || !Equal(old, value) {
		o.Set(name, value)
	}
}

// Delete removes a member and reports whether it existed.
func (o *Object) Delete(name string) bool {
	i, ok := o.index[name]
	if ok {
		o.fields[i].value = nil
		delete(o.index, name)
	}
	return ok
}

// Len returns the number of members.
func (o *Object) Len() int { return len(o.index) }

// All returns the names and values of all members in order. The loop may change and delete members.
func (o *Object) All() iter.Seq2[string, Value] {
	return func(yield func(string, Value) bool) {
		for _, m := range o.fields {
			if m.value != nil && !yield(m.name, m.value) {
				return
			}
		}
	}
}

// Clone returns a copy that can be changed independently.
func (o *Object) Clone() *Object {
	if len(o.fields) == len(o.index) {
		return &Object{slices.Clone(o.fields), maps.Clone(o.index)}
	}
	clone := &Object{} // without the deleted members, which would pile up in copies of copies
	for name, value := range o.All() {
		clone.Set(name, value)
	}
	return clone
}

// Text returns the object as JSON.
func (o *Object) Text() Value { return o.encode(nil, false) }

// Elements visits the elements of an array in order. It can be used several times.
type Elements = iter.Seq[*Value]

// Pack returns the object as JSON. If arrays has the name of a member, its elements replace the member's value.
// Afterwards all members and elements share memory with the result, so the texts that they came from can be freed.
func (o *Object) Pack(arrays map[string]Elements) Value { return o.encode(arrays, true) }

// encode returns the object as JSON, with a single allocation of its size. If share is true, it points the members to
// the result.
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

// moveElements appends an array to text, and points the elements to their copies.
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
