package bunstore_test

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/onceberg/onceberg/store"
	"github.com/onceberg/onceberg/store/bunstore"
)

// Zero is not stored as NULL or as a default value, and NULL is not stored as zero.
func TestZeroAndNull(t *testing.T) {
	onEach(t, func(t *testing.T, d database) {
		s, _ := d.openMigrated(t)
		zeros := bunstore.RowOfZeros()
		nulls := bunstore.RowOfNulls()
		for _, written := range []*bunstore.Row{zeros, nulls} {
			if _, err := s.Base().NewInsert().Model(written).Exec(t.Context()); err != nil {
				t.Fatal(err)
			}
			read, err := s.Find(t.Context(), written.Key)
			if err != nil {
				t.Fatal(err)
			}
			read.ReadAt, read.MayBeLost, read.Writer, read.Horizon = 0, false, 0, 0
			if diff := cmp.Diff(written, read); diff != "" {
				t.Errorf("round trip mismatch (-written +read):\n%s", diff)
			}
		}
		for column, want := range map[string]int{"http_status": 0, "finalized_at": 0, "lease_expires_at": 0, "attempt": 0, "expires_at": 0} {
			var n int
			query := fmt.Sprintf("SELECT count(*) FROM iceberg_idempotency_key_meta WHERE idempotency_key = ? AND %s = %d", column, want)
			if err := s.Base().NewRaw(query, zeros.Key).Scan(t.Context(), &n); err != nil {
				t.Fatal(err)
			}
			if n != 1 {
				t.Errorf("found %d rows with %s = %d, want 1", n, column, want)
			}
		}
	})
}

// corruptions are row modifications that no store would make.
var corruptions = map[string]string{
	"status 0":                     "http_status = 0",
	"status 99":                    "http_status = 99",
	"status 600":                   "http_status = 600",
	"status 999":                   "http_status = 999",
	"negative status":              "http_status = -1",
	"unknown encoding":             "response_encoding = 'lzma'",
	"encoding in another case":     "response_encoding = 'BODY'",
	"no encoding":                  "response_encoding = NULL",
	"omitted body that is there":   "response_encoding = 'omitted'",
	"headers that are no JSON":     "response_headers = '{'",
	"headers that are null":        "response_headers = 'null'",
	"headers that are a list":      "response_headers = '[]'",
	"header values that are text":  "response_headers = '{\"ETag\":\"x\"}'",
	"header beyond bytes":          "response_headers = '{\"ETag\":[\"\\u0100\"]}'",
	"no headers":                   "response_headers = NULL",
	"no response":                  "response_summary = NULL",
	"final without finalized_at":   "finalized_at = NULL",
	"reserved with finalized_at":   "http_status = NULL",
	"reserved with a response":     "http_status = NULL, finalized_at = NULL, lease_expires_at = expires_at",
	"reserved without a lease":     "http_status = NULL, finalized_at = NULL, response_headers = NULL, response_encoding = NULL, response_summary = NULL",
	"hash with one byte":           "request_hash = 'ab'",
	"short hash":                   "request_hash = 'abc'",
	"hash in upper case":           "principal_hash = upper(principal_hash)",
	"hash that is not hexadecimal": "principal_hash = concat('zz', substr(principal_hash, 3))",
	"no owner":                     "owner = ''",
}

func TestCorruptRows(t *testing.T) {
	onEach(t, func(t *testing.T, d database) {
		s, _ := d.openMigrated(t)
		for name, edit := range corruptions {
			claim := newClaim()
			mustReserve(t, s, claim)
			if err := s.Finalize(t.Context(), claim.Key, claim.Token, successOutcome(), claim.Retain); err != nil {
				t.Fatal(err)
			}
			// bun takes a backslash before a question mark for an escape; none
			// of the edits has one.
			mustExec(t, s.Base(), "UPDATE iceberg_idempotency_key_meta SET "+d.translateSQL(edit)+" WHERE idempotency_key = '"+claim.Key+"'")

			if rec, err := s.Load(t.Context(), claim.Key); !errors.Is(err, store.ErrCorrupt) {
				t.Errorf("%s: Load() = %+v, %v; want ErrCorrupt", name, rec, err)
			}
			if got, err := s.Reserve(t.Context(), newAttempt(claim)); !errors.Is(err, store.ErrCorrupt) {
				t.Errorf("%s: Reserve() = %+v, %v; want ErrCorrupt", name, got, err)
			}
			rec, err := s.Transact(t.Context(), newAttempt(claim), emptyMutation)
			if !errors.Is(err, store.ErrCorrupt) {
				t.Errorf("%s: Transact() = %+v, %v; want ErrCorrupt", name, rec, err)
			}
		}
	})
}

