package jsonread_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/onceberg/onceberg/internal/wire/jsonread"
)

// canonical returns the canonical form of a valid text.
func canonical(t rapid.TB, text string) string {
	t.Helper()
	form, ok := jsonread.AppendCanonical(nil, []byte(text))
	if !ok {
		t.Fatalf("AppendCanonical(%.200s) failed, want success", text)
	}
	return string(form)
}

func TestAppendCanonicalEqualValues(t *testing.T) {
	t.Parallel()
	for _, texts := range [][]string{
		{`{"a":1,"b":2}`, `{"b":2,"a":1}`, " {\n\t\"b\" : 2 ,\r\"a\": 1 } "},
		{`{"a":{"x":1,"y":[1,2]},"b":null}`, `{"b":null,"a":{"y":[1,2],"x":1}}`},
		{`"a"`, `"\u0061"`},
		{`"é"`, `"\u00e9"`, `"\u00E9"`},
		{`"😀"`, `"\ud83d\ude00"`, `"\uD83D\uDE00"`},
		{`"/"`, `"\/"`, `"\u002f"`},
		{`"\n\t\r\b\f\"\\"`, `"\u000a\u0009\u000d\u0008\u000c\u0022\u005c"`},
		{`{"\u0061":1}`, `{"a":1}`},
		{`1`, `1.0`, `1e0`, `1E0`, `10e-1`, `0.1e1`, `1.00`, `1e+0`, `0.001e3`, `1e00`},
		{`100`, `1e2`, `1.0e2`, `1000e-1`},
		{`0`, `-0`, `0.0`, `0e5`, `-0.000e-9`},
		{`-12.5`, `-125e-1`, `-0.125e2`},
		{`9007199254740993`, `9007199254740993.0`, `9.007199254740993e15`},
		{`{"a":1,"b":2,"a":3}`, `{"b":2,"a":1,"a":3}`},
	} {
		for _, text := range texts[1:] {
			if first, other := canonical(t, texts[0]), canonical(t, text); first != other {
				t.Errorf("canonical forms of %s and %s are %q and %q, want them equal", texts[0], text, first, other)
			}
		}
	}
}

func TestAppendCanonicalDifferentValues(t *testing.T) {
	t.Parallel()
	seen := map[string]string{}
	for _, text := range []string{
		`9007199254740993`, `9007199254740992`, `1`, `-1`, `10`, `0`, `0.1`, `1e1000`, `1e1001`,
		`1e99999999999999999999`, `1e99999999999999999998`, `"1"`, `true`, `false`, `null`, `""`, `[]`, `{}`,
		`[[]]`, `[[],[]]`, `[1,2]`, `[2,1]`, `[12]`, `["a","b"]`, `["ab"]`, `["a,b"]`, `["a.b"]`, `{"a":1}`,
		`{"a":"1"}`, `{"a":null}`, `{"A":1}`, `{"a":1,"a":2}`, `{"a":2,"a":1}`, `{"a":{"b":1}}`, `{"a":1,"b":1}`,
		`"\ufffd"`, `"\u0000"`, `"\\u0000"`, `"\\ud800"`, `"é"`, `"e\u0301"`, `"\""`, `"\"\""`, `["\"", ""]`, `["", "\""]`,
		`{"\"":1}`, `"\u0001\""`, `{"":0}`, `{"":{}}`, `[{"a":1},{"b":2}]`, `[{"a":1,"b":2}]`,
	} {
		form := canonical(t, text)
		if other, duplicate := seen[form]; duplicate {
			t.Errorf("%s and %s both have canonical form %q, want different forms", text, other, form)
		}
		seen[form] = text
	}
}

