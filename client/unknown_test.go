package client_test

import (
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/client"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/runtime"
)

var failedDial = reply{err: &net.OpError{Op: "dial", Err: errors.New("connection refused")}}

func TestStateUnknownWithoutKeys(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		reply   reply
		status  int // 0 for an *Error
		unknown bool
	}{
		"no response":       {reply{err: io.EOF}, 0, true},
		"half of a refusal": {reply{status: 409, body: "{", incomplete: true}, 0, true},
		"gateway":           {htmlPage(502), 0, true},
		"gateway's 408":     {htmlPage(408), 0, true},
		"failed dial":       {failedDial, 0, false},
		"catalog's 500":     {icebergError(500, "CommitStateUnknownException"), 500, false},
		"rate limit":        {htmlPage(429), 429, false},
		"refusal":           {icebergError(409, "AlreadyExistsException"), 409, false},
	} {
		for _, url := range []string{namespaces, namespaces + "/n/views"} { // createView accepts no key
			transport := newTransport(t, c.reply)
			transport.network.configs = []reply{{status: 200, body: "{}"}}
			status, body, err := transport.send(t, newPost(t, url))
			isComplete := errors.As(err, new(*client.Error)) || err == nil && body == c.reply.body
			if status != c.status || !isComplete || client.IsStateUnknown(err) != c.unknown || len(transport.network.mutations) != 1 {
				t.Errorf("%s, %s: %d %s, %v after %d requests", name, url, status, body, err, len(transport.network.mutations))
			}
		}
	}
}

// net/http would send a request with the header again, although this server ignores the header.
func TestNoResendByNetHTTP(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var mutations atomic.Int32
		network := servePipes(t, "{}", func(http.ResponseWriter, *http.Request) {
			mutations.Add(1)
			panic(http.ErrAbortHandler)
		})
		for _, header := range []string{"Idempotency-Key", "X-Idempotency-Key"} {
			for _, r := range []*http.Request{newPost(t, namespaces), newRequest(t, "DELETE", namespaces+"/n", "")} {
				// The request for the configuration leaves a connection to reuse.
				transport := newTransportWith(t, func(o *client.Options) { o.Base = network })
				r.Header.Set(header, "k")
				_, _, err := transport.send(t, r)
				if n := mutations.Swap(0); n != 1 || !client.IsStateUnknown(err) {
					t.Errorf("%s with %s: %d requests, %v", r.Method, header, n, err)
				}
			}
		}
	})
}

func TestResentKeyStaysUnknown(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		reply        reply
		after        time.Duration
		newTransport bool
	}{
		"failed dial":            {failedDial, 0, false},
		"expired token":          {icebergError(401, "NotAuthorizedException"), 0, false},
		"ingress":                {htmlPage(404), 0, false},
		"expired key":            {icebergError(409, "AlreadyExistsException"), time.Hour, false},
		"token in a new process": {icebergError(401, "NotAuthorizedException"), 0, true},
		"expired, new process":   {icebergError(409, "AlreadyExistsException"), time.Hour, true},
	} {
		transport := newTransport(t, reply{err: io.EOF})
		_, _, err := transport.createNamespace(t)
		first, _ := errors.AsType[*client.Error](err)
		transport.clock.advance(c.after)
		if clock := transport.clock; c.newTransport {
			transport = newTransportWith(t, func(o *client.Options) { o.Clock = clock })
		}
		transport.network.replies = []reply{c.reply}
		resend := newPost(t, namespaces)
		resend.Header.Set(generated.KeyHeader, first.Key)
		if status, _, err := transport.send(t, resend); !client.IsStateUnknown(err) {
			t.Errorf("%s: resending the key returned %d, %v; want state unknown", name, status, err)
		}
	}
}

// The server ignores the key, so the request that got the 500 may be the reason for the 409.
func TestResentKeyAfterCatalogFailure(t *testing.T) {
	t.Parallel()
	transport := newTransport(t, icebergError(500, "CommitStateUnknownException"), icebergError(409, "AlreadyExistsException"))
	transport.network.configs = []reply{{status: 200, body: "{}"}}
	for _, want := range []int{500, 0} {
		r := newPost(t, namespaces)
		r.Header.Set(generated.KeyHeader, "k")
		status, body, err := transport.send(t, r)
		if status != want || client.IsStateUnknown(err) != (want == 0) || want == 500 && !strings.Contains(body, runtime.TypeStateUnknown) {
			t.Errorf("got %d %s, %v, want %d", status, body, err, want)
		}
	}
}

// silentNetwork responds only to GET, with its configuration.
type silentNetwork struct{ config string }

func (n silentNetwork) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Method == http.MethodGet {
		return reply{status: 200, body: n.config}.response(r)
	}
	<-r.Context().Done()
	return nil, r.Context().Err()
}

func TestErrorSurvivesClientTimeout(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for _, config := range []string{"{}", configWithKeys} {
			transport := newTransportWith(t, func(o *client.Options) { o.Base = silentNetwork{config} })
			_, err := (&http.Client{Transport: transport, Timeout: time.Second}).Do(newPost(t, namespaces))
			if failure, ok := errors.AsType[*client.Error](err); !ok || !failure.StateUnknown || !failure.Timeout() {
				t.Errorf("config %s: Do() error = %v, want a timeout with state unknown", config, err)
			}
		}
		_, err := (&http.Client{Transport: silentNetwork{}, Timeout: time.Second}).Do(newPost(t, namespaces))
		if !client.IsStateUnknown(err) {
			t.Errorf("the error of http.Client counts as not applied: %v", err)
		}
	})
}
