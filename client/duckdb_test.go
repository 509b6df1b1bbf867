package client_test

import (
	"errors"
	"net/http"
	"testing"

	"github.com/onceberg/onceberg/client"
)

func duckDBCommit(t *testing.T, body string) *http.Request {
	t.Helper()
	r := newRequest(t, http.MethodPost, namespaces+"/db/tables/t", body)
	r.Header.Set("User-Agent", "duckdb/v1.5.5")
	return r
}

// tableOwnedBy returns the load response for an empty table with an owner property.
func tableOwnedBy(owner string) reply {
	return reply{status: 200, body: `{"metadata-location":"` + owner + `.json",
		"metadata":{"format-version":2,"table-uuid":"u","last-updated-ms":1,"properties":{"owner":"` + owner + `"}}}`}
}

// The proxy turns ErrUnresolved into a 500, after which DuckDB resends the request.
func TestDuckDBResendDoesNotOverwriteNewerProperty(t *testing.T) {
	t.Parallel()
	const change = `{"requirements":[],"updates":[{"action":"set-properties","updates":{"owner":"duckdb"}}]}`
	for ownerAfterward, wantResend := range map[string]bool{"original": true, "duckdb": true, "newer": false} {
		t.Run(ownerAfterward, func(t *testing.T) {
			transport := newTransportWith(t, func(o *client.Options) {
				o.ResolveCommits = true
				o.DisableKeys = true
			}, tableOwnedBy("original"), icebergError(500, "ServiceFailureException"), tableOwnedBy(ownerAfterward))

			_, _, err := transport.send(t, duckDBCommit(t, change))
			if !client.IsStateUnknown(err) || errors.Is(err, client.ErrUnresolved) != wantResend {
				t.Errorf("got %v; want an unknown outcome, with ErrUnresolved: %t", err, wantResend)
			}
		})
	}
}

// keylessOnlyCatalog fails every keyed commit and accepts keyless ones, but its loads are stale.
type keylessOnlyCatalog struct{ accepted int }

func (c *keylessOnlyCatalog) RoundTrip(r *http.Request) (*http.Response, error) {
	switch {
	case r.URL.Path == "/v1/config":
		return reply{status: 200, body: configWithKeys}.response(r)
	case r.Method == http.MethodGet:
		return tableOwnedBy("stale").response(r)
	case r.Header.Get("Idempotency-Key") != "":
		return icebergError(500, "CommitStateUnknownException").response(r)
	}
	c.accepted++
	return tableOwnedBy("current").response(r)
}

func TestDuckDBGetsSuccessOfKeylessResend(t *testing.T) {
	t.Parallel()
	const commit = `{"requirements":[],"updates":[{"action":"add-snapshot","snapshot":{"snapshot-id":7,"sequence-number":1}}]}`
	catalog := &keylessOnlyCatalog{}
	transport := newTransportWith(t, func(o *client.Options) {
		o.ResolveCommits = true
		o.Base = catalog
	})
	if _, _, err := transport.send(t, duckDBCommit(t, commit)); !errors.Is(err, client.ErrUnresolved) {
		t.Fatalf("the first request got %v, want ErrUnresolved", err)
	}

	status, body, err := transport.send(t, duckDBCommit(t, commit))
	if status != 200 || body != tableOwnedBy("current").body || catalog.accepted != 1 {
		t.Errorf("the resend got %d %s, %v after %d commits; want the catalog's response to one", status, body, err, catalog.accepted)
	}
}
