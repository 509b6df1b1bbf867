package middleware

import (
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/runtime"
)

// stalledWriter takes a minute to start a response, like middleware that first ends a transaction.
type stalledWriter struct{ http.ResponseWriter }

func (w stalledWriter) WriteHeader(status int) {
	<-time.After(time.Minute)
	w.ResponseWriter.WriteHeader(status)
}

// Authentication is so slow that the commit keeps its key for its next pass, which never starts.
func TestKeyIsReleasedWithoutNextPass(t *testing.T) {
	t.Parallel()
	for name, interrupt := range map[string]interceptor{
		"middleware panics": func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			next.ServeHTTP(w, r)
			panic("rollback failed")
		},
		"middleware times out": func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			stalled := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				next.ServeHTTP(stalledWriter{w}, r)
			})
			http.TimeoutHandler(stalled, 10*time.Second, "").ServeHTTP(w, r)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				check := remoteCheck(blockedReadTimeout+time.Second, acceptAll)
				before := func(next http.Handler) http.Handler { return check(interrupt.onFirstMutation(next)) }
				server := aroundMux(guardOn(t, newRecords(t), runtime.Config{}), before, &stubCatalog{})

				key := newKey()
				escaped := panicOf(func() { serve(server, aliceCommits(key)) })
				if escaped != "<nil>" && escaped != "rollback failed" {
					t.Fatalf("server panicked with %q, want only the middleware's panic", escaped)
				}
				<-time.After(time.Minute)
				if got := serve(server, aliceCommits(key)); got.Code != 200 {
					t.Errorf("retry returned %d %s, want 200", got.Code, got.Body)
				}
			})
		})
	}
}

// The rate limiter exempts subrequests, but the caller's quota never covers the next pass.
func TestRetrySucceedsAfterThrottledNextPass(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var isQuotaUsed atomic.Bool
		check := remoteCheck(blockedReadTimeout+time.Second, func(r *http.Request) int {
			if !runtime.IsGuardRequest(r.Context()) && isQuotaUsed.Swap(true) {
				return http.StatusTooManyRequests
			}
			return 0
		})
		server := aroundMux(guardOn(t, newRecords(t), runtime.Config{}), check, &stubCatalog{})

		key := newKey()
		wantError(t, serve(server, aliceCommits(key)), 503, "ServiceUnavailableException")
		isQuotaUsed.Store(false)
		if got := serve(server, aliceCommits(key)); got.Code != 200 {
			t.Errorf("retry returned %d %s, want 200", got.Code, got.Body)
		}
	})
}

func TestMiddlewareResendsRequestWhileStoreIsDown(t *testing.T) {
	t.Parallel()
	resend := interceptor(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		serve(next, r)
		next.ServeHTTP(w, r)
	})
	server := jobServer(guardOn(t, brokenStore{newRecords(t)}, runtime.Config{}), http.StatusCreated, resend)
	wantError(t, serve(server, newRequest(startJob, newKey(), nil)), 503, "ServiceUnavailableException")
}
