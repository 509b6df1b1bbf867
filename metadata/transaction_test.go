package metadata_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/metadata"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/sqlguard"
)

func TestCommitToMissingTable(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	c := newTestCatalog(ctx, 2, "a", "b")
	applied, property, appended := c.append("a"), c.setProperty("b"), c.append("b")
	must(0, c.commit(ctx, applied))
	delete(c.tables, "b")

	for _, missing := range []change{property, appended} {
		for _, body := range [][]byte{nil, []byte(missing.text), transactionBody(missing)} {
			_, err := must(metadata.ParseCommit([]byte(missing.text))).Apply(runtime.WithRawBody(ctx, body), nil)
			response, _ := errors.AsType[*runtime.Error](err)
			if status(0, err) != 404 || response.Type != "NoSuchTableException" || response.NotApplied {
				t.Errorf("Apply() with body %s: got error %v, want 404 NoSuchTableException without NotApplied", body, err)
			}
		}
		for first, want := range map[change]int{c.append("a"): 404, applied: 500} {
			err := c.commit(runtime.WithRawBody(ctx, transactionBody(first, missing)), first, missing)
			if status(0, err) != want || isStateUnknown(nil, err) != (want == 500) {
				t.Errorf("after %s: got %v, want %d", first.text, err, want)
			}
		}
	}

	incomplete := must(metadata.ParseCommit([]byte(`{"requirements": [{"type": "assert-create"}]}`)))
	if got := status(incomplete.Apply(ctx, nil)); got != 400 {
		t.Errorf("an invalid creation got %d", got)
	}
}

// The first table has discarded its snapshot, so only its metadata log shows the transaction.
func TestTransactionWithDiscardedSnapshot(t *testing.T) {
	t.Parallel()
	synctest.Test(t, testDiscardedSnapshot) // tables reject snapshots with old timestamps
}

func testDiscardedSnapshot(t *testing.T) {
	ctx := t.Context()
	for format := 1; format <= 2; format++ {
		for _, isApplied := range []bool{false, true} {
			for _, discard := range []string{"rollback", "replace"} {
				c := newTestCatalog(ctx, format, "a", "b")
				must(0, c.commit(ctx, c.append("a")))
				changes, replace := []change{c.append("a"), c.append("b")}, c.replace("a")
				if isApplied {
					must(0, c.commit(ctx, changes...))
				}
				if discard == "replace" {
					must(0, c.commit(ctx, replace))
				} else {
					must(0, c.commit(ctx, c.rollBack("a")))
					must(0, c.commit(ctx, c.append("a")))
				}
				must(0, c.commit(ctx, c.expire("a")))

				err := c.commit(runtime.WithRawBody(ctx, transactionBody(changes...)), changes...)
				if isApplied && !isStateUnknown(nil, err) || !isApplied && status(0, err) != 409 {
					t.Errorf("format %d, %s, applied %t: got %v", format, discard, isApplied, err)
				}
			}
		}
	}
}

// api serves the catalog. Like the starter server, it applies changes in the order of their names.
func (c *testCatalog) api() generated.API {
	return generated.API{
		LoadTable: func(_ context.Context, in generated.LoadTableInput) (*generated.LoadTableResult, error) {
			result := &generated.LoadTableResult{Metadata: c.tables[in.Table].JSON()}
			result.MetadataLocation.Set(c.tables[in.Table].FileLocation())
			return result, nil
		},
		CommitTransaction: func(ctx context.Context, _ generated.CommitTransactionInput) error {
			var request struct {
				Changes []json.RawMessage `json:"table-changes"`
			}
			must(0, json.Unmarshal(runtime.RawBody(ctx), &request))
			changes := make([]change, len(request.Changes))
			for _, text := range request.Changes {
				var named struct{ Identifier struct{ Name string } }
				must(0, json.Unmarshal(text, &named))
				name := named.Identifier.Name
				changes[name[0]-'a'] = change{table: name, text: string(text)}
			}
			return c.commit(ctx, changes...)
		},
	}
}

func newGuard(t *testing.T, mode runtime.Mode, hasHooks bool) *runtime.Guard {
	config := runtime.Config{Mode: mode, Logger: slog.New(slog.DiscardHandler)}
	if hasHooks {
		config.Authorize = func(context.Context, *runtime.Request) error { return nil }
		config.Replay = func(context.Context, *runtime.Request, []byte) (any, error) { return nil, nil }
		config.Reconcile = func(context.Context, *runtime.Request) (runtime.ReconcileResult, any, error) {
			return runtime.ReconcileUnknown, nil, nil
		}
	}
	guard, closeGuard, err := sqlguard.Open(t.Context(), "sqlite:"+filepath.Join(t.TempDir(), "keys.db"), config)
	must(0, err)
	t.Cleanup(func() { closeGuard() })
	return guard
}

