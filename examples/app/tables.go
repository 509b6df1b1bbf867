package main

import (
	"context"
	"database/sql"
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/labstack/echo/v4"
	"github.com/uptrace/bun/dialect/pgdialect"

	"github.com/onceberg/onceberg/metadata"
	"github.com/onceberg/onceberg/runtime"

	"github.com/onceberg/onceberg/examples/app/internal/catalog"
)

type table struct {
	Namespace        []string `bun:",pk,array"`
	Name             string   `bun:",pk"`
	MetadataLocation string
	CreatedBy        string
}

func (t *table) names() []string { return slices.Concat(t.Namespace, []string{t.Name}) }

func (t *table) String() string { return strings.Join(t.names(), ".") }

// findTable returns a table or a 404.
func (s *store) findTable(ctx context.Context, levels []string, name string) (*table, error) {
	row := &table{Namespace: levels, Name: name}
	err := s.find(ctx, row, row.names(), "")
	return row, orNotFound(err, "Table", row.String())
}

// lockTable loads a row, and locks it until the request ends. So the changes of a table run one after another.
func (s *store) lockTable(ctx context.Context, row *table) error {
	return s.find(ctx, row, row.names(), "UPDATE")
}

// reserveName returns a 409 if a table has the name of row. It locks the namespace, so that the name stays free until the request ends.
func (s *store) reserveName(ctx context.Context, row *table) error {
	if err := checkNames(row.Name); err != nil {
		return err
	}
	if _, err := s.findNamespace(ctx, row.Namespace, "NO KEY UPDATE"); err != nil {
		return err
	}
	exists, err := s.conn(ctx).NewSelect().Model(row).WherePK().Exists(ctx)
	if exists {
		return echo.NewHTTPError(http.StatusConflict, "Table already exists: "+row.String())
	}
	return err
}

// save writes a metadata file, and makes it the current one. The request must have locked the table or reserved its name.
func (s *store) save(ctx context.Context, row *table, next *metadata.Table) error {
	if err := s.files.Write(ctx, &next.File); err != nil {
		return err
	}

	row.MetadataLocation = next.FileLocation()
	row.CreatedBy = userOf(ctx)
	_, err := s.conn(ctx).NewInsert().Model(row).
		On("CONFLICT (namespace, name) DO UPDATE").
		Set("metadata_location = EXCLUDED.metadata_location").
		Exec(ctx)
	runtime.SetHeader(ctx, "ETag", next.ETag())
	return err
}

func (s *store) createTable(ctx context.Context, in catalog.CreateTableInput) (*catalog.LoadTableResult, error) {
	parent, err := s.findNamespace(ctx, in.NamespaceLevels(), "NO KEY UPDATE")
	if err != nil {
		return nil, err
	}
	created, err := metadata.CreateTable(in.Body, s.files.NewLocationIn(parent.Properties["location"]))
	if err != nil {
		return nil, err
	}
	row := &table{Namespace: in.NamespaceLevels(), Name: in.Body.Name}
	if err := s.reserveName(ctx, row); err != nil {
		return nil, err
	}

	result := &catalog.LoadTableResult{Metadata: created.JSON()}
	if created.FileLocation() == "" { // a staged table gets only its folders, and a later commit creates it
		if err := s.files.Write(ctx, &created.File); err != nil {
			return nil, err
		}
		return result, nil
	}

	result.MetadataLocation.Set(created.FileLocation())
	if err := s.save(ctx, row, created); err != nil {
		return nil, err
	}
	return result, nil
}

