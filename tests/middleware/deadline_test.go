package middleware

import (
	"context"
	"net/http"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/internal/wait"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/sqlguard"
)

const purge = "DELETE " + tableURL + "?purgeRequested=true"

// slowPurge takes longer than the default Config.ExecutionTimeout.
func slowPurge(runs *atomic.Int64) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		runs.Add(1)
		if _, hasDeadline := r.Context().Deadline(); hasDeadline || wait.For(r.Context(), 100*time.Second) != nil {
			w.WriteHeader(http.StatusInternalServerError)
			return
		}
		w.WriteHeader(http.StatusNoContent)
	}
}

func TestHandlerHasNoDeadlineWhileClientWaits(t *testing.T) {
	forEachServer(t, runtime.Config{}, func(t *testing.T, wrap wrapper) {
		server := wrap(func(w http.ResponseWriter, r *http.Request) error {
			slowPurge(new(atomic.Int64))(w, r)
			return nil
		})
		for _, key := range []string{"", newKey()} {
			wantResponse(t, send(server, purge, key), 204, "", false)
		}
	})
}

func TestHandlerTimesOutAfterClientDisconnects(t *testing.T) {
	forEachServer(t, runtime.Config{}, func(t *testing.T, wrap wrapper) {
		server := wrap(func(_ http.ResponseWriter, r *http.Request) error {
			if r.Method == http.MethodDelete {
				<-r.Context().Done()
			}
			return nil
		})
		impatient := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			ctx, disconnect := context.WithCancel(r.Context())
			time.AfterFunc(10*time.Second, disconnect)
			server.ServeHTTP(w, r.WithContext(ctx))
		})
		for _, key := range []string{"", newKey()} {
			start, want := time.Now(), 10*time.Second+time.Minute
			if key == "" && strings.HasSuffix(t.Name(), string(runtime.ModeTwoPhase)) { // the handler's context is its own
				want = 10 * time.Second
			}
			wantError(t, send(impatient, purge, key), 500, runtime.TypeStateUnknown)
			if got := time.Since(start); got != want {
				t.Errorf("key %q: the handler ran for %v, want %v", key, got, want)
			}
		}
	})
}

// The second node runs in two-phase mode, in which it ignores heartbeats and sees only the lease.
func TestSlowHandlerKeepsItsKey(t *testing.T) {
	t.Parallel()
	for _, mode := range []runtime.Mode{runtime.ModeTwoPhase, runtime.ModeTransactional} {
		synctest.Test(t, func(t *testing.T) {
			var runs atomic.Int64
			dsn, key := "sqlite:"+filepath.Join(t.TempDir(), "keys.db")+"?_pragma=synchronous(OFF)", newKey()
			newNode := func(mode runtime.Mode) http.Handler {
				guard, closeGuard, err := sqlguard.Open(t.Context(), dsn, runtime.Config{Mode: mode})
				if err != nil {
					t.Fatal(err)
				}
				t.Cleanup(func() { closeGuard() })
				return runtime.Middleware(guard, runtime.IcebergOperations())(slowPurge(&runs))
			}
			first, second := newNode(mode), newNode(runtime.ModeTwoPhase)
			go send(first, purge, key)
			<-time.After(90 * time.Second)
			wantError(t, send(second, purge, key), 503, runtime.TypeInProgress)
			<-time.After(20 * time.Second)
			if wantResponse(t, send(second, purge, key), 204, "", true); runs.Load() != 1 {
				t.Errorf("%s: %d purges, want 1", mode, runs.Load())
			}
		})
	}
}
