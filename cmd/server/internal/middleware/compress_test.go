package middleware_test

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"hash/crc32"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/cmd/server/internal/middleware"
)

// recorder also keeps the address of the longest write, which repeats if it comes from the cache.
type recorder struct {
	*httptest.ResponseRecorder
	longest []byte
}

func (r *recorder) Write(p []byte) (int, error) {
	if len(p) > len(r.longest) {
		r.longest = p
	}
	return r.ResponseRecorder.Write(p)
}

// newCompressor returns a function that serves a response in the given writes, checks what the
// client gets, and returns the address of the longest compressed part.
func newCompressor(t *testing.T) func(writes ...string) *byte {
	var current []string
	handler, err := middleware.CompressResponses(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusAccepted)
		for _, text := range current {
			buffer := []byte(text)
			w.Write(buffer)
			clear(buffer) // handlers reuse their buffers
		}
	}))
	if err != nil {
		t.Fatal(err)
	}
	return func(writes ...string) *byte {
		t.Helper()
		current = writes
		request, response := httptest.NewRequest(http.MethodGet, "/", nil), &recorder{ResponseRecorder: httptest.NewRecorder()}
		request.Header.Set("Accept-Encoding", "gzip")
		handler.ServeHTTP(response, request)
		plain, err := gzip.NewReader(response.Body)
		if err != nil || response.Code != http.StatusAccepted || response.Result().Header.Get("Content-Encoding") != "gzip" {
			t.Fatalf("got status %d, headers %v and error %v, want a 202 with gzip", response.Code, response.Header(), err)
		}
		plain.Multistream(false) // some clients ignore any further members
		got, err := io.ReadAll(plain)
		if want := strings.Join(writes, ""); err != nil || string(got) != want || response.Body.Len() > 0 {
			t.Fatalf("got %d bytes that end in %q, error %v and %d trailing bytes; want the %d bytes written",
				len(got), got[max(0, len(got)-20):], err, response.Body.Len(), len(want))
		}
		return &response.longest[0]
	}
}

func TestMetadataIsCompressedOnce(t *testing.T) {
	t.Parallel()
	serve, metadata := newCompressor(t), strings.Repeat(`{"snapshot-id":1},`, 100_000)
	first := serve(`{"metadata":`, metadata, "", `,"config":{"token":"alice"}}`)
	if serve(`{"metadata":`, metadata, `,"config":{"token":"bob"}}`) != first {
		t.Error("the same metadata was compressed again for another caller")
	}
	serve(`{"metadata":`, strings.Replace(metadata, "1", "2", 1), "}")
	serve(`{"metadata":`, metadata[:len(metadata)-1]+"!", "}")
	serve(strings.SplitAfter(metadata[:40_000], ",")...)
	serve(strings.Repeat(metadata, 10)) // too large to cache

	for _, suffix := range "abcdefghijklmnopqrst" {
		serve(`{"metadata":`, metadata+string(suffix))
	}
	if serve(`{"metadata":`, metadata) == first {
		t.Error("the cache kept more than 32 MiB")
	}
}

func TestPartsWithEqualChecksums(t *testing.T) {
	t.Parallel()
	serve := newCompressor(t)
	for _, letter := range []byte("aba") {
		text := bytes.Repeat([]byte{letter}, 40_000)
		// All texts that end in their own CRC have the same CRC.
		serve(strings.Repeat(" ", 33_000), string(binary.LittleEndian.AppendUint32(text, crc32.ChecksumIEEE(text))))
	}
}
