package database

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/internal/database/sqlpool"
)

// Maximum name lengths in bytes. Every supported database can index names this long.
const (
	// MaxNamespace is the maximum length of the result of EncodeNamespace.
	MaxNamespace = 2048
	// MaxName is the maximum length of the name of a table or view.
	MaxName = 1024
)

const (
	separator = "\x1f" // between the levels of a namespace
	// nextSeparator is the byte after separator, so the descendants of "a" sort between "a\x1f" and
	// "a\x20".
	nextSeparator = "\x20"
)

// EncodeNamespace returns a namespace's name as stored in the database. Levels must be non-empty
// and must not contain the unit separator (0x1F) or a NUL byte.
func EncodeNamespace(levels []string) string { return strings.Join(levels, separator) }

// Namespace is a namespace of the catalog.
type Namespace struct {
	ID         string
	Properties map[string]string
}

type namespaceRow struct {
	bun.BaseModel `bun:"table:iceberg_namespaces,alias:n"`

	ID         string `bun:"id,pk"`
	Name       string `bun:"name"`
	Properties string `bun:"properties"`
}

// Namespace returns a namespace, or nil if it does not exist.
func (r *Reader) Namespace(ctx context.Context, levels []string, lock Lock) (*Namespace, error) {
	var row namespaceRow
	found, err := r.find(ctx, &row, lock, "name = ?", EncodeNamespace(levels))
	if err != nil {
		return nil, r.WrapError("read namespace", err)
	}
	if !found {
		return nil, nil
	}
	return row.namespace()
}

// AllNamespaces returns all namespaces, keyed by [EncodeNamespace].
func (r *Reader) AllNamespaces(ctx context.Context) (map[string]*Namespace, error) {
	var rows []namespaceRow
	err := r.db.NewSelect().Model(&rows).Scan(ctx)
	if err != nil {
		return nil, r.WrapError("read all namespaces", err)
	}
	all := make(map[string]*Namespace, len(rows))
	for _, row := range rows {
		if all[row.Name], err = row.namespace(); err != nil {
			return nil, err
		}
	}
	return all, nil
}

func (row namespaceRow) namespace() (*Namespace, error) {
	n := &Namespace{ID: row.ID}
	if err := json.Unmarshal([]byte(row.Properties), &n.Properties); err != nil {
		return nil, fmt.Errorf("decode the properties of namespace %s: %w", row.ID, err)
	}
	if n.Properties == nil {
		n.Properties = map[string]string{}
	}
	return n, nil
}

// namesFrom returns up to limit sorted names of the namespaces below parent, relative to it and
// encoded by [EncodeNamespace], starting at from, inclusive. An empty parent is the root.
func (r *Reader) namesFrom(ctx context.Context, parent []string, from string, limit int) ([]string, error) {
	q := r.db.NewSelect().Model((*namespaceRow)(nil)).Column("name").Order("name").Limit(int64(limit))
	prefix := ""
	if len(parent) > 0 {
		prefix = EncodeNamespace(parent) + separator
		q = q.Where("name < ?", EncodeNamespace(parent)+nextSeparator)
	}
	var names []string
	if err := q.Where("name >= ?", prefix+from).Scan(ctx, &names); err != nil {
		return nil, r.WrapError("list namespaces", err)
	}
	for i := range names {
		names[i] = strings.TrimPrefix(names[i], prefix)
	}
	return names, nil
}

// HasDescendants reports whether there is a namespace below a parent.
func (r *Reader) HasDescendants(ctx context.Context, parent []string) (bool, error) {
	exists, err := r.db.NewSelect().Model((*namespaceRow)(nil)).
		Where("name > ?", EncodeNamespace(parent)+separator).Where("name < ?", EncodeNamespace(parent)+nextSeparator).Exists(ctx)
	if err != nil {
		return false, r.WrapError("look for child namespaces", err)
	}
	return exists, nil
}

// CreateNamespace creates a namespace. It returns false if the namespace exists.
func (tx *Tx) CreateNamespace(ctx context.Context, levels []string, properties map[string]string) (bool, error) {
	text, err := encodeProperties(properties)
	if err != nil {
		return false, err
	}
	if err := tx.beginOnce(); err != nil {
		return false, err
	}
	row := &namespaceRow{ID: newID(), Name: EncodeNamespace(levels), Properties: text}
	created, err := sqlpool.HasChangedRow(tx.writer.NewInsert().Model(row).Ignore().Exec(ctx))
	if err != nil {
		return false, tx.WrapError("create namespace", err)
	}
	return created, nil
}

// ReplaceProperties replaces a namespace's properties. The caller must hold an Exclusive lock on
// the namespace.
func (tx *Tx) ReplaceProperties(ctx context.Context, n *Namespace, properties map[string]string) error {
	text, err := encodeProperties(properties)
	if err != nil {
		return err
	}
	_, err = tx.writer.NewUpdate().Table("iceberg_namespaces").Set("properties = ?", text).Where("id = ?", n.ID).Exec(ctx)
	if err != nil {
		return tx.WrapError("set properties", err)
	}
	return nil
}

// DropNamespace drops a namespace. The caller must hold an Exclusive lock on it, and must have
// checked that it is empty.
func (tx *Tx) DropNamespace(ctx context.Context, n *Namespace) error {
	if _, err := tx.writer.NewDelete().Table("iceberg_namespaces").Where("id = ?", n.ID).Exec(ctx); err != nil {
		return tx.WrapError("drop namespace", err)
	}
	return nil
}

func encodeProperties(properties map[string]string) (string, error) {
	if properties == nil {
		properties = map[string]string{}
	}
	text, err := json.Marshal(properties)
	if err != nil {
		return "", fmt.Errorf("encode properties: %w", err)
	}
	return string(text), nil
}
