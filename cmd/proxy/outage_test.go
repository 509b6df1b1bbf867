package main

import (
	"context"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/internal/testkit/pipenet"
)

// A catalog without keys declines every request for a while, as ours does when its database is down.
func TestCommitOutlastsOutage(t *testing.T) {
	t.Parallel()
	const outage = 10 * time.Second
	for name, c := range map[string]struct {
		first, table reply // the first attempt's response, and the table that it leaves
		status       int   // of all other responses during the outage
	}{
		"applied, then 503":     {failure(500), applied, 503},
		"applied, then 429":     {lost, applied, 429},
		"applied, but declined": {failure(503), applied, 503},
		"declined":              {failure(503), before, 503},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				catalog := &scriptedCatalog{config: withoutKeys, mutations: []reply{c.first, applied}, loads: []reply{c.table}}
				end := time.Now().Add(outage)
				var hasBegun atomic.Bool
				url := serveInMemory(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					w.Header().Set("Retry-After", "1")
					if hasBegun.Load() && time.Now().Before(end) {
						io.Copy(io.Discard, r.Body)
						w.WriteHeader(c.status)
						return
					}
					hasBegun.Store(r.Method == http.MethodPost)
					catalog.ServeHTTP(w, r)
				}))
				got, _ := send(t, "POST", startWithDefaults(t, pipes, url)+tablePath, secondAppend)
				keys, _ := catalog.requests()
				if wasResent := len(keys) > 1; got != applied || wasResent != (c.table == before) {
					t.Errorf("%v after %d commits, want %v", got, len(keys), applied)
				}
			})
		})
	}
}

// Some clients delete their files after a 429, so they get one only if no attempt can have been applied.
func TestThrottledResendIsNotPassedOn(t *testing.T) {
	t.Parallel()
	for _, agent := range []string{"duckdb/v2.0.0(linux_amd64)", "lakewriter/0.3"} {
		for first, want := range map[int]int{502: 503, 429: 429} {
			synctest.Test(t, func(t *testing.T) {
				catalog := &scriptedCatalog{config: withoutKeys, mutations: []reply{failure(first), failure(429)}, loads: []reply{before}}
				url := startWithDefaults(t, pipes, serveInMemory(t, catalog))
				if got, _ := send(t, "POST", url+tablePath, secondAppend, "User-Agent", agent); got.status != want {
					t.Errorf("%s: got %v after a first %d, want %d", agent, got, first, want)
				}
			})
		}
	}
}

func TestEnginesOwnKeyAfterOutageBegins(t *testing.T) {
	t.Parallel()
	for first, want := range map[reply]int{withKeys: 503, lost: 502} { // the last response before the outage
		synctest.Test(t, func(t *testing.T) {
			catalog := &scriptedCatalog{config: withKeys, mutations: []reply{first}}
			var isDown atomic.Bool
			url := startProxyOn(t, networkWithOutage(&isDown), catalog.start(t)) + "/v1/namespaces"
			key := uuid.NewString()
			send(t, "POST", url, "{}", "Idempotency-Key", key)
			if isDown.Store(true); first != lost {
				key = uuid.NewString()
			}
			got, _ := send(t, "POST", url, "{}", "Idempotency-Key", key)
			if got.status != want || strings.Contains(got.body, "applied") != (first == lost) {
				t.Errorf("after %v: got %v, want %d", first, got, want)
			}
		})
	}
}

// The engine missed the response. A 503 would tell it that the request was not applied.
func TestResendOfSuccessDuringOutageIsUnknown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		catalog := &scriptedCatalog{config: withKeys, mutations: []reply{{200, "{}"}}}
		var isDown atomic.Bool
		url := startProxyOn(t, networkWithOutage(&isDown), catalog.start(t)) + "/v1/namespaces"
		key := uuid.NewString()
		send(t, "POST", url, "{}", "Idempotency-Key", key)
		isDown.Store(true)
		if got, _ := send(t, "POST", url, "{}", "Idempotency-Key", key); got.status != 502 {
			t.Errorf("got %v, want 502", got)
		}
	})
}

// networkWithOutage returns a network whose catalog refuses connections while isDown is set.
func networkWithOutage(isDown *atomic.Bool) network {
	n := pipes
	n.newBase = func() *http.Transport {
		base := pipes.newBase()
		base.DisableKeepAlives = true
		base.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
			if isDown.Load() {
				return nil, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
			}
			return pipenet.Dial(ctx, network, address)
		}
		return base
	}
	return n
}

// Java waits for Retry-After by itself, but doesn't retry after its timeout.
func TestLongOutageIsLeftToJava(t *testing.T) {
	t.Parallel()
	const sparkTimeout = time.Minute
	for name, c := range map[string]struct {
		first, load reply
		retryAfter  string
	}{
		"long Retry-After": {lost, failure(503), "60"},
		"hanging loads":    {failure(503), late, "1"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				catalog := &scriptedCatalog{config: withoutKeys, mutations: []reply{c.first, failure(503)}, loads: []reply{c.load}}
				url := serveInMemory(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					w.Header().Set("Retry-After", c.retryAfter)
					catalog.ServeHTTP(w, r)
				}))
				start := time.Now()
				got, _ := send(t, "POST", startWithDefaults(t, pipes, url)+tablePath, secondAppend, versionHeader, "Apache Iceberg 1.12.0")
				if waited := time.Since(start); got.status != 503 || waited >= sparkTimeout {
					t.Errorf("%v after %v, want 503 within %v", got, waited, sparkTimeout)
				}
			})
		})
	}
}
