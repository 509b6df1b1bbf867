package faulty

import (
	"context"
	"net/http"
	"net/http/httptrace"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/conformance"
	"github.com/onceberg/onceberg/internal/wait"
)

// runWithoutChance runs a fault's selected cases deterministically. Some faults appear only if
// requests arrive in a particular order or at a particular time, so the test enforces that instead
// of depending on machine speed.
func runWithoutChance(t *testing.T, fault Fault) *conformance.Report {
	t.Helper()
	if fault.needsFakeClock() {
		return runOnFakeClock(t, fault)
	}
	var pending disconnects
	server := Start(t, fault.with(func(g *guard, server http.Handler) http.Handler {
		g.pause = context.Context.Err // only the cases below need a slow server
		return pending.serveFirst(server)
	}))
	report := runSuiteAt(pending.watch(t.Context()), t, server, &fault, conformance.Options{Parallel: 8, Only: fault.selectedCases()})
	for i, r := range report.Results {
		if enforce := orders[r.Case]; enforce != nil && slices.Contains(fault.Fails, r.Case) && isDelayed(r.Operation) {
			report.Results[i] = runInOrder(t, fault, r.Operation, r.Case, enforce())
		}
	}
	return report
}

func (f Fault) needsFakeClock() bool {
	return slices.Contains(f.Fails, "lifetime-end") || slices.Contains(f.Fails, "late-retry")
}

// willDisconnect reports whether the suite will close the request's connection without reading the
// response. Only such requests have a dedicated connection.
func willDisconnect(r *http.Request) bool { return r.Close }

// disconnects counts the requests that the suite abandons with a disconnect and that the server
// hasn't finished yet.
type disconnects struct {
	mu      sync.Mutex
	pending int
	served  chan struct{} // closed when pending falls to 0
}

// watch returns a context that counts such requests on the suite's side, because the server might
// see the retry first.
func (d *disconnects) watch(ctx context.Context) context.Context {
	return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{WroteHeaderField: func(name string, values []string) {
		if name == "Connection" && slices.Contains(values, "close") {
			d.add(1)
		}
	}})
}

// add adjusts the number of pending requests. It returns a channel that is closed when none remain,
// or nil if none remain now.
func (d *disconnects) add(n int) <-chan struct{} {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.pending += n; d.pending > 0 && d.served == nil {
		d.served = make(chan struct{})
	} else if d.pending == 0 && d.served != nil {
		close(d.served)
		d.served = nil
	}
	return d.served
}

// serveFirst makes keyed requests wait for disconnected requests to finish. Otherwise a
// disconnected request could finish between two of the suite's reads and make the case
// inconclusive.
func (d *disconnects) serveFirst(server http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if willDisconnect(r) {
			defer d.add(-1)
		} else if served := d.add(0); served != nil && r.Header.Get("Idempotency-Key") != "" {
			<-served
		}
		server.ServeHTTP(w, r)
	})
}

// isDelayed reports whether isUnderTest selects the requests of an operation.
func isDelayed(operation string) bool {
	return operation == "createTable" || operation == "updateTable"
}

// with returns a copy of the fault in which change can modify the guard and replace the server's
// handler.
func (f Fault) with(change func(g *guard, server http.Handler) http.Handler) *Fault {
	install := f.install
	f.install = func(g *guard) http.Handler { return change(g, install(g)) }
	return &f
}

// order controls the requests under test of one case.
type order struct {
	// serve calls the server for a request.
	serve func(server http.Handler, w http.ResponseWriter, r *http.Request)
	// pause replaces guard.pause.
	pause func(context.Context) error
}

var orders = map[string]func() order{"concurrent": overlapDuplicates, "disconnect": disconnectBeforeRetry}

