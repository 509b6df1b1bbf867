package middleware

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/generated"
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

func TestHiddenLifetimeInGeneratedHandlers(t *testing.T) {
	t.Parallel()
	guard := newGuard(t, runtime.Config{HideLifetime: true})
	if got := guard.Lifetime(); got != 0 {
		t.Errorf("Lifetime() = %v, want 0 so that custom handlers don't advertise it", got)
	}
	for _, own := range []*string{nil, new("P1D"), new(runtime.FormatDuration(guard.Lifetime()))} {
		mux := http.NewServeMux()
		for _, route := range generated.Routes(generated.API{GetConfig: func(context.Context, generated.GetConfigInput) (*generated.CatalogConfig, error) {
			return &generated.CatalogConfig{IdempotencyKeyLifetime: own}, nil
		}}, guard) {
			if route.Operation.ID == "getConfig" {
				mux.Handle(route.Path, route.Handler)
			}
		}
		if got := send(mux, "GET /v1/config", ""); got.Code != 200 || strings.Contains(got.Body.String(), "lifetime") {
			t.Errorf("GET /v1/config returned %d %s, want 200 without a lifetime", got.Code, got.Body)
		}
	}
}
