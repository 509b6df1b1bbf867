package client_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/onceberg/onceberg/client"
	"github.com/onceberg/onceberg/client/clienttest"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/internal/testkit/specwatch"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/codec"
	"github.com/onceberg/onceberg/store/memory"
)

// backend creates and drops namespaces, and counts how often it applies each mutation.
type backend struct {
	before func(ctx context.Context, mutation string) error // optional; called before a mutation

	mu       sync.Mutex
	exists   map[string]bool
	applied  map[string]int // by "create NAME" and "drop NAME"
	requests map[string]*requests
}

func newBackend() *backend {
	return &backend{exists: map[string]bool{}, applied: map[string]int{}, requests: map[string]*requests{}}
}

func (b *backend) handler(guard *runtime.Guard) http.Handler {
	router := codec.NewRouter(generated.Routes(generated.API{
		CreateNamespace: func(ctx context.Context, in generated.CreateNamespaceInput) (*generated.CreateNamespaceResponse, error) {
			err := b.apply(ctx, "create", strings.Join(in.Body.Namespace, "."))
			return &generated.CreateNamespaceResponse{Namespace: in.Body.Namespace, Properties: in.Body.Properties}, err
		},
		DropNamespace: func(ctx context.Context, in generated.DropNamespaceInput) error {
			return b.apply(ctx, "drop", in.Namespace)
		},
	}, guard))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet {
			own := b.requestsOf(r.Header.Get(mutationHeader))
			own.running.RLock()
			defer own.running.RUnlock()
			defer own.setResponded()
		}
		router.ServeHTTP(w, r)
	})
}

func (b *backend) apply(ctx context.Context, verb, name string) error {
	mutation := verb + " " + name
	if b.before != nil {
		if err := b.before(ctx, mutation); err != nil {
			return err
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case verb == "drop" && !b.exists[name]:
		return runtime.Errorf(http.StatusNotFound, "NoSuchNamespaceException", "Namespace does not exist: %s", name)
	case verb == "create" && b.exists[name]:
		return runtime.Errorf(http.StatusConflict, "AlreadyExistsException", "Namespace already exists: %s", name)
	}
	b.exists[name] = verb == "create"
	b.applied[mutation]++
	return nil
}

func (b *backend) count(mutation string) int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.applied[mutation]
}

// catalog is a server behind a fault proxy, together with a client.
type catalog struct {
	*backend
	client *http.Client
	url    string // of the namespaces, through the proxy
	close  func()
}

// requests tracks one mutation's requests in the server, so that a test can wait for them.
type requests struct {
	running      sync.RWMutex  // each request holds the read lock
	responded    chan struct{} // closed when the first of them has ended
	setResponded func()
}

// requestsOf returns the requests for a mutation such as "create db".
func (b *backend) requestsOf(mutation string) *requests {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.requests[mutation] == nil {
		responded := make(chan struct{})
		b.requests[mutation] = &requests{responded: responded, setResponded: sync.OnceFunc(func() { close(responded) })}
	}
	return b.requests[mutation]
}

// awaitEnd waits for in-flight requests to finish.
func (r *requests) awaitEnd() {
	r.running.Lock()
	defer r.running.Unlock()
}

