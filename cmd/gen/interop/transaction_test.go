//go:build interop

package interop_test

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit/interop"
	"github.com/onceberg/onceberg/internal/testkit/interop/report"
	"github.com/onceberg/onceberg/internal/testkit/txcatalog"
	"github.com/onceberg/onceberg/runtime"
)

// TestTransactionAndRollout runs Iceberg's Java client on an existing server with a transaction for each request.
// Each of its tests gets a new catalog in PostgreSQL: POST /FAULT/POSITION returns the URL.
func TestTransactionAndRollout(t *testing.T) {
	servers := interop.Subject{Name: "transaction", Start: func(t *testing.T, _ interop.Run) interop.Server {
		mux := http.NewServeMux()
		mux.HandleFunc("POST /{fault}/{position}", func(w http.ResponseWriter, r *http.Request) {
			io.WriteString(w, startWithFault(t, r.PathValue("fault"), txcatalog.Position(r.PathValue("position"))))
		})
		starter := httptest.NewServer(mux)
		t.Cleanup(starter.Close)
		return interop.Server{URL: starter.URL}
	}}
	interop.RunSuite(t, servers, interop.Suite{Name: "java", AtLeast: 10, Run: func(ctx context.Context, t *testing.T, r interop.Run) ([]report.Test, error) {
		classPath, err := interop.ClassPathWith(ctx, r, "1.12.0") // the first release that retries after a broken connection
		if err != nil {
			return nil, err
		}
		return interop.JUnitOn(ctx, t, r, classPath, nil, interop.Selectors(interop.JavaPackage+"TransactionAndRolloutTest", nil)...)
	}})
}

// startWithFault returns the URL of a new catalog whose second commit has the fault. In a deploy, the client
// starts on a new node, and reaches an old node after the lost response.
func startWithFault(t *testing.T, fault string, position txcatalog.Position) string {
	c := txcatalog.New(t)
	ignoring := func() string { return c.StartNode(txcatalog.HTTP, txcatalog.NoGuard, runtime.Config{}) }
	hiding := func() string { return c.StartNode(txcatalog.HTTP, position, runtime.Config{HideLifetime: true}) }
	advertising := func() string { return c.StartNode(txcatalog.HTTP, position, runtime.Config{}) }
	switch fault {
	case "disconnect":
		node := advertising()
		return c.StartGateway(txcatalog.Disconnect, 2, node, node)
	case "first-deploy":
		return c.StartGateway(txcatalog.LoseResponse, 2, hiding(), ignoring())
	case "second-deploy":
		return c.StartGateway(txcatalog.LoseResponse, 2, advertising(), hiding())
	case "single-deploy":
		return c.StartGateway(txcatalog.LoseResponse, 2, advertising(), ignoring())
	}
	t.Errorf("unknown fault %q", fault)
	return ""
}
