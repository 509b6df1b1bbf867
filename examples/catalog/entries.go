package main

import (
	"context"
	"database/sql"
	"errors"
	"net/http"
	"strings"

	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/metadata"
	"github.com/onceberg/onceberg/runtime"

	"github.com/onceberg/onceberg/examples/internal/catalog"
)

// kind distinguishes tables from views. Its values appear in error types and messages that clients
// match on.
type kind string

const (
	kindTable kind = "Table"
	kindView  kind = "View"
)

var kinds = []kind{kindTable, kindView}

// sqlTable returns the SQL table that stores entries of this kind.
func (k kind) sqlTable() bun.Ident { return bun.Ident(strings.ToLower(string(k)) + "s") }

// entry identifies a table or a view. Its row stores the location of the current metadata file.
type entry struct {
	kind            kind
	namespace, name string
}

func entryOf(k kind, id catalog.TableIdentifier) entry {
	return entry{k, joined(id.Namespace), id.Name}
}

func (e entry) String() string { return withDots(e.namespace) + "." + e.name }

// findFile returns the location of an entry's metadata file, or a 404. In a transaction, it locks
// the entry.
func (s *server) findFile(ctx context.Context, e entry) (location string, err error) {
	if checkName(e.namespace) == nil && checkName(e.name) == nil {
		err = s.selectLocked(ctx).TableExpr("?", e.kind.sqlTable()).Column("metadata_location").
			Where("namespace = ? AND name = ?", e.namespace, e.name).Scan(ctx, &location)
		if err == nil {
			return location, nil
		}
		if !errors.Is(err, sql.ErrNoRows) {
			return "", timeoutAs503(ctx, err)
		}
	}
	return "", runtime.Errorf(http.StatusNotFound, "NoSuch"+string(e.kind)+"Exception", "%s does not exist: %s", e.kind, e)
}

// lockName returns the kind of the entry that uses e's name, or "" if the name is free. It locks
// the namespace, so that a free name stays free until the request ends.
func (s *server) lockName(ctx context.Context, e entry) (kind, error) {
	if _, err := s.findNamespace(ctx, e.namespace); err != nil {
		return "", err
	}

	for _, k := range kinds {
		_, err := s.findFile(ctx, entry{k, e.namespace, e.name})
		if err == nil {
			return k, nil
		}
		if !isNotFound(err) {
			return "", err
		}
	}
	return "", checkName(e.name)
}

// reserveName locks a name and returns a 409 if it is taken. If mayExist is set, an existing entry
// of the same kind is not an error.
func (s *server) reserveName(ctx context.Context, e entry, mayExist bool) error {
	existing, err := s.lockName(ctx, e)
	if err != nil {
		return err
	}

	switch {
	case existing == "": // the name is free
		return nil
	case existing != e.kind:
		return alreadyExists("%s with same name already exists: %s", existing, e)
	case mayExist:
		return nil
	default:
		return alreadyExists("%s already exists: %s", existing, e)
	}
}

// save writes a metadata file and makes it the entry's current one.
func (s *server) save(ctx context.Context, e entry, file *metadata.File) error {
	if err := s.files.Write(ctx, file); err != nil {
		return err
	}
	return s.setFile(ctx, e, file)
}

// setFile points an entry at a metadata file, creating its row if necessary. The caller must have
// locked the entry or reserved its name.
func (s *server) setFile(ctx context.Context, e entry, file *metadata.File) error {
	return s.exec(ctx, `INSERT INTO ? (namespace, name, metadata_location) VALUES (?, ?, ?)
		ON CONFLICT (namespace, name) DO UPDATE SET metadata_location = excluded.metadata_location`,
		e.kind.sqlTable(), e.namespace, e.name, file.FileLocation())
}

func (s *server) entryNames(ctx context.Context, k kind, namespace string) (names []string, err error) {
	if _, err := s.findNamespace(ctx, namespace); err != nil {
		return nil, err
	}
	err = s.conn(ctx).NewRaw("SELECT name FROM ? WHERE namespace = ?", k.sqlTable(), namespace).Scan(ctx, &names)
	if err != nil {
		return nil, timeoutAs503(ctx, err)
	}
	return names, nil
}

func (s *server) list(ctx context.Context, k kind, namespace string, token *string, size *int64) (*catalog.ListTablesResponse, error) {
	names, err := s.entryNames(ctx, k, namespace)
	if err != nil {
		return nil, err
	}
	page, next, err := metadata.SelectPage(names, token, size)
	if err != nil {
		return nil, err
	}

	var identifiers []catalog.TableIdentifier
	for _, name := range page {
		identifiers = append(identifiers, catalog.TableIdentifier{Namespace: strings.Split(namespace, separator), Name: name})
	}
	return &catalog.ListTablesResponse{Identifiers: identifiers, NextPageToken: next}, nil
}

func (s *server) rename(ctx context.Context, k kind, request catalog.RenameTableRequest) error {
	from := entryOf(k, request.Source)
	to := entryOf(k, request.Destination)
	existing, err := s.lockName(ctx, to)
	if err != nil {
		return err
	}
	if _, err := s.findFile(ctx, from); err != nil {
		return err
	}

	if from == to {
		return nil
	}
	if existing != "" {
		return alreadyExists("Cannot rename %s to %s. %s already exists", from, to, existing)
	}
	return s.exec(ctx, "UPDATE ? SET namespace = ?, name = ? WHERE namespace = ? AND name = ?",
		k.sqlTable(), to.namespace, to.name, from.namespace, from.name)
}

// drop removes an entry. Its files remain even if the client requests a purge, because other tables
// may use them.
func (s *server) drop(ctx context.Context, e entry) error {
	if _, err := s.findFile(ctx, e); err != nil {
		return err
	}
	return s.exec(ctx, "DELETE FROM ? WHERE namespace = ? AND name = ?", e.kind.sqlTable(), e.namespace, e.name)
}
