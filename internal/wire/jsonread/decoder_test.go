package jsonread_test

import (
	"bytes"
	"encoding/json"
	"testing"

	"github.com/onceberg/onceberg/internal/wire/jsonread"
)

// record has a field for each kind of value that a Decoder reads.
type record struct {
	S string
	N int64
	P *int64
	L []record `json:",omitempty"`
}

func (r *record) read(d *jsonread.Decoder) {
	for name := range d.Members() {
		switch {
		case jsonread.IsField(name, "s"):
			d.String(&r.S)
		case jsonread.IsField(name, "n"):
			d.Int64(&r.N)
		case jsonread.IsField(name, "p"):
			r.P = d.OptionalInt64()
		case jsonread.IsField(name, "l"):
			jsonread.List(d, &r.L, (*record).read)
		}
	}
}

// compareDecoder checks that a Decoder accepts the same input as json.Unmarshal and produces the
// same values.
func compareDecoder(t *testing.T, text []byte) {
	t.Helper()
	var got, want record
	d := jsonread.NewDecoder(text)
	got.read(d)
	gotErr := d.Finish()
	wantErr := json.Unmarshal(text, &want)
	if (gotErr == nil) != (wantErr == nil) {
		t.Fatalf("%.200q: got the error %v, want %v", text, gotErr, wantErr)
	}
	gotText, _ := json.Marshal(got)
	wantText, _ := json.Marshal(want)
	if gotErr == nil && !bytes.Equal(gotText, wantText) {
		t.Fatalf("%.200q: got %s, want %s", text, gotText, wantText)
	}
}

func TestDecoderErrorsNameTheField(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		`[]`:                `expected an object before the first field`,
		`{"l":[{"n":1.5}]}`: `expected a 64-bit integer near field "n"`,
		`{"s":1,"l":2}`:     `expected a string near field "s"`,
		`{"x":[1,]}`:        `invalid JSON near field "x"`,
	} {
		d := jsonread.NewDecoder([]byte(text))
		new(record).read(d)
		if err := d.Finish(); err == nil || err.Error() != want {
			t.Errorf("%s: got %v, want %s", text, err, want)
		}
	}
}
