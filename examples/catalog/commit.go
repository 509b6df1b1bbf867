package main

import (
	"context"
	"net/http"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/metadata"
	"github.com/onceberg/onceberg/runtime"

	"github.com/onceberg/onceberg/examples/internal/catalog"
)

func (s *server) updateTable(ctx context.Context, in catalog.UpdateTableInput) (*catalog.CommitTableResponse, error) {
	e := entry{kindTable, joined(in.NamespaceLevels()), in.Table}
	table, err := s.commit(ctx, new(metadata.Transaction), e, in.Body)
	if err != nil {
		return nil, err
	}
	runtime.SetHeader(ctx, "ETag", table.ETag())
	return &catalog.CommitTableResponse{Metadata: table.JSON(), MetadataLocation: table.FileLocation()}, nil
}

// commitTransaction updates several tables atomically: any error rolls back the whole request.
func (s *server) commitTransaction(ctx context.Context, in catalog.CommitTransactionInput) error {
	changes := in.Body.TableChanges
	lacksIdentifier := func(c catalog.CommitTableRequest) bool { return c.Identifier == nil }
	if len(changes) == 0 || slices.ContainsFunc(changes, lacksIdentifier) {
		return runtime.Errorf(http.StatusBadRequest, "", "Field /table-changes needs at least one change, and an identifier in each")
	}

	slices.SortStableFunc(changes, func(a, b catalog.CommitTableRequest) int { // all requests lock in the same order
		return strings.Compare(entryOf(kindTable, *a.Identifier).String(), entryOf(kindTable, *b.Identifier).String())
	})

	var tx metadata.Transaction
	for _, change := range changes {
		if _, err := s.commit(ctx, &tx, entryOf(kindTable, *change.Identifier), change); err != nil {
			return err
		}
	}
	return nil
}

// commit updates or creates a table. It locks the table, so commits to it are serialized.
func (s *server) commit(ctx context.Context, tx *metadata.Transaction, e entry, body catalog.CommitTableRequest) (*metadata.Table, error) {
	commit, err := metadata.ParseCommit(body)
	if err != nil {
		return nil, err
	}
	written, err := s.writeIfNew(ctx, *tx, e, commit)
	if err != nil {
		return nil, err
	}
	current, err := s.lockTable(ctx, e, commit.Creates())
	if err != nil {
		return nil, err
	}

	next, err := tx.Apply(ctx, commit, current)
	if err != nil {
		return nil, err
	}
	if next == current { // the commit changes nothing
		return current, nil
	}

	if written != nil && current == nil { // the name is still free
		next = written
		err = s.setFile(ctx, e, &next.File)
	} else {
		err = s.save(ctx, e, &next.File)
	}
	if err != nil {
		return nil, err
	}
	s.files.CacheCommit(ctx, current, next)
	return next, nil
}

// lockTable locks a table and returns its current metadata. If mayCreate is set and the table
// doesn't exist, it reserves the name and returns nil.
func (s *server) lockTable(ctx context.Context, e entry, mayCreate bool) (*metadata.Table, error) {
	if mayCreate {
		if err := s.reserveName(ctx, e, true); err != nil {
			return nil, err
		}
	}

	location, err := s.findFile(ctx, e)
	if mayCreate && isNotFound(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return s.files.LoadTableForCommit(ctx, location)
}
