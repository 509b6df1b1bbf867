package client_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/onceberg/onceberg/client"
	"github.com/onceberg/onceberg/generated"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	namespaces     = "http://catalog.test/v1/namespaces"
	configWithKeys = `{"defaults":{},"overrides":{},"idempotency-key-lifetime":"PT30M"}`
)

// reply is the response or the network error for one request.
type reply struct {
	status     int
	header     http.Header
	body       string
	err        error
	incomplete bool // reading the body ends with an error
}

// icebergError returns an error in Iceberg's format. header holds alternating names and values.
func icebergError(status int, errorType string, header ...string) reply {
	r := reply{
		status: status, header: http.Header{},
		body: fmt.Sprintf(`{"error":{"message":"m","type":%q,"code":%d}}`, errorType, status),
	}
	for i := 0; i < len(header); i += 2 {
		r.header.Set(header[i], header[i+1])
	}
	return r
}

// htmlPage returns an HTML response, as a proxy would send.
func htmlPage(status int) reply {
	return reply{
		status: status, header: http.Header{"Content-Type": {"text/html"}},
		body: fmt.Sprintf("<html><h1>%d %s</h1></html>", status, http.StatusText(status)),
	}
}

var created = reply{status: 200, body: `{"namespace":["db"]}`}

type sentRequest struct {
	method, url, key, body string
	header                 http.Header
}

// fakeNetwork replies to mutations and to GET /v1/config. It repeats the last reply.
type fakeNetwork struct {
	mu             sync.Mutex
	replies        []reply
	configs        []reply
	mutations      []sentRequest
	configRequests []sentRequest
}

func (n *fakeNetwork) RoundTrip(r *http.Request) (*http.Response, error) {
	var body []byte
	if r.Body != nil {
		text, err := io.ReadAll(r.Body)
		_ = r.Body.Close()
		if err != nil {
			return nil, err
		}
		body = text
	}
	if err := r.Context().Err(); err != nil {
		return nil, err
	}
	if int64(len(body)) != r.ContentLength {
		return nil, fmt.Errorf("the body has %d bytes, ContentLength is %d", len(body), r.ContentLength)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	sent := sentRequest{r.Method, r.URL.String(), strings.Join(r.Header[generated.KeyHeader], ","), string(body), r.Header.Clone()}
	r.Header.Set("X-Changed", "by the network") // must not affect the next attempt
	replies := &n.replies
	if r.Method == http.MethodGet && strings.HasSuffix(r.URL.Path, "/config") {
		replies = &n.configs
		n.configRequests = append(n.configRequests, sent)
	} else {
		n.mutations = append(n.mutations, sent)
	}
	next := (*replies)[0]
	if len(*replies) > 1 {
		*replies = (*replies)[1:]
	}
	return next.response(r)
}

func (p reply) response(r *http.Request) (*http.Response, error) {
	if p.err != nil {
		return nil, p.err
	}
	header := p.header.Clone()
	if header == nil {
		header = http.Header{}
	}
	body := io.Reader(strings.NewReader(p.body))
	if p.incomplete {
		body = io.MultiReader(body, failingReader{io.ErrUnexpectedEOF})
	}
	return &http.Response{
		StatusCode: p.status, Header: header, Body: io.NopCloser(body), ContentLength: int64(len(p.body)),
		ProtoMajor: 1, ProtoMinor: 1, Request: r,
	}, nil
}

type failingReader struct{ error }

func (f failingReader) Read([]byte) (int, error) { return 0, f.error }

// fakeClock advances instantly when Wait is called.
type fakeClock struct {
	mu     sync.Mutex
	now    time.Time
	onWait func(time.Duration) // optional
}

func (c *fakeClock) Now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.now
}

func (c *fakeClock) advance(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.now = c.now.Add(d)
}

func (c *fakeClock) Wait(ctx context.Context, d time.Duration) error {
	if c.onWait != nil {
		c.onWait(d)
	}
	c.advance(d)
	return ctx.Err()
}

// testTransport is a Transport on a fake network.
type testTransport struct {
	*client.Transport
	network  *fakeNetwork
	clock    *fakeClock
	attempts []client.Attempt
}

// newTransport returns a Transport for a fake server that supports keys and answers mutations with
// replies.
func newTransport(t *testing.T, replies ...reply) *testTransport {
	t.Helper()
	return newTransportWith(t, func(*client.Options) {}, replies...)
}

func newTransportWith(t *testing.T, change func(*client.Options), replies ...reply) *testTransport {
	t.Helper()
	transport := &testTransport{
		network: &fakeNetwork{replies: replies, configs: []reply{{status: 200, body: configWithKeys}}},
		clock:   &fakeClock{now: time.Now()},
	}
	o := client.Options{
		Operations: generated.Operations, Base: transport.network, Clock: transport.clock,
		OnAttempt: func(a client.Attempt) { transport.attempts = append(transport.attempts, a) },
	}
	change(&o)
	var err error
	if transport.Transport, err = client.NewTransport(o); err != nil {
		t.Fatal(err)
	}
	return transport
}

// createNamespace sends a mutation and returns the status and body of the response.
func (t *testTransport) createNamespace(tt *testing.T) (int, string, error) {
	tt.Helper()
	return t.send(tt, newPost(tt, namespaces))
}

func (t *testTransport) send(tt *testing.T, r *http.Request) (int, string, error) {
	tt.Helper()
	response, err := t.RoundTrip(r)
	if err != nil {
		return 0, "", err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	return response.StatusCode, string(body), err
}

// sendsKey sends a mutation to url and reports whether the request had a key.
func (t *testTransport) sendsKey(tt *testing.T, url string) bool {
	tt.Helper()
	if _, _, err := t.send(tt, newPost(tt, url)); err != nil {
		tt.Fatal(err)
	}
	return t.network.mutations[len(t.network.mutations)-1].key != ""
}

func newPost(t *testing.T, url string) *http.Request {
	t.Helper()
	return newRequest(t, http.MethodPost, url, `{"namespace":["db"]}`)
}

func newRequest(t *testing.T, method, url, body string) *http.Request {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Content-Type", "application/json")
	return r
}
