package jsonread_test

import (
	"bytes"
	"encoding/json"
	"regexp"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/onceberg/onceberg/internal/wire/jsonread"
)

var (
	samples = []string{
		`{"a":[1,-0.5e+3,true,false,null,{}],"a long name":[ ]}`, `"plain text, ü表🧊 \"\\\/\b\f\n\r\t\u00fc\ud83e\uddca"`, ` 10E2 `, `0`,
		`{"s":"ü\ud83e\uddca","n":-9223372036854775808,"p":10,"l":[{"n":1},null,{"\u0070":2}],"x":null,"y":[{"ſ":"a"}],"z":[]}`,
	}
	surrogate = regexp.MustCompile(`(?i)\\ud[89a-f]`)
)

// compare checks that the reader agrees with encoding/json, except that the latter also accepts
// unpaired surrogates.
func compare(t *testing.T, text []byte) {
	t.Helper()
	got, want := jsonread.Valid(text), json.Valid(text) && utf8.Valid(text)
	if got != want && (got || !surrogate.Match(text)) {
		t.Fatalf("%.100q: valid is %t", text, got)
	}
	if jsonread.ValidStandard(text) != json.Valid(text) {
		t.Fatalf("%.100q: ValidStandard differs from json.Valid", text)
	}
	compareDecoder(t, text)
	var tokens []byte
	for r := jsonread.NewLenient(text); r.Remaining() > 0; {
		tokens = append(tokens, r.Token()...)
	}
	var compact bytes.Buffer
	if json.Compact(&compact, text) == nil && !bytes.Equal(tokens, compact.Bytes()) {
		t.Fatalf("%.100q: the tokens are %.100q", text, tokens)
	}
	r := jsonread.NewLenient(text)
	if value := r.Value(); json.Valid(text) && (!r.Done() || !bytes.Equal(value, bytes.TrimSpace(text))) {
		t.Fatalf("%.100q: the lenient reader returns %.100q", text, value)
	}
	if r = jsonread.NewLenient(text); got {
		r = jsonread.New(text)
	}
	if want && r.Peek() == '"' {
		var decoded string
		if err := json.Unmarshal(text, &decoded); err != nil || string(r.Text()) != decoded {
			t.Fatalf("%q: want %q, %v", text, decoded, err)
		}
	}
}

func TestSingleByteMutations(t *testing.T) {
	t.Parallel()
	for _, sample := range samples {
		if !jsonread.Valid([]byte(sample)) {
			t.Errorf("%s is refused", sample)
		}
		for i := range len(sample) {
			compare(t, []byte(sample[:i]))
			compare(t, []byte(sample[:i]+sample[i+1:]))
			for c := range 256 {
				compare(t, append(append([]byte(sample[:i]), byte(c)), sample[i+1:]...))
			}
		}
	}
}

func TestDepth(t *testing.T) {
	t.Parallel()
	for _, depth := range []int{10_000, 10_001} {
		compare(t, []byte(strings.Repeat("[", depth)+strings.Repeat("]", depth)))
	}
}

func FuzzValid(f *testing.F) {
	for _, sample := range samples {
		f.Add([]byte(sample))
	}
	f.Fuzz(compare)
}
