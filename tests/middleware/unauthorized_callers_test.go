package middleware

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"path/filepath"
	goruntime "runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/sqlguard"
	"github.com/onceberg/onceberg/store"
)

// costlyRequest is a request whose body takes a lot of memory to read, decompress or parse.
type costlyRequest struct {
	name, request, coding string
	body                  []byte
	hasUnknownSize        bool
}

func costlyRequests() (all []costlyRequest) {
	updates := func(n int) []byte { return []byte(`{"updates":[` + strings.Repeat("{},", n) + `{}]}`) }
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	w.Write(updates(1 << 20))
	w.Close()
	var members, changes []string
	for i := range 3000 {
		members = append(members, fmt.Sprintf(`"%x":{}`, 3000-i))
		changes = append(changes, fmt.Sprintf(`{"identifier":{"namespace":["n"],"name":"t%d"},%s`, i, firstAppend[1:]))
	}
	transaction := func(n int) []byte { return []byte(`{"table-changes":[` + strings.Join(changes[:n], ",") + `]}`) }
	large := updates(1 << 20)
	return []costlyRequest{
		{name: "gzip", request: updateTable, body: packed.Bytes(), coding: "gzip"},
		{name: "large", request: updateTable, body: large},
		{name: "large, unknown size", request: createTable, body: large, hasUnknownSize: true},
		{name: "large drop", request: "DELETE " + tableURL, body: large},
		{name: "almost 1 MiB", request: updateTable, body: updates(340_000)},
		{name: "small with many updates", request: updateTable, body: updates(5000)},
		{name: "small view with many updates", request: "POST /v1/namespaces/n/views/v", body: updates(5000)},
		{name: "small with many members", request: "POST /v1/namespaces/n/properties", body: []byte(`{"updates":{` + strings.Join(members[:1500], ",") + `}}`)},
		{name: "small with many levels", request: "POST /v1/tables/rename", body: []byte(`{"source":{"name":"t","namespace":[` + strings.Repeat(`"",`, 5000) + `""]}}`)},
		{name: "small transaction", request: "POST /v1/transactions/commit", body: transaction(50)},
		{name: "large transaction", request: "POST /v1/transactions/commit", body: transaction(3000)},
	}
}

// The test is not parallel, because it counts all allocations of the process.
func TestRejectionIsCheap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		requests := costlyRequests()
		for _, p := range positions {
			for _, rejection := range []struct {
				status int
				token  string
			}{{401, "wrong"}, {400, ""}, {403, "AWS4-HMAC-SHA256 forged"}, {302, ""}} {
				records, checks := newRecords(t), 0
				check := func(next http.Handler) http.Handler {
					return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
						checks++
						onlyAlice(rejection.status)(next).ServeHTTP(w, r)
					})
				}
				ours, control := p.build(guardOn(t, records, runtime.Config{}), check, &stubCatalog{}), p.build(nil, check, &stubCatalog{})
				for _, c := range requests {
					for _, key := range []string{newKey(), ""} {
						allocated := func(server http.Handler) (bytes int64, status int) {
							r := newRequest(c.request, key, c.body, "Authorization", rejection.token, "Content-Encoding", c.coding, "X-Client-Version", "Apache Iceberg 1.10.0")
							if checks = 0; c.hasUnknownSize {
								r.ContentLength = -1
							}
							var before, after goruntime.MemStats
							goruntime.ReadMemStats(&before)
							status = serve(server, r).Code
							goruntime.ReadMemStats(&after)
							return int64(after.TotalAlloc - before.TotalAlloc), status
						}
						base, _ := allocated(control)
						got, status := allocated(ours)
						_, err := records.Load(t.Context(), key)
						// The race detector makes sync.Pool drop items at random, so regexp allocates a varying amount.
						isCostly := got-base > 1<<20 && !testkit.HasRaceDetector()
						if isCostly || status < 300 || status >= 500 || checks > 5 || !errors.Is(err, store.ErrNotFound) {
							t.Errorf("%s, rejection %d, %s, key %q: got status %d, %d KiB over the control, %d requests and Load error %v; want a 3xx or 4xx, at most 1024 KiB and 5 requests, and ErrNotFound",
								p.name, rejection.status, c.name, key, status, (got-base)>>10, checks, err)
						}
					}
				}
			}
		}
	})
}

// Alice has the right to commit, but not to read anything.
func TestLargeCommitFromUnknownCallerIsAppliedOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		onlyWrites := checkWith(func(r *http.Request) int {
			if r.Method == http.MethodGet && strings.HasSuffix(r.URL.Path, "/namespaces") {
				return http.StatusForbidden
			}
			return 0
		})
		body := []byte(`{"requirements":[],"updates":[],"padding":"` + strings.Repeat("x", 2<<20) + `"}`)
		for _, p := range positions {
			catalog, key := &stubCatalog{}, newKey()
			server := p.build(guardOn(t, newRecords(t), runtime.Config{}), onlyWrites, catalog)
			for _, replayed := range []string{"", "true"} {
				got := serve(server, newRequest(updateTable, key, body, "Authorization", "alice"))
				if got.Code != 200 || got.Header().Get("Idempotency-Replayed") != replayed || catalog.mutations.Load() != 1 {
					t.Errorf("%s: commit returned %d %v after %d runs, want 200 with Idempotency-Replayed %q after 1",
						p.name, got.Code, got.Header(), catalog.mutations.Load(), replayed)
				}
			}
		}
	})
}

