package main

import (
	"context"
	"net/http"
	"slices"
	"strings"

	"github.com/labstack/echo/v4"
	"github.com/uptrace/bun/dialect/pgdialect"

	"github.com/onceberg/onceberg/metadata"
	"github.com/onceberg/onceberg/runtime"

	"github.com/onceberg/onceberg/examples/internal/catalog"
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
	if err := s.find(ctx, row, row.names(), ""); err != nil {
		return nil, orNotFound(err, "Table", row.String())
	}
	return row, nil
}

// lockTable loads a row. In transactional mode it stays locked until the request ends, so changes
// to a table are serialized. In two-phase mode the lock ends with the statement.
func (s *store) lockTable(ctx context.Context, row *table) error {
	return s.find(ctx, row, row.names(), "UPDATE")
}

// reserveName returns 409 if row's name is taken. In transactional mode, the namespace lock keeps
// the name free until the request ends; otherwise the primary key enforces uniqueness.
func (s *store) reserveName(ctx context.Context, row *table) error {
	if err := checkNames(row.Name); err != nil {
		return err
	}
	if _, err := s.findNamespace(ctx, row.Namespace, "NO KEY UPDATE"); err != nil {
		return err
	}
	exists, err := s.conn(ctx).NewSelect().Model(row).WherePK().Exists(ctx)
	if exists {
		return tableExistsError(row)
	}
	return err
}

func tableExistsError(row *table) error {
	return echo.NewHTTPError(http.StatusConflict, "Table already exists: "+row.String())
}

// insertTable adds a table's row. It reports false, without aborting the transaction, if the name
// is taken.
func (s *store) insertTable(ctx context.Context, row *table, location string) (inserted bool, err error) {
	row.MetadataLocation = location
	row.CreatedBy = userOf(ctx)
	inserted, err = changedRow(s.conn(ctx).NewInsert().Model(row).On("CONFLICT DO NOTHING").Exec(ctx))
	if hasCode(err, foreignKeyViolation) {
		return false, notFound("Namespace", strings.Join(row.Namespace, "."))
	}
	if err != nil {
		return false, err
	}
	return inserted, nil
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

	if err := s.files.Write(ctx, &created.File); err != nil {
		return nil, err
	}
	result := &catalog.LoadTableResult{Metadata: created.JSON()}
	// A staged table gets only its directories until a commit creates it.
	if created.FileLocation() == "" {
		return result, nil
	}

	inserted, err := s.insertTable(ctx, row, created.FileLocation())
	if err != nil {
		return nil, err
	}
	if !inserted {
		return nil, tableExistsError(row)
	}
	runtime.SetHeader(ctx, "ETag", created.ETag())
	result.MetadataLocation.Set(created.FileLocation())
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
	result := &catalog.LoadTableResult{Metadata: text}
	result.MetadataLocation.Set(row.MetadataLocation)

	// This tag covers only the metadata. If the result has read restrictions or labels, extend it
	// as in ../catalog/result.go, or a client with a cached table would miss a new restriction.
	if runtime.NotModified(ctx, etag) { // the client's copy is current, so it gets a 304
		return nil, nil
	}
	return result, nil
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
	if err != nil {
		return nil, err
	}

	response := &catalog.ListTablesResponse{NextPageToken: next}
	for _, name := range page {
		response.Identifiers = append(response.Identifiers, catalog.TableIdentifier{Namespace: levels, Name: name})
	}
	return response, nil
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

	update := s.conn(ctx).NewUpdate().Model(from).Set("namespace = ?, name = ?", pgdialect.Array(to.Namespace), to.Name)
	renamed, err := changedRow(update.WherePK().Exec(ctx))
	switch { // in two-phase mode, the checks above may no longer hold
	case hasCode(err, uniqueViolation):
		return tableExistsError(to)
	case hasCode(err, foreignKeyViolation):
		return notFound("Namespace", strings.Join(to.Namespace, "."))
	case err == nil && !renamed:
		return notFound("Table", from.String())
	}
	return err
}

// dropTable keeps the table's files even if the client requests a purge, because other tables may
// use them.
func (s *store) dropTable(ctx context.Context, in catalog.DropTableInput) error {
	row := &table{Namespace: in.NamespaceLevels(), Name: in.Table}
	if err := s.lockTable(ctx, row); err != nil {
		return orNotFound(err, "Table", row.String())
	}
	dropped, err := changedRow(s.conn(ctx).NewDelete().Model(row).WherePK().Exec(ctx))
	if err == nil && !dropped {
		return notFound("Table", row.String())
	}
	return err
}
