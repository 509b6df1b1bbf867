package main

import (
	"context"

	"github.com/onceberg/onceberg/metadata"
)

// peek returns e's namespace if reserveName is likely to succeed, and nil otherwise. It runs
// outside the transaction, so the caller can go on to use storage without holding a lock or a
// connection. The result is only a hint: reserveName makes the decision and reports errors.
func (s *server) peek(ctx context.Context, e entry, mayExist bool) *namespaceRow {
	if checkName(e.namespace) != nil || checkName(e.name) != nil {
		return nil
	}
	row := &namespaceRow{Name: e.namespace}
	query := s.pools.selectUnlocked().Model(row).WherePK()
	for _, k := range kinds {
		if k != e.kind || !mayExist {
			query.Where("NOT EXISTS (SELECT 1 FROM ? WHERE namespace = ? AND name = ?)", k.sqlTable(), e.namespace, e.name)
		}
	}
	if query.Scan(ctx) != nil {
		return nil
	}
	return row
}

// precheckName returns reserveName's error early, without locking an available name.
func (s *server) precheckName(ctx context.Context, e entry, mayExist bool) error {
	if s.peek(ctx, e, mayExist) != nil {
		return nil
	}
	return s.reserveName(ctx, e, mayExist)
}

// writeAndReserve writes e's first metadata file, then reserves its name. build returns the
// file for a default location, and runs again if the namespace's location changed in between.
func (s *server) writeAndReserve(ctx context.Context, e entry, build func(location string) (*metadata.File, error)) error {
	peeked := s.peek(ctx, e, false)
	if peeked != nil {
		file, err := build(s.files.NewLocationIn(peeked.Properties["location"]))
		if err != nil {
			return err
		}
		if err := s.files.Write(ctx, file); err != nil {
			return err
		}
	}

	namespace, err := s.findNamespace(ctx, e.namespace)
	if err != nil {
		return err
	}
	if peeked != nil && peeked.Properties["location"] == namespace.Properties["location"] {
		return s.reserveName(ctx, e, false)
	}

	// The name is probably taken, or the namespace has moved. Start over under the lock.
	file, err := build(s.files.NewLocationIn(namespace.Properties["location"]))
	if err != nil {
		return err
	}
	if err := s.reserveName(ctx, e, false); err != nil {
		return err
	}
	return s.files.Write(ctx, file)
}

// writeIfNew writes the table that a commit creates, without locking its namespace. It returns nil
// unless the commit is likely to create one. tx is a copy, because the result may be discarded.
func (s *server) writeIfNew(ctx context.Context, tx metadata.Transaction, e entry, commit *metadata.Commit) (*metadata.Table, error) {
	if !commit.Creates() || s.peek(ctx, e, false) == nil {
		return nil, nil
	}
	table, err := tx.Apply(ctx, commit, nil)
	if err != nil || table == nil {
		return nil, err
	}
	if err := s.files.Write(ctx, &table.File); err != nil {
		return nil, err
	}
	return table, nil
}