// newCatalog starts a catalog that waits up to waitTimeout for a running attempt before rejecting a
// retry.
func newCatalog(
	t testing.TB, waitTimeout time.Duration, choose func(*http.Request) clienttest.Fault, change func(*client.Options),
) *catalog {
	t.Helper()
	records, err := memory.New(memory.Options{})
	if err != nil {
		t.Fatal(err)
	}
	guard, err := runtime.NewGuard(records, runtime.Config{WaitTimeout: waitTimeout, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	b := newBackend()
	server := httptest.NewServer(b.handler(guard))
	proxy, err := clienttest.NewProxy(specwatch.Proxy(t, server.URL), choose)
	if err != nil {
		t.Fatal(err)
	}
	network := &http.Transport{}
	o := client.Options{Operations: generated.Operations, Base: network, Clock: &fakeClock{now: time.Now()}}
	change(&o)
	transport, err := client.NewTransport(o)
	if err != nil {
		t.Fatal(err)
	}
	return &catalog{backend: b, client: &http.Client{Transport: transport}, url: proxy.URL + "/v1/namespaces", close: func() {
		network.CloseIdleConnections()
		_ = proxy.Close()
		server.Close()
		if err := guard.Close(context.Background()); err != nil {
			t.Error(err)
		}
		_ = records.Close()
	}}
}

// await waits until a channel is closed or ctx ends.
func await(ctx context.Context, signal <-chan struct{}) {
	select {
	case <-signal:
	case <-ctx.Done():
	}
}

func allFaults() []clienttest.Fault {
	faults := []clienttest.Fault{
		{Kind: clienttest.DropRequest},
		{Kind: clienttest.DropResponse},
		{Kind: clienttest.TruncateResponse},
		{Kind: clienttest.ResetConnection},
		{Kind: clienttest.CloseEarly},
		{Kind: clienttest.DuplicateRequest},
		{Kind: clienttest.RejectRequest, Status: 429},
		{Kind: clienttest.RejectRequest, Status: 429, RetryAfter: "2"},
	}
	for _, kind := range []clienttest.Kind{clienttest.RejectRequest, clienttest.ReplaceResponse} {
		for _, status := range []int{500, 502, 503, 504} {
			faults = append(faults, clienttest.Fault{Kind: kind, Status: status})
		}
		faults = append(faults,
			clienttest.Fault{Kind: kind, Status: 503, RetryAfter: "1"},
			clienttest.Fault{Kind: kind, Status: 200, Body: "<html>We are back soon</html>"})
	}
	return faults
}

// If a fault affects the first two attempts, the mutation is applied once and succeeds. The
// response is a replay if the server got one of these attempts.
func TestEachFault(t *testing.T) {
	t.Parallel()
	for _, fault := range allFaults() {
		t.Run(fault.String(), func(t *testing.T) {
			t.Parallel()
			var mutations atomic.Int32
			var last client.Attempt
			var current atomic.Pointer[requests]
			c := newCatalog(t, time.Minute, func(r *http.Request) clienttest.Fault {
				if r.Method != http.MethodGet && mutations.Add(1)%3 != 0 {
					return fault
				}
				if r.Method != http.MethodGet && fault.Kind == clienttest.CloseEarly { // the earlier attempts may still be in the proxy
					await(r.Context(), current.Load().responded)
				}
				return clienttest.Fault{}
			}, func(o *client.Options) { o.OnAttempt = func(a client.Attempt) { last = a } })
			defer c.close()
			for _, m := range []mutation{{name: "db"}, {name: "db", drop: true}} {
				mutations.Store(0)
				current.Store(c.requestsOf(m.String()))
				if status, err := m.send(t.Context(), c); err != nil || status > 299 || c.count(m.String()) != 1 {
					t.Errorf("%v: %d %v, applied %v", m, status, err, c.applied)
				}
			}
			reached := fault.Kind != clienttest.DropRequest && fault.Kind != clienttest.RejectRequest
			if last.Replayed != reached && fault.Kind != clienttest.DuplicateRequest { // either duplicate can be first
				t.Errorf("replayed: %v", last.Replayed)
			}
		})
	}
}

// While the first attempt is running the server responds with 409, which is retried.
func TestRetriesWhileFirstAttemptRuns(t *testing.T) {
	t.Parallel()
	var attempts atomic.Int32
	running, finish := make(chan struct{}), make(chan struct{})
	var reports []client.Attempt
	var c *catalog
	c = newCatalog(t, time.Millisecond, func(r *http.Request) clienttest.Fault {
		switch {
		case r.Method == http.MethodGet:
		case attempts.Add(1) == 1:
			return clienttest.Fault{Kind: clienttest.CloseEarly}
		default:
			<-running // so that the first attempt reserves the key
		}
		return clienttest.Fault{}
	}, func(o *client.Options) {
		o.OnAttempt = func(a client.Attempt) {
			if reports = append(reports, a); a.Number == 4 {
				close(finish)
				c.requestsOf("create db").awaitEnd()
			}
		}
	})
	defer c.close()
	c.before = func(ctx context.Context, _ string) error {
		close(running)
		select {
		case <-finish:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	status, err := (&mutation{name: "db"}).send(t.Context(), c)
	if err != nil || status != 200 || c.count("create db") != 1 || len(reports) != 5 {
		t.Fatalf("%d %v after %d attempts, applied %v", status, err, len(reports), c.applied)
	}
	for _, a := range reports[1:4] {
		var s *client.StatusError
		if !errors.As(a.Cause, &s) || s.Status != 503 || s.Type != runtime.TypeInProgress || a.Pause < time.Second {
			t.Errorf("attempt = %+v, want a 503 in-progress response and a pause of at least 1s", a)
		}
	}
}

// If a handler fails after it has changed something, the client reports an unknown state.
func TestHandlerFailsAfterChange(t *testing.T) {
	t.Parallel()
	c := newCatalog(t, time.Minute, nil, func(o *client.Options) { o.MaxAttempts = 3 })
	defer c.close()
	var once sync.Once
	c.before = func(_ context.Context, mutation string) (err error) {
		once.Do(func() {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.exists["db"], c.applied[mutation] = true, 1
			err = runtime.Errorf(http.StatusInternalServerError, "", "database connection lost")
		})
		return err
	}
	_, err := (&mutation{name: "db"}).send(t.Context(), c)
	if err == nil || c.count("create db") != 1 ||
		!strings.Contains(err.Error(), "after 3 attempts and may have been applied; no attempts left: response 500 "+runtime.TypeStateUnknown) {
		t.Errorf("%v, applied %v", err, c.applied)
	}
}

// If the server does not support keys, mutations are sent once without a key.
func TestServerWithoutKeys(t *testing.T) {
	t.Parallel()
	var withKey, mutations atomic.Int32
	c := newCatalog(t, time.Minute, func(r *http.Request) clienttest.Fault {
		if r.Method == http.MethodGet { // a configuration without a lifetime
			return clienttest.Fault{Kind: clienttest.RejectRequest, Status: http.StatusOK, Body: `{"defaults":{},"overrides":{}}`}
		}
		mutations.Add(1)
		if r.Header.Get(generated.KeyHeader) != "" {
			withKey.Add(1)
		}
		return clienttest.Fault{Kind: clienttest.DropResponse}
	}, func(*client.Options) {})
	defer c.close()
	_, err := (&mutation{name: "db"}).send(t.Context(), c)
	if err == nil || withKey.Load() != 0 || mutations.Load() != 1 || c.count("create db") != 1 {
		t.Errorf("%v, %d of %d requests had a key", err, withKey.Load(), mutations.Load())
	}
}

// mutation creates or drops a namespace, with faults injected into its first attempts.
type mutation struct {
	name        string
	drop        bool
	exists      bool // the namespace exists before
	slow        bool // beside a concurrent duplicate, the handler runs until the server has rejected that duplicate
	faults      []clienttest.Fault
	nextAttempt int
}

func (m *mutation) String() string {
	if m.drop {
		return "drop " + m.name
	}
	return "create " + m.name
}

const (
	mutationHeader = "X-Mutation" // has the result of mutation.String
	slowHeader     = "X-Slow"     // marks a request whose handler waits for the response to another request
)

// maxFaults is the maximum number of faulty attempts per mutation.
const maxFaults = 6

func (m *mutation) send(ctx context.Context, c *catalog) (int, error) {
	method, url, body := http.MethodPost, c.url, fmt.Sprintf(`{"namespace":[%q]}`, m.name)
	if m.drop {
		method, url, body = http.MethodDelete, url+"/"+m.name, ""
	}
	request, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		return 0, err
	}
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set(mutationHeader, m.String())
	response, err := c.client.Do(request)
	if err != nil {
		return 0, err
	}
	return response.StatusCode, response.Body.Close()
}

// checkMutations sends random mutations concurrently with random faults, and calls check with each
// result and the number of times that the mutation was applied.
func checkMutations(
	rt *rapid.T, t testing.TB, faults []clienttest.Fault, maxAttempts int,
	check func(m *mutation, status int, err error, applied int) (want string),
) {
	mutations := map[string]*mutation{}
	for i := range rapid.IntRange(1, 4).Draw(rt, "mutations") {
		m := &mutation{
			name:   fmt.Sprintf("n%d", i),
			exists: rapid.Bool().Draw(rt, "exists"),
			drop:   rapid.Bool().Draw(rt, "drop"),
			slow:   rapid.Bool().Draw(rt, "slow"),
			faults: rapid.SliceOfN(rapid.SampledFrom(faults), 0, maxFaults).Draw(rt, "faults"),
		}
		mutations[m.String()] = m
	}
	var mu sync.Mutex
	var c *catalog
	c = newCatalog(t, time.Millisecond, func(r *http.Request) clienttest.Fault {
		m := mutations[r.Header.Get(mutationHeader)]
		if m == nil || r.Method == http.MethodGet {
			return clienttest.Fault{}
		}
		// The client's pauses take no time. A request that has caused one rejection ends before the next attempt.
		select {
		case <-c.requestsOf(m.String()).responded:
			c.requestsOf(m.String()).awaitEnd()
		default:
		}
		mu.Lock()
		defer mu.Unlock()
		if m.nextAttempt == len(m.faults) {
			return clienttest.Fault{}
		}
		fault := m.faults[m.nextAttempt]
		m.nextAttempt++
		if m.slow && (fault.Kind == clienttest.CloseEarly || fault.Kind == clienttest.DuplicateRequest) {
			r.Header.Set(slowHeader, "true")
		}
		return fault
	}, func(o *client.Options) { o.MaxAttempts = maxAttempts })
	c.before = func(ctx context.Context, mutation string) error {
		if runtime.RequestHeader(ctx, slowHeader) != "" {
			await(ctx, c.requestsOf(mutation).responded)
		}
		return nil
	}
	type result struct {
		status int
		err    error
	}
	results := map[string]result{}
	for _, m := range mutations {
		c.exists[m.name] = m.exists
	}
	var wait sync.WaitGroup
	for name, m := range mutations {
		wait.Go(func() {
			status, err := m.send(t.Context(), c)
			c.requestsOf(name).setResponded() // the client may have given up before its next request
			mu.Lock()
			defer mu.Unlock()
			results[name] = result{status, err}
		})
	}
	wait.Wait()
	c.close() // waits for requests that are still running
	for name, m := range mutations {
		r, applied := results[name], c.count(m.String())
		if want := check(m, r.status, r.err, applied); want != "" {
			rt.Errorf("%v with faults %v: %d %v, applied %d times; want %s", m, m.faults, r.status, r.err, applied, want)
		}
	}
}

// With enough attempts, each mutation succeeds and is applied once, or is rejected by the
// operation and not applied.
func TestAppliedOnce(t *testing.T) {
	t.Parallel()
	// Each fault costs an attempt, and can leave a request behind that causes the rejection of one more.
	const enoughAttempts = 2*maxFaults + 1
	rapid.Check(t, func(rt *rapid.T) {
		checkMutations(rt, t, allFaults(), enoughAttempts, func(m *mutation, status int, err error, applied int) string {
			refused := m.drop != m.exists
			switch {
			case err != nil:
				return "a response"
			case refused && (status < 400 || status > 499 || applied != 0):
				return "a refusal"
			case !refused && (status < 200 || status > 299 || applied != 1):
				return "one success"
			}
			return ""
		})
	})
}

// With few attempts, and gateways that reject requests, the outcome can be unknown. The
// Transport never reports a wrong outcome.
func TestNoWrongOutcome(t *testing.T) {
	t.Parallel()
	faults := allFaults()
	for _, status := range []int{401, 403, 419, 421, 501, 307, 400, 404, 405, 409} {
		faults = append(faults,
			clienttest.Fault{Kind: clienttest.RejectRequest, Status: status},
			clienttest.Fault{Kind: clienttest.RejectRequest, Status: status, Body: "<html>"})
	}
	rapid.Check(t, func(rt *rapid.T) {
		maxAttempts := rapid.IntRange(1, 4).Draw(rt, "attempts")
		checkMutations(rt, t, faults, maxAttempts, func(_ *mutation, status int, err error, applied int) string {
			var e *client.Error
			switch {
			case applied > 1:
				return "at most one application"
			case err != nil && !errors.As(err, &e):
				return "a *client.Error"
			case err != nil && !e.StateUnknown && applied != 0:
				return "StateUnknown"
			case err == nil && (status >= 200 && status <= 299) != (applied == 1):
				return "a success if it was applied"
			}
			return ""
		})
	})
}
