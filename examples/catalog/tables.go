package main

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"strings"

	"github.com/onceberg/onceberg/runtime"

	"github.com/onceberg/onceberg/examples/catalog/catalog"
)

// create serves createTable. newMetadata returns the metadata of the table at a location.
func (s *server) create(ctx context.Context, in catalog.CreateTableInput, newMetadata func(location string) ([]byte, error)) (*catalog.LoadTableResult, error) {
	location := strings.TrimRight(cmp.Or(valueOf(in.Body.Location), s.newLocation()), "/")
	metadata, err := newMetadata(location)
	if err != nil {
		return nil, err
	}
	if err := s.reserveTableName(ctx, in.Namespace, in.Body.Name); err != nil {
		return nil, err
	}
	result := &catalog.LoadTableResult{}
	if err := json.Unmarshal(metadata, &result.Metadata); err != nil {
		return nil, err
	}
	if valueOf(in.Body.StageCreate) { // the client writes its files, and creates the table with a commit
		return result, s.createFolders(location)
	}
	row := &tableRow{Namespace: in.Namespace, Name: in.Body.Name}
	if err := s.saveTable(ctx, row, metadata); err != nil {
		return nil, err
	}
	result.MetadataLocation.Set(row.MetadataLocation)
	runtime.SetHeader(ctx, "ETag", etag(row, allSnapshots))
	return result, nil
}

// reserveTableName checks that a name is valid and free. It locks the namespace, so that the name
// stays free until the request ends.
func (s *server) reserveTableName(ctx context.Context, namespace, name string) error {
	if _, err := s.findNamespace(ctx, namespace); err != nil {
		return err
	}
	switch _, err := s.findTable(ctx, namespace, name); {
	case err == nil:
		return runtime.Errorf(http.StatusConflict, "AlreadyExistsException", "Table already exists: %s.%s", withDots(namespace), name)
	case !isNotFound(err):
		return err
	}
	return checkName(name)
}

func (s *server) listTables(ctx context.Context, in catalog.ListTablesInput) (*catalog.ListTablesResponse, error) {
	names, err := s.tableNames(ctx, in.Namespace)
	if err != nil {
		return nil, err
	}
	page, next, err := selectPage(names, in.PageToken, in.PageSize)
	tables := []catalog.TableIdentifier{}
	for _, name := range page {
		tables = append(tables, catalog.TableIdentifier{Namespace: strings.Split(in.Namespace, separator), Name: name})
	}
	return &catalog.ListTablesResponse{Identifiers: &tables, NextPageToken: next}, err
}

func (s *server) tableNames(ctx context.Context, namespace string) (names []string, err error) {
	if _, err := s.findNamespace(ctx, namespace); err != nil {
		return nil, err
	}
	err = s.conn(ctx).NewSelect().Table("tables").Column("name").Where("namespace = ?", namespace).Scan(ctx, &names)
	return names, err
}

func (s *server) tableExists(ctx context.Context, in catalog.TableExistsInput) error {
	_, err := s.findTable(ctx, in.Namespace, in.Table)
	return err
}

func (s *server) renameTable(ctx context.Context, in catalog.RenameTableInput) error {
	from, to := in.Body.Source, in.Body.Destination
	toNamespace := strings.Join(to.Namespace, separator)
	if _, err := s.findNamespace(ctx, toNamespace); err != nil {
		return err
	}
	row, err := s.findTable(ctx, strings.Join(from.Namespace, separator), from.Name)
	if err != nil || row.Namespace == toNamespace && row.Name == to.Name {
		return err
	}
	if err := s.reserveTableName(ctx, toNamespace, to.Name); err != nil {
		return err
	}
	_, err = s.conn(ctx).NewUpdate().Model(row).WherePK().Set("namespace = ?, name = ?", toNamespace, to.Name).Exec(ctx)
	return err
}

// dropTable removes a table from the catalog. Its files remain, even if the client requests a
// purge: other tables may use them.
func (s *server) dropTable(ctx context.Context, in catalog.DropTableInput) error {
	row, err := s.findTable(ctx, in.Namespace, in.Table)
	if err != nil {
		return err
	}
	_, err = s.conn(ctx).NewDelete().Model(row).WherePK().Exec(ctx)
	return err
}