func TestRouterResponseIsNotStored(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for _, p := range positions {
			records, key := newRecords(t), newKey()
			server := p.build(guardOn(t, records, runtime.Config{}), onlyAlice(400), &stubCatalog{})
			for _, token := range []string{"", "alice"} {
				got := send(server, "POST /elsewhere/v1/namespaces", key, "Authorization", token)
				if _, err := records.Load(t.Context(), key); got.Code/100 != 4 || !errors.Is(err, store.ErrNotFound) {
					t.Errorf("%s, token %q: got status %d and Load error %v, want a 4xx and ErrNotFound", p.name, token, got.Code, err)
				}
			}
		}
	})
}

// serialStore serves one call at a time, each taking storeDelay.
type serialStore struct {
	store.Store
	connection chan struct{}
}

const storeDelay = 10 * time.Millisecond

func (s serialStore) wait() {
	s.connection <- struct{}{}
	<-time.After(storeDelay)
	<-s.connection
}

func (s serialStore) Load(ctx context.Context, key string) (*store.Record, error) {
	s.wait()
	return s.Store.Load(ctx, key)
}

func (s serialStore) Reserve(ctx context.Context, claim store.Claim) (store.Reservation, error) {
	s.wait()
	return s.Store.Reserve(ctx, claim)
}

func (s serialStore) Release(ctx context.Context, key string, token store.Token) error {
	s.wait()
	return s.Store.Release(ctx, key, token)
}

// On the fake clock, only the store takes time. A valid commit waits for at most one call of a refused client.
func TestRejectedClientsDoNotMonopolizeStore(t *testing.T) {
	t.Parallel()
	for _, p := range positions {
		synctest.Test(t, func(t *testing.T) {
			records := serialStore{newRecords(t), make(chan struct{}, 1)}
			server := p.build(guardOn(t, records, runtime.Config{}), onlyAlice(401), &stubCatalog{})
			commit := func(token string) time.Duration {
				start := time.Now()
				send(server, updateTable, newKey(), "Authorization", token)
				return time.Since(start)
			}
			alone := commit("alice")
			commit("expired")
			var clients sync.WaitGroup
			for i := range 200 {
				clients.Go(func() { commit(fmt.Sprint("random-", i)) })
			}
			for range 5 {
				synctest.Wait()
				if beside := commit("alice"); beside > 2*alone {
					t.Errorf("%s: a commit took %v alongside rejected clients and %v alone, want at most twice as long", p.name, beside, alone)
				}
			}
			clients.Wait()
		})
	}
}

// BenchmarkCommitBesideRefusedClients reports the median latency of valid commits on SQLite, both
// alone and alongside 200 clients that each send a rejected commit every 100 ms.
func BenchmarkCommitBesideRefusedClients(b *testing.B) {
	for _, p := range positions {
		b.Run(p.name, func(b *testing.B) {
			guard, closeGuard, err := sqlguard.Open(b.Context(), "sqlite:"+filepath.Join(b.TempDir(), "keys.db"), runtime.Config{Logger: slog.New(slog.DiscardHandler)})
			if err != nil {
				b.Fatal(err)
			}
			defer closeGuard()
			for name, guard := range map[string]*runtime.Guard{"guard": guard, "control": nil} {
				server := p.build(guard, onlyAlice(401), &stubCatalog{})
				b.ReportMetric(medianOfCommits(b, server, 0), name+"-alone-µs")
				b.ReportMetric(medianOfCommits(b, server, 200), name+"-beside-µs")
			}
		})
	}
}

func medianOfCommits(b *testing.B, server http.Handler, refusedClients int) (microseconds float64) {
	var clients sync.WaitGroup
	var hasEnded atomic.Bool
	for i := range refusedClients {
		clients.Go(func() {
			for pause := time.Duration(i) * time.Millisecond / 2; !hasEnded.Load(); pause = 100 * time.Millisecond {
				<-time.After(pause)
				send(server, updateTable, newKey(), "Authorization", newKey())
			}
		})
	}
	times := make([]time.Duration, max(b.N, 101))
	for i := range times {
		<-time.After(2 * time.Millisecond)
		start := time.Now()
		if got := send(server, updateTable, newKey(), "Authorization", "alice"); got.Code != http.StatusOK {
			b.Errorf("commit returned %d %s, want 200", got.Code, got.Body)
		}
		times[i] = time.Since(start)
	}
	hasEnded.Store(true)
	clients.Wait()
	slices.Sort(times)
	return float64(times[len(times)/2].Microseconds())
}
