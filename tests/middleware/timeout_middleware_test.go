package middleware

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/store"
)

// This file covers timeout middleware that responds while the rest of the server keeps running.

func TestSuccessAfterTimeoutIsReplayed(t *testing.T) {
	t.Parallel()
	for name, commitTime := range map[string]time.Duration{"a fast commit": 0, "a slow commit": time.Second} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				visibleAt := time.Now().Add(2*time.Second + commitTime)
				catalog := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					switch {
					case r.Method == http.MethodPost:
						<-time.After(2 * time.Second)
						io.WriteString(w, tableWithFirstAppend)
					case time.Now().Before(visibleAt):
						io.WriteString(w, emptyTable)
					default:
						io.WriteString(w, tableWithFirstAppend)
					}
				})
				timeout := func(next http.Handler) http.Handler { return http.TimeoutHandler(next, time.Second, "") }
				var log strings.Builder
				server := aroundMux(loggedGuard(t, nil, &log), timeout, catalog)

				key := newKey()
				ctx, cancel := context.WithCancel(t.Context())
				serve(server, aliceCommits(key).WithContext(ctx))
				cancel() // as net/http does after the response
				<-time.After(time.Minute)
				wantResponse(t, serve(server, aliceCommits(key)), 200, tableWithFirstAppend, true)
				if log.Len() > 0 {
					t.Errorf("log = %s, want it empty", &log)
				}
			})
		})
	}
}

func TestUnappliedFailureAfterTimeoutReleasesKey(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		records := newRecords(t)
		guard := guardOn(t, records, runtime.Config{})
		handler := jobHandler(guard, func(http.ResponseWriter, *http.Request) error {
			<-time.After(2 * time.Second)
			return &runtime.Error{Status: http.StatusInternalServerError, NotApplied: true}
		})

		key := newKey()
		send(runtime.Protect(http.TimeoutHandler(handler, time.Second, ""), guard, jobOperation), startJob, key)
		<-time.After(10 * time.Second)
		if record, err := records.Load(t.Context(), key); !errors.Is(err, store.ErrNotFound) {
			t.Errorf("Load = %+v, %v; want no record", record, err)
		}
	})
}

// The timeout fires while transaction middleware is rolling back. A load that bypassed the
// middleware to avoid the rate limiter would still see the uncommitted snapshot.
func TestTimeoutDuringRollbackIsNotReportedAsSuccess(t *testing.T) {
	t.Parallel()
	for name, handlerErr := range map[string]error{"the handler succeeded": nil, "the handler failed": io.ErrClosedPipe} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				rollBack := interceptor(func(_ http.ResponseWriter, r *http.Request, next http.Handler) {
					serve(next, r)
					<-time.After(10 * time.Second)
				})
				before := func(next http.Handler) http.Handler {
					return http.TimeoutHandler(throttleLoads(rollBack.onFirstMutation(next)), time.Second, "timeout")
				}
				inTransaction := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					if r.Method == http.MethodPost && handlerErr != nil {
						runtime.RecordError(r.Context(), handlerErr)
						w.WriteHeader(http.StatusInternalServerError)
						return
					}
					io.WriteString(w, tableWithFirstAppend)
				})
				server := aroundMux(guardOn(t, newRecords(t), runtime.Config{}), before, inTransaction)

				if got := serve(server, aliceCommits(newKey())); got.Code < 500 {
					t.Errorf("commit returned %d %s, want a 5xx", got.Code, got.Body)
				}
				<-time.After(time.Minute) // let the rollback finish
			})
		})
	}
}

func TestRerunAfterTimeoutDoesNotRepeatSuccess(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		guard := guardOn(t, newRecords(t), runtime.Config{})
		var runs atomic.Int32
		slow := jobHandler(guard, func(w http.ResponseWriter, _ *http.Request) error {
			runs.Add(1)
			<-time.After(2 * time.Second)
			w.WriteHeader(http.StatusCreated)
			return nil
		})
		retry := interceptor(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			serve(http.TimeoutHandler(next, time.Second, ""), r)
			<-time.After(2 * time.Second)
			next.ServeHTTP(w, r)
		})
		server := runtime.Protect(retry.onFirstMutation(slow), guard, jobOperation)

		serve(server, newRequest(startJob, newKey(), nil))
		if got := runs.Load(); got != 1 {
			t.Errorf("handler ran %d times, want 1", got)
		}
	})
}
