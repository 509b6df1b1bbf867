package runtime_test

import (
	"context"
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

// storedExchange is a request, its record, and its replay.
type storedExchange struct {
	Format          int
	Path, Key, Body string
	Header          http.Header
	Binding         store.Binding
	Outcome         store.Outcome
	Replay          string
	Cookie          string
}

// readStoredExchanges reads a fixture of at least count records. Never edit one of them; add those of
// a new format.
func readStoredExchanges(t *testing.T, path string, count int) (exchanges []storedExchange) {
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(text, &exchanges); err != nil || len(exchanges) < count {
		t.Fatalf("read %d records: %v", len(exchanges), err)
	}
	return exchanges
}

// restore returns a store with the exchange's record.
func (e storedExchange) restore(t *testing.T) store.Store {
	records := newMemory(t)
	claim := store.Claim{Key: e.Key, Token: store.NewToken(), Binding: e.Binding, Lease: time.Minute, Retain: time.Hour}
	if _, err := records.Reserve(t.Context(), claim); err != nil {
		t.Fatal(err)
	}
	if err := records.Finalize(t.Context(), e.Key, claim.Token, e.Outcome, time.Hour); err != nil {
		t.Fatal(err)
	}
	return records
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
// use neither.
func TestStoredRecordsOfNonIcebergAPIs(t *testing.T) {
	t.Parallel()
	for _, e := range readStoredExchanges(t, "testdata/records.json", 13) {
		synctest.Test(t, func(t *testing.T) {
			records := e.restore(t)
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

// storedFile is the metadata file of the large commit in testdata/catalog_records.json.
var storedFile = `{"table-uuid":"u","properties":{"a":"` + strings.Repeat("x", 40<<10) + `"}}`

// newStoredCatalog serves the operations of testdata/catalog_records.json, whose records were written
// with its SealKey or with none. Its loads return loaded.
func newStoredCatalog(t *testing.T, records store.Store, loaded string) *testServer {
	server := newServerWithStore(t, records, respondWith(200, loaded), func(cfg *runtime.Config) {
		cfg.SealKey = []byte(strings.Repeat("k", 32))
		cfg.ReadMetadata = func(context.Context, string) ([]byte, error) { return []byte(storedFile), nil }
	})
	guarded := runtime.Middleware(server.guard, runtime.IcebergOperations())(
		http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { _ = server.handle(w, r) }))
	server.http = runtime.Protect(guarded, server.guard)
	return server
}

// The catalog server's fixtures have neither settings nor references to files, because it stores
// summaries.
func TestStoredRecordsOfCatalogs(t *testing.T) {
	t.Parallel()
	for _, e := range readStoredExchanges(t, "testdata/catalog_records.json", 4) {
		for _, loaded := range []string{"{" + tableFields + "}", `{"config":{"sk":"bob.s"},` + tableFields + "}"} {
			synctest.Test(t, func(t *testing.T) {
				server := newStoredCatalog(t, e.restore(t), loaded)
				r := request{path: e.Path, key: e.Key, body: e.Body, header: e.Header}
				server.send(r).wantReplay(200, strings.Replace(e.Replay, "FILE", storedFile, 1))
				r.header = bearer("bob")
				got := server.send(r)
				if isCreation := strings.Contains(e.Replay, "config"); isCreation {
					got.wantReplay(200, loaded)
				} else {
					got.wantReplay(200, strings.Replace(e.Replay, "FILE", storedFile, 1))
				}
			})
		}
	}
}
