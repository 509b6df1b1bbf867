// Package tables_test compiles the code of docs/iceberg-go.md. TestStarter in tests/interop runs that code in a
// server of "gen init".
package tables_test

import (
	"context"
	"fmt"

	"github.com/apache/iceberg-go/table"

	catalog "github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/runtime"
)

// server has the two methods of the server of "gen init" that the code calls. It keeps a single table in memory.
type server struct{ metadata []byte }

func (s *server) create(_ context.Context, _ catalog.CreateTableInput, build func(string) ([]byte, error)) (_ *catalog.LoadTableResult, err error) {
	s.metadata, err = build("file:///orders")
	return &catalog.LoadTableResult{Metadata: s.metadata}, err
}

type applyFunc func(commit, current []byte, file string) ([]byte, error)

func (s *server) commit(_ context.Context, in catalog.UpdateTableInput, apply applyFunc) (_ *catalog.CommitTableResponse, err error) {
	s.metadata, err = apply(in.Body, s.metadata, "file:///orders/metadata/00000.metadata.json")
	return &catalog.CommitTableResponse{Metadata: s.metadata}, err
}

func Example() {
	s, ctx := &server{}, context.Background()
	orders := `{"schema": {"type": "struct", "fields": [{"id": 1, "name": "id", "type": "long", "required": true}]},
		"write-order": null, "properties": {"format-version": "1"}}`
	if _, err := s.createTable(runtime.WithRawBody(ctx, []byte(orders)), catalog.CreateTableInput{}); err != nil {
		panic(err)
	}
	commit := `{"requirements": [], "updates": [{"action": "set-properties", "updates": {"team": "sales"}}]}`
	if _, err := s.updateTable(ctx, catalog.UpdateTableInput{Body: []byte(commit)}); err != nil {
		panic(err)
	}
	metadata, err := table.ParseMetadataBytes(s.metadata)
	if err != nil {
		panic(err)
	}
	fmt.Println(metadata.Version(), metadata.Properties()["team"])
	// Output: 1 sales
}
