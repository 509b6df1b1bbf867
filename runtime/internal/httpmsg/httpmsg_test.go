package httpmsg_test

import (
	"bytes"
	"compress/gzip"
	"compress/zlib"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
)

func pack[W io.WriteCloser](newWriter func(io.Writer) W, body []byte) []byte {
	var packed bytes.Buffer
	w := newWriter(&packed)
	w.Write(body)
	w.Close()
	return packed.Bytes()
}

func TestDecode(t *testing.T) {
	plain := bytes.Repeat([]byte("x"), 100)
	for coding, body := range map[string][]byte{
		"GZIP":          pack(gzip.NewWriter, plain),
		"deflate, gzip": pack(gzip.NewWriter, pack(zlib.NewWriter, plain)),
		"deflate":       pack(zlib.NewWriter, plain)[2:], // middleware often omits the zlib header
		"zstd":          []byte("\x28\xb5\x2f\xfd\x20\x64\x23\x03\x00x"),
	} {
		header := http.Header{"Content-Encoding": {coding}}
		if got, err := httpmsg.Decode(header, nil, body, 100); err != nil || !bytes.Equal(got, plain) {
			t.Errorf("%s: Decode = %q, %v, want %q", coding, got, err, plain)
		}
		if _, err := httpmsg.Decode(header, nil, body, 99); err == nil {
			t.Errorf("%s: Decode of a body over the limit succeeded, want an error", coding)
		}
		if got, err := httpmsg.Decode(header, header, plain, 100); err != nil || !bytes.Equal(got, plain) {
			t.Errorf("%s set by outer middleware: Decode = %q, %v, want %q", coding, got, err, plain)
		}
	}
	if _, err := httpmsg.Decode(http.Header{"Content-Encoding": {"br"}}, nil, plain, 100); err == nil {
		t.Error("Decode of unsupported coding br succeeded, want an error")
	}
}

func TestWithSupportedCodingsChangesOnlyItsCopy(t *testing.T) {
	for offer, want := range map[string]string{"": "", "br": "identity", "br, gzip;q=0.5": "gzip;q=0.5"} {
		r := &http.Request{Header: http.Header{"Accept-Encoding": {offer}}}
		got := httpmsg.WithSupportedCodings(r).Header.Get("Accept-Encoding")
		if got != want || r.Header.Get("Accept-Encoding") != offer {
			t.Errorf("WithSupportedCodings(%q) = %q, want %q; original header is now %v, want it unchanged", offer, got, want, r.Header)
		}
	}
}

func TestIsJSON(t *testing.T) {
	for mediaType, want := range map[string]bool{"": true, "Application/JSON; charset=utf-8": true, "application/problem+json": true, "text/html": false} {
		if got := httpmsg.IsJSON(http.Header{"Content-Type": {mediaType}}); got != want {
			t.Errorf("IsJSON(%q) = %v, want %v", mediaType, got, want)
		}
	}
}

func TestErrorType(t *testing.T) {
	for body, want := range map[string]string{`{"error":{"type":"T"}}`: "T", `{"error":"T"}`: "", "not found": ""} {
		if got := httpmsg.ErrorType(nil, []byte(body)); got != want {
			t.Errorf("ErrorType(%s) = %q, want %q", body, got, want)
		}
	}
}

func TestFieldValues(t *testing.T) {
	r := httptest.NewRequest("GET", "/?f=query", nil)
	r.Header = http.Header{"F": {"header"}, "Cookie": {"f=cookie"}}
	for _, in := range []string{"query", "header", "cookie"} {
		if got := (httpmsg.Field{In: in, Name: "f"}).Values(r); !slices.Equal(got, []string{in}) {
			t.Errorf("Values in %s = %q, want [%q]", in, got, in)
		}
	}
}

func TestLimitedCopyKeepsAllBytesOrNone(t *testing.T) {
	c := httpmsg.LimitedCopy{Free: 2}
	for _, want := range []string{"x", "xx", ""} {
		if n, err := c.Write([]byte("x")); n != 1 || err != nil || string(c.Data) != want {
			t.Errorf("Write = %d, %v with Data %q, want 1, nil with Data %q", n, err, c.Data, want)
		}
	}
}
