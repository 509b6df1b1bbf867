package servertest_test

import (
	"testing"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/catalog/rest"
	"github.com/apache/iceberg-go/table"
	"go.uber.org/goleak"

	"github.com/onceberg/onceberg/client"
	"github.com/onceberg/onceberg/cmd/server/servertest"
	"github.com/onceberg/onceberg/generated"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// TestIcebergGo is an example: it tests iceberg-go with the transport of package client.
func TestIcebergGo(t *testing.T) {
	server := servertest.Start(t)
	transport, err := client.NewTransport(client.Options{Operations: generated.Operations})
	if err != nil {
		t.Fatal(err)
	}
	lake, err := rest.NewCatalog(t.Context(), "lake", server.URL, rest.WithCustomTransport(transport))
	if err != nil {
		t.Fatal(err)
	}
	defer lake.Close()
	if err := lake.CreateNamespace(t.Context(), table.Identifier{"db"}, nil); err != nil {
		t.Fatal(err)
	}

	// The catalog creates the table, but the response is lost. The first retry gets a 503.
	server.LoseNextResponse()
	server.FailNext(503)
	schema := iceberg.NewSchema(0, iceberg.NestedField{ID: 1, Name: "id", Type: iceberg.PrimitiveTypes.Int64})
	if _, err := lake.CreateTable(t.Context(), table.Identifier{"db", "events"}, schema); err != nil {
		t.Error(err)
	}
	if pending := server.PendingFaults(); len(pending) > 0 {
		t.Errorf("these faults never happened: %v", pending)
	}
}