func (s *store) loadTable(ctx context.Context, in catalog.LoadTableInput) (*catalog.LoadTableResult, error) {
	row, err := s.findTable(ctx, in.NamespaceLevels(), in.Table)
	if err != nil {
		return nil, err
	}
	current, err := s.files.LoadTable(ctx, row.MetadataLocation)
	if err != nil {
		return nil, err
	}
	snapshots := "all"
	if in.Snapshots != nil {
		snapshots = string(*in.Snapshots)
	}
	text, etag, err := current.SelectSnapshots(snapshots)
	if err != nil {
		return nil, err
	}
	if runtime.NotModified(ctx, etag) { // the client has this version, and gets 304
		return nil, nil
	}

	result := &catalog.LoadTableResult{Metadata: text}
	result.MetadataLocation.Set(row.MetadataLocation)
	return result, nil
}

func (s *store) updateTable(ctx context.Context, in catalog.UpdateTableInput) (*catalog.CommitTableResponse, error) {
	commit, err := metadata.ParseCommit(in.Body)
	if err != nil {
		return nil, err
	}
	row := &table{Namespace: in.NamespaceLevels(), Name: in.Table}
	if commit.Creates() { // the commit checks itself whether the table exists
		if _, err := s.findNamespace(ctx, row.Namespace, "NO KEY UPDATE"); err != nil {
			return nil, err
		}
	}

	var current *metadata.Table
	err = s.lockTable(ctx, row)
	switch {
	case err == nil:
		current, err = s.files.LoadTableForCommit(ctx, row.MetadataLocation)
	case commit.Creates() && errors.Is(err, sql.ErrNoRows):
		err = checkNames(row.Name)
	}
	if err != nil {
		return nil, orNotFound(err, "Table", row.String())
	}

	next, err := commit.Apply(ctx, current)
	if err != nil {
		return nil, err
	}
	if next != current {
		err = s.save(ctx, row, next)
	}
	if err != nil {
		return nil, err
	}
	s.files.CacheCommit(ctx, current, next) // the next request need not read the file
	return &catalog.CommitTableResponse{Metadata: next.JSON(), MetadataLocation: next.FileLocation()}, nil
}

func (s *store) listTables(ctx context.Context, in catalog.ListTablesInput) (*catalog.ListTablesResponse, error) {
	levels := in.NamespaceLevels()
	if _, err := s.findNamespace(ctx, levels, ""); err != nil {
		return nil, err
	}
	var names []string
	if err := s.conn(ctx).NewRaw("SELECT name FROM tables WHERE namespace = ?", pgdialect.Array(levels)).Scan(ctx, &names); err != nil {
		return nil, err
	}
	page, next, err := metadata.SelectPage(names, in.PageToken, in.PageSize)
	response := &catalog.ListTablesResponse{NextPageToken: next}
	for _, name := range page {
		response.Identifiers = append(response.Identifiers, catalog.TableIdentifier{Namespace: levels, Name: name})
	}
	return response, err
}

func (s *store) tableExists(ctx context.Context, in catalog.TableExistsInput) error {
	_, err := s.findTable(ctx, in.NamespaceLevels(), in.Table)
	return err
}

func (s *store) renameTable(ctx context.Context, in catalog.RenameTableInput) error {
	from := &table{Namespace: in.Body.Source.Namespace, Name: in.Body.Source.Name}
	to := &table{Namespace: in.Body.Destination.Namespace, Name: in.Body.Destination.Name}
	if err := s.reserveName(ctx, to); err != nil { // all requests lock a namespace before a table
		return err
	}
	if err := s.lockTable(ctx, from); err != nil {
		return orNotFound(err, "Table", from.String())
	}
	_, err := s.conn(ctx).NewUpdate().Model(from).Set("namespace = ?, name = ?", pgdialect.Array(to.Namespace), to.Name).WherePK().Exec(ctx)
	return err
}

// dropTable keeps the table's files, also if the client requests a purge, because other tables may use them.
func (s *store) dropTable(ctx context.Context, in catalog.DropTableInput) error {
	row := &table{Namespace: in.NamespaceLevels(), Name: in.Table}
	if err := s.lockTable(ctx, row); err != nil {
		return orNotFound(err, "Table", row.String())
	}
	_, err := s.conn(ctx).NewDelete().Model(row).WherePK().Exec(ctx)
	return err
}
