package runner_test

import (
	"cmp"
	"context"
	"crypto/rand"
	"io"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
	"github.com/onceberg/onceberg/internal/testkit"
)

const roundTrip = 300 * time.Millisecond

// runOn runs cases against a server that takes its statuses from respond. Every case must pass.
func runOn(t *testing.T, respond func(*http.Request) int, parallel int, cases []runner.Case) {
	t.Helper()
	url, dial := testkit.ServeInMemory(t, &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(respond(r))
		io.WriteString(w, "{}")
	})})
	limits := rest.Limits{Timeout: 30 * time.Second, Connections: 99}
	client, err := rest.Connect(rest.WithDialer(t.Context(), dial), rest.Target{URL: url}, limits)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Transport.CloseIdleConnections()
	options := runner.Options{All: true, Parallel: parallel, RetryTimeout: 30 * time.Second}
	runner.Run(t.Context(), client, options, cases, func(i int, r runner.Result) {
		if r.Status != runner.Pass {
			t.Errorf("case %d: %s: %s", i, r.Status, r.Finding)
		}
	})
}

func near(*http.Request) int {
	<-time.After(time.Millisecond)
	return http.StatusOK
}

func distant(*http.Request) int {
	<-time.After(roundTrip)
	return http.StatusOK
}

// limited simulates a remote server that rejects requests while 12 others are in flight.
func limited(status int) func(*http.Request) int {
	var running atomic.Int64
	return func(r *http.Request) int {
		isFull := running.Add(1) > 12
		defer running.Add(-1)
		distant(r)
		if isFull {
			return status
		}
		return http.StatusOK
	}
}

func TestParallelismAdaptsToServer(t *testing.T) {
	t.Parallel()
	var worker chan struct{}
	var keys sync.Map
	for name, test := range map[string]struct {
		respond func(*http.Request) int
		// least and most limit the number of cases that run in the second half.
		parallel, least, most int
	}{
		"near":    {respond: near, least: 4, most: 4},
		"distant": {respond: distant, least: 64, most: 64},
		"chosen":  {respond: distant, parallel: 7, least: 7, most: 7},
		"429":     {respond: limited(429), least: 6, most: 14},
		"503":     {respond: limited(503), least: 6, most: 14},
		"near, with a queue": {least: 4, most: 4, respond: func(r *http.Request) int {
			worker <- struct{}{}
			defer func() { <-worker }()
			return distant(r)
		}},
		"near, with a slow database": {least: 4, most: 4, respond: func(r *http.Request) int {
			if r.URL.Path == "/v1/config" {
				return near(r)
			}
			return distant(r)
		}},
		"503 for duplicates": {least: 64, most: 64, respond: func(r *http.Request) int {
			key := cmp.Or(r.Header.Get("Idempotency-Key"), rand.Text())
			if _, isDuplicate := keys.LoadOrStore(key, true); isDuplicate {
				return http.StatusServiceUnavailable
			}
			return distant(r)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				worker = make(chan struct{}, 1)
				var mu sync.Mutex
				var running atomic.Int64
				var counts []int
				c := runner.Case{Run: func(s *runner.Session) error {
					mu.Lock()
					counts = append(counts, int(running.Add(1)))
					mu.Unlock()
					defer running.Add(-1)
					q := rest.Post("/namespaces", nil)
					for range 4 {
						s.Send(q, rest.SendOptions{})
					}
					key := rest.WithKey(rand.Text())
					s.SendOnce(q, key)
					s.SendOnce(q, key)
					return nil
				}}
				runOn(t, test.respond, test.parallel, slices.Repeat([]runner.Case{c}, 200))
				if got := slices.Max(counts[len(counts)/2:]); got < test.least || got > test.most {
					t.Errorf("%d cases run at the same time, want %d to %d", got, test.least, test.most)
				}
			})
		})
	}
}

// Cases that pause start first and hold no slot.
func TestPause(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		pausing := func(least, most, want time.Duration) runner.Case {
			return runner.Case{Pauses: true, Run: func(s *runner.Session) error {
				started := time.Now()
				err := s.Pause(least, most)
				if got := time.Since(started); got != want {
					t.Errorf("Pause(%v, %v) takes %v, want %v", least, most, got, want)
				}
				return err
			}}
		}
		working := runner.Case{Run: func(s *runner.Session) error {
			<-time.After(time.Minute)
			return context.Cause(s.Ctx)
		}}
		runOn(t, near, 2, []runner.Case{
			working, pausing(time.Second, time.Hour, time.Minute), pausing(time.Second, 9*time.Second, 9*time.Second), pausing(time.Hour, time.Hour, time.Hour),
		})
	})
}

// A case that runs alone does not delay the later cases.
func TestExclusiveCaseIsPostponed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		started := time.Now()
		startsAfter := func(want time.Duration) func(*runner.Session) error {
			return func(*runner.Session) error {
				if got := time.Since(started).Truncate(time.Minute); got != want {
					t.Errorf("a case starts after %v, want %v", got, want)
				}
				<-time.After(time.Minute)
				return nil
			}
		}
		runOn(t, near, 4, []runner.Case{
			{Run: startsAfter(0)}, {Alone: true, Run: startsAfter(time.Minute)}, {Run: startsAfter(0)}, {AfterOthers: true, Run: startsAfter(2 * time.Minute)},
		})
	})
}
