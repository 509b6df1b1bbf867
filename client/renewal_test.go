package client_test

import (
	"encoding/base64"
	"errors"
	"io"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/client"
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

// PyIceberg after 0.12 sends its own key, and makes a new one after it has renewed its token.
func TestRetryAfterTokenRefreshReplacesNewKey(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		transport := newTransportWith(t, resolveCommits, reply{err: io.EOF}, icebergError(401, "NotAuthorizedException"))
		const first, second, third = "7fffffff-ffff-7000-8000-000000000001", "7fffffff-ffff-7000-8000-000000000002", "7fffffff-ffff-7000-8000-000000000003"
		for _, c := range []struct {
			given, sent string
			status      int
		}{{first, first, 401}, {second, first, 200}, {second, first, 200}, {third, third, 200}} {
			request := newRequest(t, "DELETE", orders, "")
			request.Header.Set("User-Agent", "pyiceberg/0.13.0 (cpython 3.14.8)")
			request.Header.Set("Idempotency-Key", c.given)
			transport.network.mutations = nil
			status, _, err := transport.send(t, request)
			if sent := transport.network.mutations[0].key; status != c.status || sent != c.sent {
				t.Fatalf("%v: sent %s and got %d, %v", c, sent, status, err)
			}
			transport.network.replies = []reply{created}
		}
	})
}

func TestJavaResendsDropWithFirstKey(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		transport := newTransportWith(t, resolveCommits, htmlPage(504))
		first := sendDrop(t, transport, "X-Client-Version", "Apache Iceberg 1.10.2")
		<-time.After(17 * time.Second)
		if key := sendDrop(t, transport, "X-Client-Version", "Apache Iceberg 1.10.2"); key != first {
			t.Errorf("the resend has the key %s, want %s", key, first)
		}
		if sendDrop(t, transport, "X-Client-Version", "Apache Iceberg 1.10.2") == first {
			t.Error("a drop after a success has the old key")
		}
	})
}

// The job may have created the table again.
func TestDropAfterLastResendGetsNewKey(t *testing.T) {
	t.Parallel()
	for _, engine := range []struct {
		header, value string
		attempts      int
	}{
		{"X-Client-Version", "Apache Iceberg 1.9.2", 1},
		{"X-Client-Version", "Apache Iceberg 1.10.2", 6},
	} {
		synctest.Test(t, func(t *testing.T) {
			transport := newTransportWith(t, resolveCommits)
			var keys []string
			for range engine.attempts + 1 {
				transport.network.replies = []reply{htmlPage(504)}
				keys = append(keys, sendDrop(t, transport, engine.header, engine.value))
			}
			last := engine.attempts
			if slices.Index(keys, keys[last]) != last || keys[last-1] != keys[0] {
				t.Errorf("%s: got the keys %s, want only the last to be new", engine.value, keys)
			}
		})
	}
}

func TestDropAfterFinal401GetsNewKey(t *testing.T) {
	t.Parallel()
	for engine, tokens := range map[string][]string{
		"PyIceberg/0.12.0": {"old", "also rejected", "good"},
		"duckdb/v2.0.0":    {"fixed", "fixed"},
	} {
		synctest.Test(t, func(t *testing.T) {
			transport := newTransportWith(t, resolveCommits)
			var keys []string
			for i, token := range tokens {
				if i == 0 { // DuckDB's drop follows a load
					transport.network.replies = []reply{htmlPage(504), htmlPage(504), icebergError(401, "NotAuthorizedException")}
				} else if i < len(tokens)-1 {
					transport.network.replies = []reply{icebergError(401, "NotAuthorizedException")}
				}
				keys = append(keys, sendDrop(t, transport, "User-Agent", engine, "Authorization", "Bearer "+token))
			}
			last := len(keys) - 1
			if slices.Index(keys, keys[last]) != last || keys[last-1] != keys[0] {
				t.Errorf("%s: got the keys %s, want only the last to be new", engine, keys)
			}
		})
	}
}

// sendDrop sends a drop with alternating header names and values, and returns the key that the server
// got. Any later request succeeds.
func sendDrop(t *testing.T, transport *testTransport, header ...string) (key string) {
	request := newRequest(t, "DELETE", orders, "")
	for i := 0; i < len(header); i += 2 {
		request.Header.Set(header[i], header[i+1])
	}
	transport.network.mutations = nil
	transport.send(t, request)
	transport.network.replies = []reply{created}
	isDrop := func(m sentRequest) bool { return m.key != "" } // DuckDB's drop follows a load
	return transport.network.mutations[slices.IndexFunc(transport.network.mutations, isDrop)].key
}

func TestOtherEngineDoesNotTakeKeptKey(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		transport := newTransportWith(t, resolveCommits, reply{err: io.EOF}, icebergError(401, "NotAuthorizedException"))
		drop := func(agent, key string) (sent string) {
			request := newRequest(t, "DELETE", orders, "")
			request.Header.Set("User-Agent", agent)
			if key != "" {
				request.Header.Set("Idempotency-Key", key)
			}
			transport.network.mutations = nil
			transport.send(t, request)
			transport.network.replies = []reply{created}
			return transport.network.mutations[0].key
		}
		const own = "7fffffff-ffff-7000-8000-000000000001"
		first := drop("PyIceberg/0.12.0", "")
		if other, retry := drop("pyiceberg/0.13.0", own), drop("PyIceberg/0.12.0", ""); other != own || retry != first {
			t.Errorf("the other engine's drop had the key %s and the retry %s, want %s and %s", other, retry, own, first)
		}
	})
}

func TestOtherUserDoesNotTakeKeptKey(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		transport := newTransportWith(t, resolveCommits, reply{err: io.EOF}, icebergError(401, "NotAuthorizedException"))
		drop := func(user, signature string) (key string) {
			claims := base64.RawURLEncoding.EncodeToString([]byte(`{"sub":"` + user + `"}`))
			return sendDrop(t, transport, "User-Agent", "PyIceberg/0.12.0", "Authorization", "Bearer e30."+claims+"."+signature)
		}
		first := drop("ann", "old")
		if other, retry := drop("bob", "old"), drop("ann", "new"); other == first || retry != first {
			t.Errorf("the other user's drop had the key %s and the retry %s, want only the retry to have %s", other, retry, first)
		}
	})
}

// The machine sleeps past the key lifetime while the engine renews its token.
func TestKeyExpiresDuringTokenRefresh(t *testing.T) {
	t.Parallel()
	for _, agent := range []string{"PyIceberg/0.12.0", "duckdb/v1.5.0(linux_amd64)"} {
		transport := newTransportWith(t, resolveCommits, reply{err: io.EOF}, icebergError(401, "NotAuthorizedException"))
		drop := newRequest(t, "DELETE", orders, "")
		drop.Header.Set("User-Agent", agent)
		if agent != "PyIceberg/0.12.0" { // the table is loaded first
			transport.network.replies = slices.Insert(transport.network.replies, 0, created)
		}
		if status, _, err := transport.send(t, drop); status != 401 {
			t.Fatalf("%s: got %d, %v; want 401", agent, status, err)
		}
		transport.clock.advance(time.Hour)
		transport.network.mutations = nil
		_, _, err := transport.send(t, drop)
		if sent := len(transport.network.mutations); !errors.Is(err, client.ErrLifetime) || !client.IsStateUnknown(err) || sent != 0 {
			t.Errorf("%s: got %v after %d requests, want ErrLifetime and an unknown state after none", agent, err, sent)
		}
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
