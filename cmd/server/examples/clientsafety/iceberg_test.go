// Package clientsafety_test shows how package client makes iceberg-go safe against lost responses.
// The tests run the catalog server behind a fault-injecting proxy.
package clientsafety_test

import (
	"errors"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/apache/iceberg-go"
	icebergcatalog "github.com/apache/iceberg-go/catalog"
	"github.com/apache/iceberg-go/catalog/rest"
	"github.com/apache/iceberg-go/table"
	"go.uber.org/goleak"

	"github.com/onceberg/onceberg/client"
	"github.com/onceberg/onceberg/client/clienttest"
	"github.com/onceberg/onceberg/cmd/server/servertest"
	"github.com/onceberg/onceberg/generated"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// startCatalog starts a catalog, and fails the test if any queued fault is never injected.
func startCatalog(t *testing.T) *servertest.Catalog {
	server := servertest.Start(t)
	t.Cleanup(func() {
		if pending := server.PendingFaults(); len(pending) > 0 {
			t.Errorf("these faults never happened: %v", pending)
		}
	})
	return server
}

func newCatalog(t *testing.T, url string, options ...rest.Option) *rest.Catalog {
	t.Helper()
	c, err := rest.NewCatalog(t.Context(), "test", url, options...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

// withRetries returns an iceberg-go option that installs a client.Transport.
func withRetries(t *testing.T, maxAttempts int) rest.Option {
	t.Helper()
	transport, err := client.NewTransport(client.Options{
		Operations: generated.Operations, Base: &http.Transport{DisableKeepAlives: true},
		MinBackoff: time.Millisecond, MaxAttempts: maxAttempts,
	})
	if err != nil {
		t.Fatal(err)
	}
	return rest.WithCustomTransport(transport)
}

// TestIcebergGoAlone shows that without package client, iceberg-go reports an error although the namespace was created.
func TestIcebergGoAlone(t *testing.T) {
	t.Parallel()
	server := startCatalog(t)
	server.LoseNextResponse()
	c := newCatalog(t, server.URL)
	if err := c.CreateNamespace(t.Context(), []string{"db"}, nil); err == nil {
		t.Error("the response was not dropped")
	}
	if err := c.CreateNamespace(t.Context(), []string{"db"}, nil); !errors.Is(err, icebergcatalog.ErrNamespaceAlreadyExists) {
		t.Errorf("second CreateNamespace = %v, want ErrNamespaceAlreadyExists", err)
	}
}

// TestFaults shows that with package client, each mutation succeeds and is applied once.
func TestFaults(t *testing.T) {
	t.Parallel()
	for _, fault := range []clienttest.Fault{
		{Kind: clienttest.DropRequest},
		{Kind: clienttest.DropResponse},
		{Kind: clienttest.TruncateResponse},
		{Kind: clienttest.ResetConnection},
		{Kind: clienttest.CloseEarly},
		{Kind: clienttest.DuplicateRequest},
		{Kind: clienttest.RejectRequest, Status: 429},
		{Kind: clienttest.RejectRequest, Status: 200, Body: "<html>"},
		{Kind: clienttest.ReplaceResponse, Status: 200, Body: "<html>"},
		{Kind: clienttest.ReplaceResponse, Status: 502},
		{Kind: clienttest.ReplaceResponse, Status: 503},
	} {
		t.Run(fault.String(), func(t *testing.T) {
			t.Parallel()
			server := startCatalog(t)
			c := newCatalog(t, server.URL, withRetries(t, 20))
			faults := []clienttest.Fault{fault, fault, fault}
			if fault.Kind == clienttest.DuplicateRequest { // the first attempt succeeds
				faults = faults[:1]
			}
			// A second execution of each of these calls fails or returns another result.
			name := []string{"db"}
			server.FailNextWith(faults...)
			if err := c.CreateNamespace(t.Context(), name, iceberg.Properties{"owner": "ann"}); err != nil {
				t.Errorf("create: %v", err)
			}
			server.FailNextWith(faults...)
			summary, err := c.UpdateNamespaceProperties(t.Context(), name, []string{"owner"}, nil)
			if err != nil || !slices.Equal(summary.Removed, []string{"owner"}) || len(summary.Missing) > 0 {
				t.Errorf("update = %+v, %v, want owner removed and nothing missing", summary, err)
			}
			server.FailNextWith(faults...)
			if err := c.DropNamespace(t.Context(), name); err != nil {
				t.Errorf("drop: %v", err)
			}
		})
	}
}

// gatewayResponses are what a gateway might return while the catalog is down. On its own,
// iceberg-go would attribute the 404 to the catalog and report that the table doesn't exist.
var gatewayResponses = []clienttest.Fault{
	{Kind: clienttest.RejectRequest, Status: 404, Body: "default backend - 404"},
	{Kind: clienttest.RejectRequest, Status: 400, Body: "<html>"},
	{Kind: clienttest.RejectRequest, Status: 409},
	{Kind: clienttest.RejectRequest, Status: 200, Body: "<html>"},
}

// TestUnknownOutcome shows a commit with an unknown outcome, because a gateway responds to its
// retries. The function setOwner of the documentation loads the table to find the outcome.
func TestUnknownOutcome(t *testing.T) {
	t.Parallel()
	for _, response := range gatewayResponses {
		t.Run(response.String(), func(t *testing.T) {
			t.Parallel()
			server := startCatalog(t)
			c, err := connect(t.Context(), server.URL)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { c.Close() })
			if err := c.CreateNamespace(t.Context(), table.Identifier{"db"}, nil); err != nil {
				t.Fatal(err)
			}
			name := table.Identifier{"db", "t"}
			schema := iceberg.NewSchema(0, iceberg.NestedField{ID: 1, Name: "id", Type: iceberg.PrimitiveTypes.Int64})
			tbl, err := c.CreateTable(t.Context(), name, schema)
			if err != nil {
				t.Fatal(err)
			}
			server.FailNextWith(clienttest.Fault{Kind: clienttest.ResetConnection}, response, response)
			if err := setOwner(t.Context(), c, tbl, "ann"); err != nil {
				t.Error(err)
			}
			if tbl, err = c.LoadTable(t.Context(), name); err != nil || tbl.Properties()["owner"] != "ann" {
				t.Fatalf("the commit was not applied: %v", err)
			}
			// If the table lacks the change, the outcome stays unknown.
			server.FailNextWith(clienttest.Fault{Kind: clienttest.RejectRequest, Status: 502}, response, response)
			if err := setOwner(t.Context(), c, tbl, "bob"); !client.IsStateUnknown(err) {
				t.Errorf("commit that never reached the server = %v, want an unknown state", err)
			}
		})
	}
}
