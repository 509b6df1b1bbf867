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

// runWithoutChance runs the selected cases of a fault. Some faults show only if requests arrive in a certain order or at a
// certain time. For their cases, the test enforces this, so that the speed of the machine does not decide the result.
func runWithoutChance(t *testing.T, fault Fault) *conformance.Report {
	t.Helper()
	if slices.Contains(fault.Fails, "lifetime-end") || slices.Contains(fault.Fails, "late-retry") {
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

// willDisconnect reports whether the suite closes the connection of a request without reading the response. Only such a
// request has a connection of its own.
func willDisconnect(r *http.Request) bool { return r.Close }

// disconnects counts the requests that the suite has sent before a disconnect, until the server has served them.
type disconnects struct {
	mu      sync.Mutex
	pending int
	served  chan struct{} // closed when pending falls to 0
}

// watch returns a context for the suite that counts such requests. The server itself could see the retry first.
func (d *disconnects) watch(ctx context.Context) context.Context {
	return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{WroteHeaderField: func(name string, values []string) {
		if name == "Connection" && slices.Contains(values, "close") {
			d.add(1)
		}
	}})
}

// add changes the number of pending requests. It returns a channel that is closed when none is left, or nil if none is left now.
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

// serveFirst lets each request with a key wait for the end of the disconnected requests. Otherwise such a
// request could end between two reads of the suite, and make the case inconclusive.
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

// with returns a copy of the fault. change can modify its guard, and returns the handler of its server.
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

// overlapDuplicates holds the first attempt until a duplicate has a response, or has reached the catalog too.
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

// disconnectBeforeRetry serves the first request after its client has disconnected, and the retry after the first request.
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

// runInOrder runs one case with an order of its requests.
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

// runOnFakeClock runs the suite on a fake clock, which stands still during each request. The server reads the same clock.
func runOnFakeClock(t *testing.T, fault Fault) (report *conformance.Report) {
	t.Helper()
	var clock atomic.Pointer[time.Time]
	server := Start(t, fault.with(func(g *guard, server http.Handler) http.Handler {
		g.now = func() time.Time { return *clock.Load() }
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Connection", "close") // the reader of an idle connection would stop the clock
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
