package jsoncodec

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/onceberg/onceberg/runtime/internal/gotype"
	"github.com/onceberg/onceberg/runtime/internal/jsonread"
)

const (
	// minRawPart is the size from which raw JSON becomes a part of its own. For a shorter text, a copy
	// costs less than another write.
	minRawPart = 32 << 10
	// maxPooledBuffer keeps the buffers of rare large responses out of the pool.
	maxPooledBuffer = 1 << 20
	// maxEncoderDepth is the depth at which encoding/json continues, because it detects cycles.
	maxEncoderDepth = 1000
)

var buffers = sync.Pool{New: func() any { return new([]byte) }}

// MarshalBody returns the body of a response for a generated model: the same JSON value as Marshal,
// and a newline. The caller writes the parts in their order. There is at least one part.
//
// A json.RawMessage must be valid JSON, because MarshalBody does not read it. If it is large, it
// is not copied either, but becomes a part. It must not change until that part is written.
func MarshalBody(value any) (parts [][]byte, err error) {
	if value == nil {
		return [][]byte{[]byte("null\n")}, nil
	}
	buffer := buffers.Get().(*[]byte)
	var e encoder
	out := e.appendValue((*buffer)[:0], gotype.Of(reflect.TypeOf(value)), reflect.ValueOf(value), 0)
	if out = append(out, '\n'); cap(out) <= maxPooledBuffer {
		*buffer, out = out, bytes.Clone(out)
		buffers.Put(buffer)
	}
	if e.err != nil {
		return nil, e.err
	}
	return append(e.parts, out), nil
}

// encoder encodes a value. Its methods append to the current part.
type encoder struct {
	parts [][]byte // the finished parts
	err   error
}

func (e *encoder) appendValue(out []byte, t *gotype.Type, v reflect.Value, depth int) []byte {
	if e.err != nil {
		return out
	}
	if depth++; depth > maxEncoderDepth {
		return e.appendOther(out, v)
	}
	switch t.Kind {
	case gotype.String:
		return appendString(out, v.String())
	case gotype.Bool:
		return strconv.AppendBool(out, v.Bool())
	case gotype.Int:
		return strconv.AppendInt(out, v.Int(), 10)
	case gotype.Uint:
		return strconv.AppendUint(out, v.Uint(), 10)
	case gotype.Float:
		if size := math.Abs(v.Float()); size == 0 || size >= 1e-6 && size < 1e21 { // others need an exponent
			return strconv.AppendFloat(out, v.Float(), 'f', -1, 64)
		}
	case gotype.Number:
		if with := append(out, v.String()...); jsonread.IsNumber(with[len(out):]) {
			return with
		}
	case gotype.Raw:
		return e.appendRaw(out, v.Bytes())
	case gotype.Union:
		return e.appendRaw(out, v.Field(0).Bytes())
	case gotype.Pointer:
		if v.IsNil() {
			return append(out, "null"...)
		}
		return e.appendValue(out, t.Elem, v.Elem(), depth)
	case gotype.Nullable:
		if v.MapIndex(reflect.ValueOf(false)).IsValid() {
			return append(out, "null"...)
		}
		if value := v.MapIndex(reflect.ValueOf(true)); value.IsValid() {
			return e.appendValue(out, t.Elem, value, depth)
		}
	case gotype.Slice:
		out = append(out, '[')
		for i := range v.Len() {
			out = append(e.appendValue(out, t.Elem, v.Index(i), depth), ',')
		}
		return appendClosing(out, ']')
	case gotype.Map:
		return appendClosing(e.appendEntries(append(out, '{'), t, v, depth), '}')
	case gotype.Struct:
		return appendClosing(e.appendFields(append(out, '{'), t, v, depth), '}')
	}
	return e.appendOther(out, v)
}

// appendClosing ends an array or an object. The bracket replaces the comma after the last value.
func appendClosing(out []byte, bracket byte) []byte {
	if last := len(out) - 1; out[last] == ',' {
		out = out[:last]
	}
	return append(out, bracket)
}

