package rawjson_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/onceberg/onceberg/internal/metadata/rawjson"
)

func TestObjectKeepsText(t *testing.T) {
	t.Parallel()
	object, err := rawjson.Parse([]byte(`{ "big": 9223372036854775807, "odd":1.0E+2, "e":"\u00e9<>", "n":null, "o": {"a" : [1, 2]} }`))
	if err != nil {
		t.Fatal(err)
	}
	object.Set("new", rawjson.OfString("emoji \U0001F600 & <b>"))
	object.Set("odd", rawjson.OfInt(7))
	want := `{"big":9223372036854775807,"odd":7,"e":"\u00e9<>","n":null,"o":{"a" : [1, 2]},"new":"emoji 😀 & <b>"}`
	if got := string(object.Text()); got != want {
		t.Errorf("text\n got %s\nwant %s", got, want)
	}
	object.SetIfDifferent("odd", []byte(`7 `))
	object.SetIfDifferent("o", []byte(`{"a":[1,2]}`))
	if got := string(object.Text()); got != want {
		t.Errorf("Update changed the text of an equal value: %s", got)
	}
	if object.Get("n") != nil || object.Get("absent") != nil {
		t.Error("Get returns a null member")
	}
}

func TestDuplicateFields(t *testing.T) {
	t.Parallel()
	object, err := rawjson.Parse([]byte(`{"a":1,"b":2,"\u0061":3}`))
	if err != nil {
		t.Fatal(err)
	}
	if got := string(object.Text()); got != `{"a":3,"b":2}` {
		t.Errorf(`Text() = %s, want {"a":3,"b":2}`, got)
	}
	if got := string(rawjson.Member([]byte(`{"a":1,"b":2,"\u0061":3}`), "a")); got != "3" {
		t.Errorf("Member: got %s", got)
	}
}

// Java can store half a surrogate pair. Such a table must still open.
func TestLoneSurrogate(t *testing.T) {
	t.Parallel()
	object, err := rawjson.Parse([]byte(`{"a":["x\ud800y",{"\udc00":1}],"b":2}`))
	if err != nil {
		t.Fatal(err)
	}
	elements, err := rawjson.AsArray(object.Get("a"))
	if err != nil || len(elements) != 2 || string(elements[1]) != `{"\udc00":1}` {
		t.Fatalf("AsArray() = %s, %v; want 2 elements with the lone surrogate intact", elements, err)
	}
	if got, err := rawjson.AsString(elements[0]); got != "x\ufffdy" || err != nil {
		t.Errorf("AsString() = %q, %v; want the lone surrogate replaced with U+FFFD", got, err)
	}
}

func TestObjectWithManyFields(t *testing.T) {
	t.Parallel()
	object := &rawjson.Object{}
	for i := range 100 {
		object.Set(fmt.Sprint("k", i), rawjson.OfInt(i))
	}
	if !object.Delete("k50") || object.Delete("k50") {
		t.Error("Delete must report whether the member existed")
	}
	if object.Len() != 99 || object.Get("k50") != nil || strings.Contains(string(object.Text()), "k50") {
		t.Errorf("k50 was deleted, but is in %s", object.Text())
	}
	object.Set("k50", rawjson.OfInt(50))
	if text := string(object.Text()); !strings.HasSuffix(text, `,"k99":99,"k50":50}`) || !json.Valid([]byte(text)) {
		t.Errorf("a deleted member that is set again must be the last: %s", text)
	}
	object.Delete("k50")
	clone := object.Clone()
	clone.Set("k51", rawjson.OfInt(0))
	if got := string(object.Get("k51")); got != "51" || object.Len() != 99 {
		t.Errorf("k51 is %s of %d members", got, object.Len())
	}
}

func TestInvalidText(t *testing.T) {
	t.Parallel()
	for name, text := range map[string]string{
		"nothing":      ``,
		"an array":     `[]`,
		"a number":     `1`,
		"damaged off":  `{"a":`,
		"trailing":     `{} {}`,
		"not UTF-8":    "{\"a\":\"\xff\"}",
		"bare words":   `{a:1}`,
		"single comma": `{"a":1,}`,
	} {
		if _, err := rawjson.Parse([]byte(text)); err == nil {
			t.Errorf("%s: %s was accepted", name, text)
		}
	}
}

func TestAsFunctions(t *testing.T) {
	t.Parallel()
	refused := []error{}
	add := func(_ any, err error) { refused = append(refused, err) }
	add(rawjson.AsInt64([]byte(`1.0`)))
	add(rawjson.AsInt64([]byte(`"1"`)))
	add(rawjson.AsInt64([]byte(`9223372036854775808`)))
	add(rawjson.AsInt64(nil))
	add(rawjson.AsInt32([]byte(`2147483648`)))
	add(rawjson.AsString([]byte(`1`)))
	add(rawjson.AsArray([]byte(`{}`)))
	add(rawjson.AsStringObject([]byte(`{"a":1}`)))
	add(rawjson.AsStringObject([]byte(`[]`)))
	add(rawjson.ArrayOf(rawjson.AsInt64)([]byte(`[1,"x"]`)))
	for i, err := range refused {
		if err == nil {
			t.Errorf("case %d was accepted", i)
		}
	}
	if n, err := rawjson.AsInt64([]byte(` -9223372036854775808 `)); err != nil || n != -1<<63 {
		t.Errorf("smallest integer: %d, %v", n, err)
	}
	if list, err := rawjson.ArrayOf(rawjson.AsInt64)([]byte(`[ 1 , 2]`)); err != nil || !cmp.Equal(list, []int64{1, 2}) {
		t.Errorf("list: %v, %v", list, err)
	}
}

