package client_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/client"
	"github.com/onceberg/onceberg/internal/wait"
)

const orders = namespaces + "/db/tables/orders"

func resolveCommits(o *client.Options) { o.ResolveCommits = true }

func jsonReply(body string) reply {
	return reply{status: 200, header: http.Header{"Content-Type": {"application/json; charset=utf-8"}}, body: body}
}

func TestHarmlessRequestsSurviveOutage(t *testing.T) {
	t.Parallel()
	whole := jsonReply(`{"metadata":{}}`)
	outage := []reply{
		{err: io.EOF},
		htmlPage(502),
		icebergError(503, "ServiceUnavailableException", "Retry-After", "1"),
		icebergError(500, "ServiceFailureException"),
		{status: 200, body: `{"meta`, incomplete: true},
		whole,
	}
	for _, c := range []struct{ method, url string }{
		{"GET", orders},
		{"HEAD", orders},
		{"GET", namespaces},
		{"GET", "http://catalog.test/v1/extension"},
		{"POST", orders + "/plan"},
		{"POST", orders + "/tasks"},
		{"POST", orders + "/sign"},
		{"POST", "http://catalog.test/v1/oauth/tokens"},
	} {
		transport := newTransportWith(t, resolveCommits, outage...)
		transport.network.configs = []reply{jsonReply(`{"defaults":{}}`)}
		status, body, err := transport.send(t, newRequest(t, c.method, c.url, ""))
		if status != 200 || body != whole.body || err != nil {
			t.Errorf("%s %s = %d, %q, %v; want 200, %q", c.method, c.url, status, body, err, whole.body)
		}
	}
}

func TestRetriedConfigIsCached(t *testing.T) {
	t.Parallel()
	transport := newTransportWith(t, resolveCommits, created)
	transport.network.configs = []reply{{err: io.EOF}, jsonReply(`{"defa`), jsonReply(configWithKeys), htmlPage(400)}
	_, body, err := transport.send(t, newRequest(t, "GET", "http://catalog.test/v1/config?warehouse=w", ""))
	if body != configWithKeys || err != nil {
		t.Fatalf("GET /v1/config = %q, %v; want %q", body, err, configWithKeys)
	}
	if !transport.sendsKey(t, namespaces) {
		t.Error("the mutation has no key")
	}
}

func TestFinalResponsesToHarmlessRequests(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		method, url string
		reply       reply
		requests    int
	}{
		"missing table": {"GET", orders, icebergError(404, "NoSuchTableException"), 1},
		"missing route": {"GET", orders, htmlPage(404), 1},
		"expired token": {"GET", orders, icebergError(401, "NotAuthorizedException"), 1},
		"not modified":  {"GET", orders, reply{status: 304}, 1},
		"no JSON":       {"GET", "http://catalog.test/health", htmlPage(200), 1},
		"rate limit":    {"GET", orders, icebergError(429, "SlowDownException"), 1},
		"long pause":    {"GET", orders, icebergError(503, "ServiceUnavailableException", "Retry-After", "600"), 1},
		"long outage":   {"GET", orders, icebergError(503, "ServiceUnavailableException"), 10},
		"damaged table": {"GET", orders, icebergError(500, "ServiceFailureException"), 7},
		"metrics":       {"POST", orders + "/metrics", htmlPage(502), 1},
		"unknown POST":  {"POST", orders + "/compact", htmlPage(502), 1},
	} {
		transport := newTransportWith(t, resolveCommits, c.reply)
		status, body, err := transport.send(t, newRequest(t, c.method, c.url, ""))
		if status != c.reply.status || body != c.reply.body || err != nil {
			t.Errorf("%s: send() = %d, %q, %v; want %d, %q", name, status, body, err, c.reply.status, c.reply.body)
		}
		if got := len(transport.network.mutations); got != c.requests {
			t.Errorf("%s: the catalog got %d requests, want %d", name, got, c.requests)
		}
	}
}

// The proxy turns this error into a 503, which DuckDB repeats. DuckDB would give up after the gateway's 502.
func TestDuckDBGetsAnErrorBeforeItsTimeout(t *testing.T) {
	t.Parallel()
	transport := newTransportWith(t, resolveCommits, htmlPage(502))
	request := newRequest(t, "GET", orders, "")
	request.Header.Set("User-Agent", "duckdb/v1.5.0(linux_amd64)")
	start := transport.clock.Now()
	_, _, err := transport.send(t, request)
	if _, ok := errors.AsType[*client.Error](err); !ok || client.IsStateUnknown(err) {
		t.Errorf("send() error = %v, want a client.Error with a known state", err)
	}
	if waited := transport.clock.Now().Sub(start); waited > 15*time.Second {
		t.Errorf("DuckDB has waited %v", waited)
	}
}

// slowNetwork responds to each request after a delay.
type slowNetwork struct{ delay time.Duration }

func (n slowNetwork) RoundTrip(r *http.Request) (*http.Response, error) {
	if wait.For(r.Context(), n.delay) != nil {
		return nil, context.Cause(r.Context())
	}
	return jsonReply(`{}`).response(r)
}

func TestLoadMayExceedAttemptTimeout(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		transport := newTransportWith(t, func(o *client.Options) {
			o.ResolveCommits = true
			o.AttemptTimeout = time.Second
			o.Base = slowNetwork{5 * time.Second}
		})
		if status, _, err := transport.send(t, newRequest(t, "GET", orders, "")); status != 200 {
			t.Errorf("send() = %d, %v; want 200", status, err)
		}
	})
}