// appendOther appends a value with encoding/json.
func (e *encoder) appendOther(out []byte, v reflect.Value) []byte {
	encode := Marshal
	if v.Kind() == reflect.Interface { // nil lists stay null within it
		encode = marshal
	} else if v.CanAddr() { // for methods with a pointer receiver
		v = v.Addr()
	}
	var text []byte
	text, e.err = encode(v.Interface())
	return append(out, text...)
}

func (e *encoder) appendRaw(out, raw []byte) []byte {
	switch {
	case raw == nil:
		return append(out, "null"...)
	case len(raw) == 0:
		e.err = errors.New("a json.RawMessage is empty")
	case len(raw) >= minRawPart:
		e.parts = append(e.parts, bytes.Clone(out), raw)
		return out[:0]
	}
	return append(out, raw...)
}

// appendFields appends the members of a struct, each with a comma. An additional property replaces a
// field with the same name.
func (e *encoder) appendFields(out []byte, t *gotype.Type, v reflect.Value, depth int) []byte {
	for i := range t.Fields {
		field := &t.Fields[i]
		value := v.Field(field.Index)
		if field.OmitEmpty && isEmpty(value) ||
			t.Additional != nil && v.Field(t.Additional.Index).MapIndex(reflect.ValueOf(&field.Name).Elem()).IsValid() {
			continue
		}
		out = append(append(append(out, '"'), field.Name...), '"', ':')
		out = append(e.appendValue(out, field.Type, value, depth), ',')
	}
	if t.Additional != nil {
		return e.appendEntries(out, t.Additional.Type, v.Field(t.Additional.Index), depth)
	}
	return out
}

// isEmpty reports whether the option omitempty omits a value.
func isEmpty(v reflect.Value) bool {
	switch v.Kind() {
	case reflect.Pointer:
		return v.IsNil()
	case reflect.Array, reflect.Map, reflect.Slice:
		return v.Len() == 0
	case reflect.Struct:
		return false
	}
	return v.IsZero()
}

// appendEntries appends the entries of a map, each with a comma. They are sorted, so that equal values
// have the same text.
func (e *encoder) appendEntries(out []byte, t *gotype.Type, v reflect.Value, depth int) []byte {
	if t.Go == gotype.StringMap {
		entries, _ := reflect.TypeAssert[map[string]string](v)
		names := make([]string, 0, 32)
		for name := range entries {
			names = append(names, name)
		}
		slices.Sort(names)
		for _, name := range names {
			out = append(appendString(append(appendString(out, name), ':'), entries[name]), ',')
		}
		return out
	}
	names := v.MapKeys()
	slices.SortFunc(names, func(a, b reflect.Value) int { return strings.Compare(a.String(), b.String()) })
	for _, name := range names {
		out = append(appendString(out, name.String()), ':')
		out = append(e.appendValue(out, t.Elem, v.MapIndex(name), depth), ',')
	}
	return out
}

// appendString appends a string with the same escapes as Marshal.
func appendString(out []byte, text string) []byte {
	const hex = "0123456789abcdef"
	out = append(out, '"')
	copied := 0
	for i := 0; i < len(text); {
		if i+8 <= len(text) && jsonread.PlainBytes(binary.LittleEndian.Uint64([]byte(text[i:i+8]))) == 8 {
			i += 8
			continue
		}
		if c := text[i]; c >= ' ' && c < utf8.RuneSelf && c != '"' && c != '\\' {
			i++
			continue
		}
		char, size := utf8.DecodeRuneInString(text[i:])
		if size == 1 || char == '\u2028' || char == '\u2029' {
			out = append(out, text[copied:i]...)
			copied = i + size
			if short := strings.IndexByte("\"\\\b\f\n\r\t", text[i]); short >= 0 {
				out = append(out, '\\', `"\bfnrt`[short])
			} else {
				out = append(out, '\\', 'u', hex[char>>12], hex[char>>8&15], hex[char>>4&15], hex[char&15])
			}
		}
		i += size
	}
	return append(append(out, text[copied:]...), '"')
}
