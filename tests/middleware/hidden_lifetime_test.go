package middleware

import (
	"io"
	"net/http"
	"testing"

	"github.com/onceberg/onceberg/runtime"
)

func TestHiddenLifetime(t *testing.T) {
	forEachServer(t, runtime.Config{HideLifetime: true}, func(t *testing.T, wrap wrapper) {
		for _, own := range []string{
			`{"defaults":{}}`,
			`{"defaults":{},"idempotency-key-lifetime":"P1D"}`,
			`{"defaults":{},"idempotency-key-lifetime":""}`, // from FormatDuration(guard.Lifetime())
		} {
			server, key := wrap(func(w http.ResponseWriter, _ *http.Request) error {
				_, err := io.WriteString(w, own)
				return err
			}), newKey()
			wantResponse(t, send(server, "GET /v1/config", ""), 200, `{"defaults":{}}`, false)
			wantResponse(t, send(server, createTable, key), 200, own, false)
			wantResponse(t, send(server, createTable, key), 200, own, true)
		}
	})
}