// overlapDuplicates holds the first attempt until a duplicate either gets a response or reaches the
// catalog too.
func overlapDuplicates() order {
	overlapped := make(chan struct{})
	release := sync.OnceFunc(func() { close(overlapped) })
	var attempts atomic.Int64
	return order{
		serve: func(server http.Handler, w http.ResponseWriter, r *http.Request) {
			defer release()
			server.ServeHTTP(w, r)
		},
		pause: func(ctx context.Context) error {
			if attempts.Add(1) > 1 {
				release()
			}
			<-overlapped
			return ctx.Err()
		},
	}
}

// disconnectBeforeRetry serves the first request only after its client disconnects, and the retry
// only after the first request.
func disconnectBeforeRetry() order {
	firstEnded := make(chan struct{})
	return order{
		serve: func(server http.Handler, w http.ResponseWriter, r *http.Request) {
			readRequest(r) // net/http notices a disconnect only after the body
			if willDisconnect(r) {
				defer close(firstEnded)
			}
			select {
			case <-firstEnded:
			case <-r.Context().Done():
			}
			server.ServeHTTP(w, r)
		},
		pause: context.Context.Err,
	}
}

// runInOrder runs one case with its requests ordered by o.
func runInOrder(t *testing.T, fault Fault, operation, id string, o order) conformance.Result {
	t.Helper()
	// The first case of an operation sends further requests to probe the server. So the case without-key runs first.
	var hasBegun atomic.Bool
	server := Start(t, fault.with(func(g *guard, server http.Handler) http.Handler {
		g.pause = func(ctx context.Context) error {
			if !hasBegun.Load() {
				return nil
			}
			return o.pause(ctx)
		}
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if hasBegun.Load() && isUnderTest(r) {
				o.serve(server, w, r)
			} else {
				server.ServeHTTP(w, r)
			}
		})
	}))
	return runSuiteAt(t.Context(), t, server, &fault, conformance.Options{
		Only: []string{operation + "/without-key", operation + "/" + id}, Parallel: 1,
		OnResult: func(conformance.Result, int, int) { hasBegun.Store(true) },
	}).Results[1]
}

// runOnFakeClock runs the suite and the server on a shared fake clock, which stands still during
// each request. After the run, GET /sleep?SECONDS advances it.
func runOnFakeClock(t *testing.T, fault Fault) (report *conformance.Report) {
	t.Helper()
	var clock atomic.Pointer[time.Time]
	server := Start(t, fault.with(func(g *guard, server http.Handler) http.Handler {
		g.now = func() time.Time { return *clock.Load() }
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Connection", "close") // the reader of an idle connection would stop the clock
			if pause, err := time.ParseDuration(r.URL.RawQuery + "s"); err == nil && r.URL.Path == "/sleep" {
				clock.Store(new(clock.Load().Add(pause)))
				return
			}
			server.ServeHTTP(w, r)
		})
	}))
	synctest.Test(t, func(t *testing.T) {
		clock.Store(new(time.Now()))
		go func() {
			for wait.For(t.Context(), 100*time.Millisecond) == nil {
				clock.Store(new(time.Now()))
			}
		}()
		report = runSuiteAt(t.Context(), t, server, &fault, conformance.Options{Only: fault.selectedCases(), Pause: conformance.DefaultPause, Parallel: 1})
	})
	return report
}

// The server responds only when all requests of a race have arrived. Requests that are sent in turn would get no response.
func TestRacesOverlap(t *testing.T) {
	t.Parallel()
	var arrivals atomic.Int64
	complete := make(chan struct{})
	server := startCatalog(t, newFullCatalog(t), when(isInRace, editRequest(func(c *call) {
		if arrivals.Add(1) == conformance.DefaultDuplicates {
			close(complete)
		}
		select {
		case <-complete:
		case <-c.Context().Done():
		}
	})))
	expectPasses(t, conformance.RunCatalog, conformance.Target{URL: server}, "createNamespace/race-create")
	if arrivals.Load() < conformance.DefaultDuplicates {
		t.Errorf("the race has %d requests", arrivals.Load())
	}
}