// Some databases reject bytes that a request path can contain.
func TestInvalidText(t *testing.T) {
	onEach(t, func(t *testing.T, d database) {
		s, _ := d.openMigrated(t)
		claim := newClaim()
		claim.Binding.Operation = "dropTable a\x00b\x1fc\xff ü 表 😀 ' \" \\ ? ?now"
		claim.Audit = "node\x00\xfe"
		mustReserve(t, s, claim)
		rec, err := s.Load(t.Context(), claim.Key)
		if err != nil {
			t.Fatal(err)
		}
		const bad = "\ufffd"
		if want := "dropTable a" + bad + "b\x1fc" + bad + " ü 表 😀 ' \" \\ ? ?now"; rec.Binding.Operation != want {
			t.Errorf("Operation is %q, want %q", rec.Binding.Operation, want)
		}
		if want := "node" + bad + bad; rec.Audit != want {
			t.Errorf("Audit is %q, want %q", rec.Audit, want)
		}
	})
}

// Any row gives a valid record or ErrCorrupt.
func FuzzRecord(f *testing.F) {
	hash := strings.Repeat("0f", 32)
	f.Add("k", hash, hash, "o", int64(200), byte(0), `{"ETag":["1"]}`, "body", []byte("x"), int64(1), int64(2))
	f.Add("k", hash, hash, "o", int64(0), byte(0b11111), "", "", []byte(nil), int64(1), int64(2))
	f.Add("k", hash, "XX", "", int64(-7), byte(0b10101), `{"a":["\u0100"]}`, "omitted", []byte("x"), int64(-1), int64(1<<62))
	f.Fuzz(func(t *testing.T, key, principal, request, owner string, status int64, nulls byte,
		header, encoding string, payload []byte, lease, expires int64,
	) {
		r := &bunstore.Row{Key: key, Principal: principal, Request: request, Owner: owner, Payload: payload, ExpiresAt: expires}
		if nulls&1 == 0 {
			r.Status = &status
		}
		if nulls&2 == 0 {
			r.Header = &header
		}
		if nulls&4 == 0 {
			r.Encoding = &encoding
		}
		if nulls&8 == 0 {
			r.FinalizedAt = &lease
		}
		if nulls&16 == 0 {
			r.LeaseExpiresAt = &lease
		}
		rec, err := bunstore.Record(r)
		if err != nil {
			if !errors.Is(err, store.ErrCorrupt) {
				t.Fatalf("decoding the row returned %v, want %v", err, store.ErrCorrupt)
			}
			return
		}
		if rec.Key == "" || rec.Token == "" {
			t.Fatalf("decoded record = %+v, want a key and a token", rec)
		}
		if rec.Final() != (r.Status != nil) {
			t.Fatalf("status %v decoded to outcome %+v, want an outcome exactly when there is a status", r.Status, rec.Outcome)
		}
		if o := rec.Outcome; o != nil && (o.Status < 100 || o.Status > 599 || !o.Kind.Valid() || o.Header == nil) {
			t.Fatalf("decoded outcome = %+v, want a valid status, kind and header", o)
		}
	})
}

func TestHeaderRoundTrip(t *testing.T) {
	t.Parallel()
	text := rapid.Custom(func(t *rapid.T) string { return string(rapid.SliceOf(rapid.Byte()).Draw(t, "bytes")) })
	rapid.Check(t, func(t *rapid.T) {
		header := http.Header(rapid.MapOf(text, rapid.SliceOf(text)).Draw(t, "header"))
		encoded, err := bunstore.EncodeHeader(header)
		if err != nil {
			t.Fatal(err)
		}
		decoded, err := bunstore.DecodeHeader(encoded)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(header, decoded); diff != "" {
			t.Fatalf("round trip mismatch (-original +decoded):\n%s", diff)
		}
	})
}

func TestHeaderIsReadable(t *testing.T) {
	t.Parallel()
	encoded, err := bunstore.EncodeHeader(http.Header{"ETag": {`"5"`}, "Location": {"/v1/t"}})
	if err != nil {
		t.Fatal(err)
	}
	if want := `{"ETag":["\"5\""],"Location":["/v1/t"]}`; encoded != want {
		t.Errorf("encoded header = %s, want %s", encoded, want)
	}
}
