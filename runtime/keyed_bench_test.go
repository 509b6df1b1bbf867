package runtime_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/store/memory"
)

// BenchmarkGuard measures a request with an almost empty handler and the in-memory store.
func BenchmarkGuard(b *testing.B) {
	op := &runtime.Operation{ID: "create", Method: http.MethodPost, Path: "/v1/namespaces", Idempotent: true, KeyHeader: "Idempotency-Key"}
	for _, kind := range []string{"no-guard", "no-key", "new-key", "replay"} {
		b.Run(kind, func(b *testing.B) {
			records, err := memory.New(memory.Options{MaxEntries: 1 << 30, MaxBytes: 1 << 40})
			if err != nil {
				b.Fatal(err)
			}
			guard, err := runtime.NewGuard(records, runtime.Config{})
			if err != nil {
				b.Fatal(err)
			}
			defer guard.Close(b.Context())
			var handler http.Handler = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "{}") })
			if kind != "no-guard" {
				handler = runtime.Middleware(guard, []*runtime.Operation{op})(handler)
			}
			key := uuid.Must(uuid.NewV7()).String()
			for b.Loop() {
				r, w := httptest.NewRequest(op.Method, op.Path, strings.NewReader(`{"namespace":["a"]}`)), httptest.NewRecorder()
				if kind == "new-key" {
					key = uuid.Must(uuid.NewV7()).String()
				}
				if kind != "no-key" {
					r.Header.Set(op.KeyHeader, key)
				}
				if handler.ServeHTTP(w, r); w.Code != http.StatusOK {
					b.Fatalf("request returned %d %s, want 200", w.Code, w.Body)
				}
			}
		})
	}
}

// BenchmarkSecrets measures a new key on a non-Iceberg API, without declared secrets, with one in the
// response, and with a password in the request.
func BenchmarkSecrets(b *testing.B) {
	for _, kind := range []string{"plain", "sealed", "password"} {
		b.Run(kind, func(b *testing.B) {
			op := newSignUp()
			if kind != "sealed" {
				op.Secrets = nil
			}
			if kind == "password" {
				op.Passwords = []string{"password"}
			}
			records, err := memory.New(memory.Options{MaxEntries: 1 << 30, MaxBytes: 1 << 40})
			if err != nil {
				b.Fatal(err)
			}
			guard, err := runtime.NewGuard(records, runtime.Config{})
			if err != nil {
				b.Fatal(err)
			}
			defer guard.Close(b.Context())
			handler := runtime.Middleware(guard, []*runtime.Operation{op})(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				io.WriteString(w, tokenResponse)
			}))
			r := request{path: op.Path, header: http.Header{"Authorization": {"Bearer a"}}, ctx: runtime.WithPrincipal(b.Context(), "ann")}
			for b.Loop() {
				r.key = uuid.Must(uuid.NewV7()).String()
				w := httptest.NewRecorder()
				if handler.ServeHTTP(w, r.http()); w.Code != http.StatusOK {
					b.Fatalf("request returned %d %s, want 200", w.Code, w.Body)
				}
			}
		})
	}
}
