package runtime_test

import (
	"encoding/json"
	"net/http"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/store"
)

// storedExchange is a request to a non-Iceberg API, its record, and its replay.
type storedExchange struct {
	Format          int
	Path, Key, Body string
	Header          http.Header
	Binding         store.Binding
	Outcome         store.Outcome
	Replay          string
	Cookie          string
}

// newStoredServer serves the operations of testdata/records.json.
func newStoredServer(t *testing.T, records store.Store, handler runtime.Handler) *testServer {
	signUp, accept, rotate := newSignUp(), newSignUp(), newSignUp()
	signUp.Passwords = []string{"password"}
	accept.ID, accept.Path, accept.RequestTokens = "accept", "/invitations/{token}", []string{"token"}
	rotate.ID, rotate.Path = "rotate", "/keys"
	server := newServerWithStore(t, records, handler, func(cfg *runtime.Config) { cfg.SealKey = []byte(strings.Repeat("k", 32)) })
	guarded := runtime.Middleware(server.guard, []*runtime.Operation{signUp, accept, rotate})(
		http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { _ = server.handle(w, r) }))
	server.http = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "" {
			r = r.WithContext(runtime.WithPrincipal(r.Context(), "ann"))
		}
		guarded.ServeHTTP(w, r)
	})
	return server
}

// The catalog server's fixtures have no sealed response or salted hash, because Iceberg's operations
// use neither. Never edit a record in this fixture; add those of a new format.
func TestStoredRecordsOfNonIcebergAPIs(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("testdata/records.json")
	if err != nil {
		t.Fatal(err)
	}
	var exchanges []storedExchange
	if err := json.Unmarshal(text, &exchanges); err != nil || len(exchanges) < 13 {
		t.Fatalf("read %d records: %v", len(exchanges), err)
	}
	for _, e := range exchanges {
		synctest.Test(t, func(t *testing.T) {
			records := newMemory(t)
			claim := store.Claim{Key: e.Key, Token: store.NewToken(), Binding: e.Binding, Lease: time.Minute, Retain: time.Hour}
			if _, err := records.Reserve(t.Context(), claim); err != nil {
				t.Fatal(err)
			}
			if err := records.Finalize(t.Context(), e.Key, claim.Token, e.Outcome, time.Hour); err != nil {
				t.Fatal(err)
			}
			server := newStoredServer(t, records, respondWith(200, `{}`))
			r := request{path: e.Path, key: e.Key, body: e.Body, header: e.Header}
			if got := server.send(r).wantReplay(e.Outcome.Status, e.Replay).Header().Get("Set-Cookie"); got != e.Cookie {
				t.Errorf("format %d, %s: cookie = %q, want %q", e.Format, e.Path, got, e.Cookie)
			}
			r.body = `{"password":"coffee"}`
			server.send(r).wantError(422, runtime.TypeKeyReused)
			server.wantRuns(0)
		})
	}
}
