package main

import (
	"context"

	"github.com/onceberg/onceberg/runtime"

	"github.com/onceberg/onceberg/examples/catalog/catalog"
	"github.com/onceberg/onceberg/examples/catalog/internal/metadata"
)

// Only this file uses the package metadata. Replace it to compute table metadata with another
// library, such as iceberg-go.

func (s *server) createTable(ctx context.Context, in catalog.CreateTableInput) (*catalog.LoadTableResult, error) {
	return s.create(ctx, in, func(location string) ([]byte, error) {
		return metadata.New(runtime.RawBody(ctx), location)
	})
}

func (s *server) updateTable(ctx context.Context, in catalog.UpdateTableInput) (*catalog.CommitTableResponse, error) {
	return s.commit(ctx, in, func(commit, current []byte, file string) ([]byte, error) {
		return metadata.Commit(commit, current, file, s.newLocation())
	})
}
