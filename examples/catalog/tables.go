package main

import (
	"context"

	"github.com/onceberg/onceberg/metadata"
	"github.com/onceberg/onceberg/runtime"

	"github.com/onceberg/onceberg/examples/internal/catalog"
)

func (s *server) createTable(ctx context.Context, in catalog.CreateTableInput) (*catalog.LoadTableResult, error) {
	e := entry{kindTable, joined(in.NamespaceLevels()), in.Body.Name}
	var table *metadata.Table
	err := s.writeAndReserve(ctx, e, func(location string) (_ *metadata.File, err error) {
		table, err = metadata.CreateTable(in.Body, location)
		if err != nil {
			return nil, err
		}
		return &table.File, nil
	})
	if err != nil {
		return nil, err
	}
	return s.addTable(ctx, e, table)
}

func (s *server) registerTable(ctx context.Context, in catalog.RegisterTableInput) (*catalog.LoadTableResult, error) {
	select {
	case s.registrations <- struct{}{}:
		defer func() { <-s.registrations }()
	case <-ctx.Done():
		return nil, timeoutAs503(ctx, ctx.Err())
	}

	e := entry{kindTable, joined(in.NamespaceLevels()), in.Body.Name}
	if err := s.precheckName(ctx, e, valueOf(in.Body.Overwrite)); err != nil {
		return nil, err
	}
	table, err := s.files.ParseTable(ctx, in.Body.MetadataLocation)
	if err != nil {
		return nil, err
	}
	if err := s.reserveName(ctx, e, valueOf(in.Body.Overwrite)); err != nil {
		return nil, err
	}
	return s.addTable(ctx, e, table)
}

// addTable points a reserved name at a table's metadata file, and returns the response.
func (s *server) addTable(ctx context.Context, e entry, table *metadata.Table) (*catalog.LoadTableResult, error) {
	result, etag, err := tableResult(ctx, e, table, "all")
	if err != nil {
		return nil, err
	}
	if table.FileLocation() == "" { // staged: the client writes its files, and creates the table with a commit
		return result, nil
	}
	if err := s.setFile(ctx, e, &table.File); err != nil {
		return nil, err
	}
	runtime.SetHeader(ctx, "ETag", etag)
	return result, nil
}

func (s *server) loadTable(ctx context.Context, in catalog.LoadTableInput) (*catalog.LoadTableResult, error) {
	e := entry{kindTable, joined(in.NamespaceLevels()), in.Table}
	location, err := s.findFile(ctx, e)
	if err != nil {
		return nil, err
	}
	table, err := s.files.LoadTable(ctx, location)
	if err != nil {
		return nil, err
	}
	result, etag, err := tableResult(ctx, e, table, string(valueOf(in.Snapshots)))
	if err != nil {
		return nil, err
	}
	if runtime.NotModified(ctx, etag) { // the client has this version, and gets 304
		return nil, nil
	}
	return result, nil
}

func (s *server) listTables(ctx context.Context, in catalog.ListTablesInput) (*catalog.ListTablesResponse, error) {
	return s.list(ctx, kindTable, joined(in.NamespaceLevels()), in.PageToken, in.PageSize)
}

func (s *server) tableExists(ctx context.Context, in catalog.TableExistsInput) error {
	_, err := s.findFile(ctx, entry{kindTable, joined(in.NamespaceLevels()), in.Table})
	return err
}

func (s *server) renameTable(ctx context.Context, in catalog.RenameTableInput) error {
	return s.rename(ctx, kindTable, in.Body)
}

func (s *server) dropTable(ctx context.Context, in catalog.DropTableInput) error {
	return s.drop(ctx, entry{kindTable, joined(in.NamespaceLevels()), in.Table})
}