func TestAppendCanonicalRejectsInvalid(t *testing.T) {
	t.Parallel()
	const maxDepth = 10000 // of encoding/json
	nested := func(depth int) string { return strings.Repeat("[", depth) + strings.Repeat("]", depth) }
	canonical(t, nested(maxDepth))
	for _, text := range []string{
		``, ` `, `{`, `}`, `{]`, `[1,]`, `{"a":1,}`, `{"a"}`, `{a:1}`, `{"a":1 "b":2}`, `[1 2]`, `01`, `-`, `+1`, `.5`,
		`1.`, `1e`, `1e+`, `--1`, `0x10`, `NaN`, `tru`, `nulll`, `"`, `"\`, `"\x"`, `"\u12"`, `"\u12g4"`, "\"\n\"",
		"\"\xff\"", "\"\\n\xff\"", "\"\xff\\n\"", `1 2`, `{} {}`, "\ufeff{}", nested(maxDepth + 1), `'a'`, `[1]x`,
		`"\ud83d"`, `"\uDE00"`, `"\ud83d\ud83d"`, `"\ude00\ud83d"`, `"\ud83d\n"`, `{"\ud83dx":1}`,
	} {
		if form, ok := jsonread.AppendCanonical([]byte("before"), []byte(text)); ok || string(form) != "before" {
			t.Errorf("AppendCanonical(%.40q) = %q, %t, want the buffer unchanged and false", text, form, ok)
		}
	}
}

// writeVariant writes a value with random whitespace, property order, escapes and number
// formatting.
func writeVariant(t *rapid.T, b *strings.Builder, value any) {
	space := func() { b.WriteString(rapid.SampledFrom([]string{"", "", " ", "\n\t"}).Draw(t, "space")) }
	space()
	switch v := value.(type) {
	case map[string]any:
		names := make([]string, 0, len(v))
		for name := range v {
			names = append(names, name)
		}
		b.WriteByte('{')
		for i, name := range rapid.Permutation(names).Draw(t, "order") {
			if i > 0 {
				b.WriteByte(',')
			}
			writeVariant(t, b, name)
			b.WriteByte(':')
			writeVariant(t, b, v[name])
		}
		b.WriteByte('}')
	case []any:
		b.WriteByte('[')
		for i, element := range v {
			if i > 0 {
				b.WriteByte(',')
			}
			writeVariant(t, b, element)
		}
		b.WriteByte(']')
	case string:
		writeString(t, b, v)
	case int64:
		zeros := strings.Repeat("0", rapid.IntRange(0, 3).Draw(t, "zeros"))
		if v == 0 {
			zeros = ""
		}
		b.WriteString(rapid.SampledFrom([]string{
			fmt.Sprintf("%d", v), fmt.Sprintf("%d.0%s", v, zeros), fmt.Sprintf("%d%se-%d", v, zeros, len(zeros)),
		}).Draw(t, "number"))
	default:
		fmt.Fprint(b, map[any]string{true: "true", false: "false", nil: "null"}[v])
	}
	space()
}

func writeString(t *rapid.T, b *strings.Builder, v string) {
	b.WriteByte('"')
	for _, r := range v {
		switch {
		case r > 0xFFFF && rapid.Bool().Draw(t, "surrogate pair"):
			fmt.Fprintf(b, "\\u%04x\\u%04X", 0xD800+(r-0x10000)>>10, 0xDC00+(r-0x10000)&0x3FF)
		case r <= 0xFFFF && (r < ' ' || r == '"' || r == '\\' || rapid.Bool().Draw(t, "escape")):
			fmt.Fprintf(b, "\\u%04x", r)
		default:
			b.WriteRune(r)
		}
	}
	b.WriteByte('"')
}

func drawValue(t *rapid.T, depth int) any {
	kinds := 6
	if depth == 0 {
		kinds = 4
	}
	switch rapid.IntRange(0, kinds-1).Draw(t, "kind") {
	case 0:
		return rapid.Int64().Draw(t, "number")
	case 1:
		return rapid.SampledFrom([]any{true, false, nil}).Draw(t, "literal")
	case 2, 3:
		return rapid.String().Draw(t, "string")
	case 4:
		array := []any{}
		for range rapid.IntRange(0, 4).Draw(t, "length") {
			array = append(array, drawValue(t, depth-1))
		}
		return array
	}
	object := map[string]any{}
	for _, name := range rapid.SliceOfNDistinct(rapid.String(), 0, 12, rapid.ID[string]).Draw(t, "names") {
		object[name] = drawValue(t, depth-1)
	}
	return object
}

// Two random texts have the same form if and only if their values are equal.
func TestAppendCanonicalProperty(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		value := drawValue(t, 4)
		other := value
		if rapid.Bool().Draw(t, "different value") {
			other = drawValue(t, 4)
		}
		var first, second strings.Builder
		writeVariant(t, &first, value)
		writeVariant(t, &second, other)
		equal := fmt.Sprintf("%#v", value) == fmt.Sprintf("%#v", other)
		if equal != (canonical(t, first.String()) == canonical(t, second.String())) {
			t.Fatalf("canonical forms are equal = %t, want %t\n%s\n%s", !equal, equal, first.String(), second.String())
		}
	})
}

func FuzzAppendCanonical(f *testing.F) {
	for _, text := range []string{`{"b":[1,2.50e3,null],"a":"\ud83d\ude00\n"}`, `[[[[]]]]`, `"\ud83d"`, `-0.0e-0`, "\"\xff\""} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		form, ok := jsonread.AppendCanonical(nil, text)
		if ok != (jsonread.Validate(text) == nil) || (ok && !json.Valid(text)) {
			t.Fatalf("AppendCanonical(%q) reported %t, want it to agree with Validate and accept only valid JSON", text, ok)
		}
		if !ok {
			return
		}
		var compact bytes.Buffer
		if err := json.Compact(&compact, text); err != nil {
			t.Fatal(err)
		}
		if other := canonical(t, compact.String()); other != string(form) {
			t.Fatalf("canonical form of %q = %q, want %q as for its compacted text", text, form, other)
		}
	})
}
