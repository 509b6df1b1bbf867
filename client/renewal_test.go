package client_test

import (
	"io"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// The token expires between two attempts. PyIceberg renews it only after a 401, and then repeats its request without a key.
func TestRetryAfterTokenRefreshKeepsKey(t *testing.T) {
	t.Parallel()
	const firstAppend = `{"requirements":[],"updates":[{"action":"add-snapshot","snapshot":{"snapshot-id":1,"sequence-number":1,"manifest-list":"l"}}]}`
	for _, c := range []struct{ method, url, body string }{
		{"POST", namespaces, `{"namespace":["db"]}`},
		{"DELETE", orders, ""},
		{"POST", orders, `{"requirements":[],"updates":[{"action":"set-properties","updates":{"a":"b"}}]}`},
		{"POST", orders, firstAppend},
	} {
		synctest.Test(t, func(t *testing.T) {
			transport := newTransportWith(t, resolveCommits, reply{err: io.EOF}, icebergError(401, "NotAuthorizedException"))
			send := func(want int) (key string) {
				request := newRequest(t, c.method, c.url, c.body)
				request.Header.Set("User-Agent", "PyIceberg/0.12.0")
				transport.network.mutations = nil
				if status, _, err := transport.send(t, request); status != want {
					t.Fatalf("%v: got %d, %v; want %d", c, status, err, want)
				}
				return transport.network.mutations[0].key
			}
			first := send(401)
			<-time.After(5 * time.Second) // the identity provider is slow
			transport.network.replies = []reply{created}
			if key := send(200); key != first {
				t.Errorf("%v: the repetition has the key %q instead of %q", c, key, first)
			}
			if c.body != firstAppend && send(200) == first {
				t.Errorf("%v: a new request has the old key", c)
			}
		})
	}
}

func TestDuckDBDDLGetsAllAttemptsDuringRestart(t *testing.T) {
	t.Parallel()
	for _, outage := range []reply{{err: io.EOF}, htmlPage(502), icebergError(503, "ServiceUnavailableException", "Retry-After", "1")} {
		transport := newTransportWith(t, resolveCommits, append(slices.Repeat([]reply{outage}, 9), created)...)
		request := newPost(t, namespaces)
		request.Header.Set("User-Agent", "duckdb/v1.5.0(linux_amd64)")
		if status, _, err := transport.send(t, request); status != 200 {
			t.Errorf("after %v: got %d, %v", outage, status, err)
		}
	}
}
