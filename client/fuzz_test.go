package client_test

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"net/url"
	"testing"
	"time"

	"github.com/onceberg/onceberg/client"
)

// The caller gets any configuration unchanged. The next mutation is sent, or rejected with an
// Error.
func FuzzConfig(f *testing.F) {
	for _, seed := range []string{
		configWithKeys, `{"idempotency-key-lifetime":"P1Y2M3W4DT5H6M7.5S"}`, `{"idempotency-key-lifetime":"-P1D"}`,
		`{"idempotency-key-lifetime":"P99999999999999999999Y"}`, `{"idempotency-key-lifetime":"PT0.0000000001S"}`,
		`{"idempotency-key-lifetime":5}`, `[]`, ``, `"P1D"`, `{"idempotency-key-lifetime":"PT1E400S"}`,
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, config []byte) {
		transport := newTransport(t, created)
		transport.network.configs = []reply{{status: 200, body: string(config)}}
		body, err := transport.getConfig(t, "http://catalog.test/v1/config")
		if err != nil || !bytes.Equal([]byte(body), config) {
			t.Fatalf("getConfig() = %q, %v; want %q", body, err, config)
		}
		_, _, err = transport.createNamespace(t)
		var e *client.Error
		switch {
		case err == nil && len(transport.network.mutations) != 1:
			t.Errorf("%d mutations", len(transport.network.mutations))
		case err != nil && (!errors.As(err, &e) || e.Attempts != 0 || len(transport.network.mutations) != 0):
			t.Errorf("%d mutations, %v", len(transport.network.mutations), err)
		}
	})
}

// A pause is positive and ends before the lifetime of the key, whatever the server sends.
func FuzzRetryAfter(f *testing.F) {
	now := time.Date(2026, 2, 28, 23, 59, 59, 0, time.UTC)
	for _, seed := range [][2]string{
		{"1", ""},
		{"0", ""},
		{"-1", ""},
		{"99999999999999999999", ""},
		{"1e9", ""},
		{"soon", "now"},
		{now.Format(http.TimeFormat), ""},
		{now.Add(time.Minute).Format(time.RFC850), now.Format(time.ANSIC)},
		{"Fri, 31 Dec 9999 23:59:59 GMT", "Mon, 01 Jan 0001 00:00:00 GMT"},
	} {
		f.Add(seed[0], seed[1])
	}
	f.Fuzz(func(t *testing.T, retryAfter, date string) {
		transport := newTransportWith(t, func(o *client.Options) { o.MaxAttempts = 2 }, icebergError(503, ""))
		transport.clock.now = now
		transport.network.replies[0].header = http.Header{"Retry-After": {retryAfter}, "Date": {date}}
		transport.clock.onWait = func(d time.Duration) {
			if d <= 0 || d >= 30*time.Minute {
				t.Errorf("pause %v", d)
			}
		}
		if _, _, err := transport.createNamespace(t); !errors.Is(err, client.ErrAttempts) && !errors.Is(err, client.ErrLifetime) {
			t.Errorf("createNamespace() error = %v, want ErrAttempts or ErrLifetime", err)
		}
	})
}

// A request is sent once to its URL, whatever the path.
func FuzzPath(f *testing.F) {
	for _, seed := range []string{
		"/v1/namespaces", "/v1//namespaces", "/v1/p/namespaces/v1/tables/%2f", "//v1/namespaces/", "", "v1/namespaces", "/%", "/v1/\x1f/namespaces",
	} {
		f.Add(seed, true)
	}
	f.Fuzz(func(t *testing.T, path string, raw bool) {
		u := &url.URL{Scheme: "http", Host: "h", Path: path}
		if raw {
			u.RawPath = path
		}
		transport := newTransport(t, created)
		request := newPost(t, namespaces)
		request.URL = u
		if _, _, err := transport.send(t, request); err != nil {
			t.Fatal(err)
		}
		if sent := transport.network.mutations; len(sent) != 1 || sent[0].url != u.String() || (sent[0].key != "") != (len(transport.attempts) == 1) {
			t.Errorf("sent %+v, want one request to %s, with a key only if OnAttempt reported it", sent, u)
		}
	})
}

// Any response is returned unchanged, or retried.
func FuzzRefusal(f *testing.F) {
	f.Add(409, []byte(`{"error":{"type":"IdempotencyKeyInProgressException"}}`))
	f.Add(409, []byte(`{"error":"IdempotencyKeyInProgressException"}`))
	f.Add(422, []byte(`{"error":null}`))
	f.Add(503, []byte(`<html>`))
	f.Fuzz(func(t *testing.T, status int, body []byte) {
		if status < 200 || status > 599 {
			return
		}
		transport := newTransportWith(t, func(o *client.Options) { o.MaxAttempts = 2 }, reply{status: status, body: string(body)})
		gotStatus, gotBody, err := transport.createNamespace(t)
		var s *client.StatusError
		switch {
		case err == nil && (gotStatus != status || gotBody != string(body) || len(transport.network.mutations) != 1):
			t.Errorf("%d %q after %d attempts", gotStatus, gotBody, len(transport.network.mutations))
		case err != nil && (!errors.As(err, &s) || s.Status != status || len(transport.network.mutations) != 2 || errors.Is(err, io.EOF)):
			t.Errorf("%v after %d attempts", err, len(transport.network.mutations))
		}
	})
}
