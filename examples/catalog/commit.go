package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"

	"github.com/onceberg/onceberg/commitcheck"
	"github.com/onceberg/onceberg/runtime"

	"github.com/onceberg/onceberg/examples/catalog/catalog"
)

// applyFunc returns the metadata of a table after a commit. current is the content of the table's
// metadata file, and file is its location. Both are empty if the commit creates the table.
type applyFunc func(commit, current []byte, file string) ([]byte, error)

// commit serves updateTable. The table is locked meanwhile, so its commits run one after another.
func (s *server) commit(ctx context.Context, in catalog.UpdateTableInput, apply applyFunc) (*catalog.CommitTableResponse, error) {
	row, current, err := s.lockTable(ctx, in.Namespace, in.Table)
	if err != nil {
		return nil, err
	}
	next, err := applyOnce(runtime.RawBody(ctx), current, row.MetadataLocation, apply)
	if err != nil {
		return nil, err
	}
	if !bytes.Equal(next, current) {
		if err := s.saveTable(ctx, row, next); err != nil {
			return nil, err
		}
	}
	runtime.SetHeader(ctx, "ETag", etag(row, allSnapshots))
	response := &catalog.CommitTableResponse{MetadataLocation: row.MetadataLocation}
	return response, json.Unmarshal(next, &response.Metadata)
}

// lockTable returns the table of a commit and its metadata. If the commit creates the table, the
// row is new and the metadata is nil.
func (s *server) lockTable(ctx context.Context, namespace, name string) (row *tableRow, metadata []byte, err error) {
	type requirement struct{ Type string }
	var commit struct{ Requirements []requirement }
	if err := json.Unmarshal(runtime.RawBody(ctx), &commit); err != nil {
		return nil, nil, runtime.Errorf(http.StatusBadRequest, "", "Invalid commit: %v", err)
	}
	creates := slices.Contains(commit.Requirements, requirement{"assert-create"})
	if creates {
		if _, err := s.findNamespace(ctx, namespace); err != nil {
			return nil, nil, err
		}
	}
	switch row, err = s.findTable(ctx, namespace, name); {
	case creates && isNotFound(err):
		return &tableRow{Namespace: namespace, Name: name}, nil, checkName(name)
	case err != nil:
		return nil, nil, err
	}
	metadata, err = readMetadataFile(row.MetadataLocation)
	return row, metadata, err
}

// applyOnce calls apply, unless the table already contains the commit.
//
// After a lost response, DuckDB and ClickHouse repeat a commit without an idempotency key. If they
// got a 4xx, they would delete data files that the table uses.
func applyOnce(commit, current []byte, file string, apply applyFunc) ([]byte, error) {
	if current == nil {
		return apply(commit, nil, "")
	}
	parsed, err := commitcheck.Parse(commit)
	if err != nil {
		return nil, runtime.Errorf(http.StatusBadRequest, "", "%v", err)
	}
	earlier, err := parsed.Check(current)
	switch {
	case err != nil:
		return nil, err
	case earlier.State == commitcheck.Applied && isInEffect(commit, current, file, apply):
		return current, nil
	case earlier.State == commitcheck.Applied:
		return nil, runtime.Errorf(http.StatusInternalServerError, runtime.TypeStateUnknown,
			"The table contains a part of this commit, but not all of its updates are in effect")
	}
	next, err := apply(commit, current, file)
	if err != nil && earlier.KeepFiles {
		return nil, runtime.Errorf(http.StatusInternalServerError, runtime.TypeStateUnknown, "The commit may have been applied before")
	}
	return next, err
}

// saveTable writes a metadata file, and makes it the current file of a new or locked table.
func (s *server) saveTable(ctx context.Context, row *tableRow, metadata []byte) (err error) {
	previous := row.MetadataLocation
	if row.MetadataLocation, err = s.writeMetadataFile(ctx, metadata, previous); err != nil {
		return err
	}
	if previous == "" {
		_, err = s.conn(ctx).NewInsert().Model(row).Exec(ctx)
		return err
	}
	result, err := s.conn(ctx).NewUpdate().Model(row).WherePK().Where("metadata_location = ?", previous).Exec(ctx)
	if err != nil {
		return err
	}
	if rows, _ := result.RowsAffected(); rows == 0 {
		return errors.New("the table was not locked, and another request has changed it")
	}
	return nil
}