func TestEqual(t *testing.T) {
	t.Parallel()
	const value = `{"x":[1,{"y":9007199254740993,"z":null}],"w":"s"}`
	for other, equal := range map[string]bool{
		`{"w":"s","x":[1,{"y":9007199254740993}]}`:  true,
		`{"w":"s","x":[1,{"y":9007199254740992}]}`:  false,
		`{"w":"s","x":[{"y":9007199254740993},1]}`:  false,
		`{"w":"s","x":{"1":{"y":9007199254740993}}`: false,
		`"s"`: false,
		``:    false,
	} {
		if rawjson.Equal([]byte(value), []byte(other)) != equal || rawjson.Equal([]byte(other), []byte(value)) != equal {
			t.Errorf("%s: want equal: %t", other, equal)
		}
	}
}

func TestTypeDepth(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]int{
		`7`: 0, `{}`: 0, `{"a":[{"b":"{"}]}`: 0, `{"a" : {} , "b":{"c":{}}}`: 2, `{"a":[{"b":{"c":[{"d":{}}]}},{"e":{}}]}`: 2,
	} {
		if got := rawjson.TypeDepth([]byte(text)); got != want {
			t.Errorf("%s has depth %d, not %d", text, got, want)
		}
	}
}

func TestParseLimitsNesting(t *testing.T) {
	t.Parallel()
	nested := func(levels, copies int) []byte {
		one := strings.Repeat(`{"a":`, levels) + `"x"` + strings.Repeat(`}`, levels)
		return []byte(`{"a":[` + strings.Repeat(one+`,`, copies) + one + `]}`)
	}
	for _, valid := range [][]byte{nested(100, 20), nested(10, 100_000)} {
		if _, err := rawjson.Parse(valid); err != nil {
			t.Errorf("%d bytes: %v", len(valid), err)
		}
	}
	for name, text := range map[string][]byte{"600 KB with 100 levels": nested(100, 1000), "1001 levels": nested(1002, 0)} {
		if _, err := rawjson.Parse(text); err == nil {
			t.Errorf("%s: accepted", name)
		}
	}
}

func TestWithoutNulls(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		` { "a" : null , "b" : 1 } `:               `{"b":1}`,
		`{"a":null}`:                               `{}`,
		`{"a":{"b":null,"c":[{"d":null},null]}}`:   `{"a":{"c":[{},null]}}`,
		`{"b":1,"a":null,"c":"null","d":null}`:     `{"b":1,"c":"null"}`,
		`{"keep":{"a":null},"a":null}`:             `{"keep":{"a":null}}`,
		`{"keep":null,"a":[ 1.0, "\u00e9" ]}`:      `{"a":[ 1.0, "\u00e9" ]}`,
		`{"a" : "null-order", "b": [null, true] }`: `{"a":"null-order","b":[null,true]}`,
		`null`:           `null`,
		`{"a":null`:      `{"a":null`,
		`{"a":null,"b"}`: `{"a":null,"b"}`,
	} {
		if got := string(rawjson.WithoutNulls([]byte(text), "keep")); got != want {
			t.Errorf("%s\n got %s\nwant %s", text, got, want)
		}
	}
}

func TestSplitKeepsText(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		members := rapid.MapOf(rapid.String(), rapid.OneOf(
			rapid.Map(rapid.Int64(), func(n int64) any { return n }),
			rapid.Map(rapid.String(), func(s string) any { return s }),
			rapid.Map(rapid.SliceOf(rapid.String()), func(s []string) any { return s }),
			rapid.Map(rapid.MapOf(rapid.String(), rapid.Bool()), func(m map[string]bool) any { return m }),
			rapid.Just(any(nil)),
		)).Draw(t, "members")
		text, err := json.MarshalIndent(members, "", " ")
		if err != nil {
			t.Fatal(err)
		}
		object, err := rawjson.Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		var before, after map[string]any
		if err := json.Unmarshal(text, &before); err != nil {
			t.Fatal(err)
		}
		if err := json.Unmarshal(object.Text(), &after); err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(before, after); diff != "" {
			t.Fatalf("Text() changed the object (-before +after):\n%s", diff)
		}
	})
}

// The functions must not panic for any text, and must agree with encoding/json for valid text.
func FuzzSplit(f *testing.F) {
	for _, seed := range []string{`{}`, `{"a":[{}]}`, `{"a":"\"}"`, `{"a"`, `{"a":1 2}`, `{]`, `[[}`, strings.Repeat(`{"a":`, 50)} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		object, err := rawjson.SplitObject(text)
		rawjson.Member(text, "a")
		_, _ = rawjson.AsArray(text)
		rawjson.WithoutNulls(text, "a")
		var reference map[string]json.RawMessage
		if !json.Valid(text) || json.Unmarshal(text, &reference) != nil || reference == nil {
			return
		}
		if err != nil {
			t.Fatalf("valid text was refused: %v", err)
		}
		if object.Len() != len(reference) {
			t.Fatalf("%d members instead of %d", object.Len(), len(reference))
		}
	})
}

func ExampleObject() {
	object, _ := rawjson.Parse([]byte(`{"snapshot-id": 9007199254740993, "from-a-newer-engine": {"x": 1.50}}`))
	object.Set("timestamp-ms", rawjson.OfInt(1700000000000))
	fmt.Println(string(object.Text()))
	// Output: {"snapshot-id":9007199254740993,"from-a-newer-engine":{"x": 1.50},"timestamp-ms":1700000000000}
}
