package main

import (
	"context"
	"database/sql"
	"errors"
	"net/http"
	"time"

	"github.com/onceberg/onceberg/metadata"
	"github.com/onceberg/onceberg/runtime"

	"github.com/onceberg/onceberg/examples/internal/catalog"
)

// maxRounds limits how often a commit starts over after losing to a concurrent writer.
const maxRounds = 10

// updateTable commits to a table, or creates a staged one. A lost round is not a conflict: the
// winner may be a duplicate of this request, and after a 409 the client would delete files that the
// table uses. Only Apply can tell the two apart.
func (s *store) updateTable(ctx context.Context, in catalog.UpdateTableInput) (*catalog.CommitTableResponse, error) {
	commit, err := metadata.ParseCommit(in.Body)
	if err != nil {
		return nil, err
	}
	for range maxRounds {
		row := &table{Namespace: in.NamespaceLevels(), Name: in.Table}
		current, err := s.loadForCommit(ctx, row, commit.Creates()) // SELECT ... FOR UPDATE
		if err != nil {
			return nil, err
		}
		next, err := commit.Apply(ctx, current)
		if err != nil {
			return nil, err
		}
		if next != current {
			saved, err := s.save(ctx, row, current, next)
			if err != nil {
				return nil, err
			}
			if !saved {
				continue // another request changed the row first
			}
		}
		s.files.CacheCommit(ctx, current, next) // saves the next request a file read
		runtime.SetHeader(ctx, "ETag", next.ETag())
		return &catalog.CommitTableResponse{Metadata: next.JSON(), MetadataLocation: next.FileLocation()}, nil
	}
	return nil, &runtime.Error{Status: http.StatusServiceUnavailable, RetryAfter: time.Second, Message: "The table is busy"}
}

// loadForCommit locks a table's row and returns its metadata. For a missing table it returns 404,
// or nil if the commit creates the table.
func (s *store) loadForCommit(ctx context.Context, row *table, creates bool) (*metadata.Table, error) {
	if creates { // there may be no row to lock yet
		if _, err := s.findNamespace(ctx, row.Namespace, "NO KEY UPDATE"); err != nil {
			return nil, err
		}
	}
	err := s.lockTable(ctx, row)
	if creates && errors.Is(err, sql.ErrNoRows) {
		return nil, checkNames(row.Name)
	}
	if err != nil {
		return nil, orNotFound(err, "Table", row.String())
	}
	return s.files.LoadTableForCommit(ctx, row.MetadataLocation)
}

// save writes the next metadata file and makes it the current one. It reports false if another
// request has since changed, created, renamed or dropped the table. After an error the row may
// reference the file, so the file is never deleted.
func (s *store) save(ctx context.Context, row *table, current, next *metadata.Table) (saved bool, err error) {
	if err := s.files.Write(ctx, &next.File); err != nil {
		return false, err
	}
	if current == nil {
		return s.insertTable(ctx, row, next.FileLocation()) // false if the name is taken
	}
	update := s.conn(ctx).NewUpdate().Model(row).Set("metadata_location = ?", next.FileLocation())
	return changedRow(update.WherePK().Where("metadata_location = ?", current.FileLocation()).Exec(ctx))
}
