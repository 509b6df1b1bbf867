package outcome_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/runtime/internal/outcome"
	"github.com/onceberg/onceberg/store"
)

func jsonHeader() http.Header { return http.Header{"Content-Type": {"application/json"}} }

func TestBodyRoundTrip(t *testing.T) {
	for body, kind := range map[string]store.Kind{
		"":                        "body",
		`{ "a": 1 }`:              "body",
		`{"invalid`:               "zstd",
		strings.Repeat("1", 1023): "body",
		strings.Repeat("1", 1024): "zstd",
	} {
		o := &store.Outcome{Status: 200, Header: jsonHeader()}
		buffer := []byte(body)
		outcome.SetBody(o, buffer)
		clear(buffer)
		if got, err := outcome.Body(o); err != nil || string(got) != body || o.Kind != kind {
			t.Errorf("Body = %.20q, %v from kind %s, want %.20q from kind %s", got, err, o.Kind, body, kind)
		}
		if got := outcome.HasData(o); got != (body != "") {
			t.Errorf("HasData = %v for body %.20q, want %v", got, body, !got)
		}
	}
}

func TestBodyStoredFormats(t *testing.T) {
	const frame = "\x28\xb5\x2f\xfd\x20\x02\x11\x00\x00{}"
	for _, c := range []struct {
		kind     store.Kind
		payload  string
		isUsable bool
	}{
		{"body", "{}", true},
		{"zstd", frame, true},
		{"body", "{", false},
		{"zstd", frame[:10], false},
		{"zstd", "", false},
		{"omitted", "", false},
		{"newer", "{}", false},
	} {
		got, err := outcome.Body(&store.Outcome{Status: 200, Header: jsonHeader(), Kind: c.kind, Payload: []byte(c.payload)})
		if (err == nil) != c.isUsable || (string(got) == "{}") != c.isUsable {
			t.Errorf("Body of %s %q = %q, %v, want usable = %t", c.kind, c.payload, got, err, c.isUsable)
		}
	}
}

// Records survive upgrades, so these strings must not change.
func TestNoteStoredFormat(t *testing.T) {
	for text, note := range map[string]outcome.Note{
		"":                                     {},
		"anonymous=1":                          {WasAnonymous: true},
		"reload=1":                             {HasReducedMetadata: true},
		"renew=1":                              {HadSecrets: true},
		"credentials=c&principal=p&uuid=a%26b": {Credentials: "c", Principal: "p", UUID: "a&b"},
	} {
		o := &store.Outcome{Header: http.Header{}}
		note.AddTo(o)
		if got := o.Header.Get("Onceberg-Replay"); got != text {
			t.Errorf("AddTo stored %+v as %q, want %q", note, got, text)
		}
		for _, stored := range []string{text, "newer=1&" + text} {
			o.Header.Set("Onceberg-Replay", stored)
			if got := outcome.NoteOf(o); got != note {
				t.Errorf("NoteOf(%q) = %+v, want %+v", stored, got, note)
			}
		}
	}
}

func TestOmittedBodyIsDataOnlyForSuccess(t *testing.T) {
	for status, want := range map[int]bool{200: true, 409: false} {
		if got := outcome.HasData(&store.Outcome{Status: status, Kind: store.KindOmitted}); got != want {
			t.Errorf("HasData = %t for status %d, want %t", got, status, want)
		}
	}
}

func TestNoContentIsNotInvalidJSON(t *testing.T) {
	if _, err := outcome.Body(&store.Outcome{Status: 204, Header: jsonHeader(), Kind: store.KindBody}); err != nil {
		t.Errorf("Body returned %v, want no error", err)
	}
}