func ownRoutes(api generated.API, guard *runtime.Guard) http.Handler {
	mux := http.NewServeMux()
	for _, route := range generated.Routes(api, guard) {
		if route.Path == "/v1/namespaces/{namespace}/tables/{table}" || route.Path == "/v1/transactions/commit" {
			mux.Handle(route.Operation.Method+" "+route.Path, route.Handler)
		}
	}
	return mux
}

func protected(api generated.API, guard *runtime.Guard) http.Handler {
	return runtime.Protect(generated.Handler(api, nil), guard)
}

// The handler stops at the schema change, and never sees the table that proves the outcome. A
// conflict keeps its 409 wherever the guard can load that table.
func TestTransactionWithUnexaminedTable(t *testing.T) {
	t.Parallel()
	for name, setup := range map[string]struct {
		handler           func(generated.API, *runtime.Guard) http.Handler
		hasHooks          bool
		applied, conflict int
	}{
		"own routes":           {ownRoutes, false, 204, 409},
		"own routes and hooks": {ownRoutes, true, 500, 500},
		"Handler and hooks":    {generated.Handler, true, 204, 409},
		"Protect":              {protected, false, 204, 409},
	} {
		for _, mode := range []runtime.Mode{runtime.ModeTwoPhase, runtime.ModeTransactional} {
			t.Run(name+"/"+string(mode), func(t *testing.T) {
				t.Parallel()
				ctx := t.Context()
				c := newTestCatalog(ctx, 2, "a", "b")
				server := httptest.NewServer(setup.handler(c.api(), newGuard(t, mode, setup.hasHooks)))
				defer server.Close()
				expect := func(want int, what string, changes ...change) {
					t.Helper()
					newKey := must(uuid.NewV7()).String()
					for i, key := range []string{newKey, newKey, ""} {
						if got := postTransaction(ctx, server.URL, key, changes); got != want {
							t.Errorf("%s, request %d: got %d, want %d", what, i, got, want)
						}
					}
				}

				column, otherWriter, appended := c.addColumn("a"), c.addColumn("a"), c.append("b")
				must(0, c.commit(ctx, column, appended)) // by another node
				expect(setup.applied, "applied", column, appended)
				expect(setup.conflict, "conflict", otherWriter, c.append("b"))
				expect(setup.conflict, "conflict, in another order", c.append("b"), otherWriter)
				expect(409, "conflict without snapshots", otherWriter, c.setProperty("b"))

				outdated := c.append("a")
				must(0, c.commit(ctx, c.append("a")))
				expect(409, "conflict of an append", outdated, c.append("b"))
			})
		}
	}
}

func postTransaction(ctx context.Context, url, key string, changes []change) int {
	body := bytes.NewReader(transactionBody(changes...))
	request := must(http.NewRequestWithContext(ctx, http.MethodPost, url+"/v1/transactions/commit", body))
	request.Header.Set("Content-Type", "application/json")
	if key != "" {
		request.Header.Set("Idempotency-Key", key)
	}
	response := must(http.DefaultClient.Do(request))
	response.Body.Close()
	return response.StatusCode
}

// Format version 1 has no sequence numbers, so an ordinary conflict makes Apply read the log.
func TestConflictInLongOrIncompleteLog(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		bucket := new(memoryBucket)
		c := newTestCatalog(ctx, 1)
		c.files = bucket.warehouse()
		c.create(ctx, "a")
		c.create(ctx, "b")
		must(0, c.commit(ctx, c.append("a")))
		oldest := c.tables["a"]
		for range 30 {
			must(0, c.commit(ctx, c.setProperty("a")))
		}
		changes := []change{c.append("a"), c.append("b")}
		must(0, c.commit(ctx, c.append("a")))
		ctx = runtime.WithRawBody(ctx, transactionBody(changes...))

		bucket.delay = 50 * time.Millisecond
		start := time.Now()
		if err := c.commit(ctx, changes...); status(0, err) != 409 || time.Since(start) > 8*bucket.delay {
			t.Errorf("got %v after %v", err, time.Since(start))
		}

		bucket.objects.Delete(keyOf(oldest))
		if err := c.commit(ctx, changes...); status(0, err) != 409 {
			t.Errorf("with a deleted file: got %v", err)
		}

		bucket.failure = errors.New("connection reset")
		if err := c.commit(ctx, changes...); !isStateUnknown(nil, err) {
			t.Errorf("during an outage: got %v", err)
		}
	})
}
