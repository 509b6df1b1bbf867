package server

import (
	"context"
	"database/sql/driver"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"

	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/store/sqlstore"
)

// namespace is a row in SQLite. On MySQL, add type:varbinary(2048) to the bun tags of Name and
// Parent, or different names will match the same row. On PostgreSQL, return 400 for a property with
// a NUL character, which the database can't store.
type namespace struct {
	Name       string `bun:",pk"`
	Parent     string
	Properties propertyMap
}

// propertyMap is stored as JSON. It encodes itself because bun corrupts a plain map that contains
// the text \u0000.
type propertyMap map[string]string

// Value implements driver.Valuer.
func (p propertyMap) Value() (driver.Value, error) {
	text, err := json.Marshal(p)
	if err != nil {
		return nil, err
	}
	return string(text), nil
}

// New returns a server that stores its namespaces in db.
func New(ctx context.Context, db *bun.DB) (*Server, error) {
	if _, err := db.NewCreateTable().Model(&namespace{}).IfNotExists().Exec(ctx); err != nil {
		return nil, fmt.Errorf("create the namespaces table: %w", err)
	}
	return &Server{db: db}, nil
}

// conn returns the request's transaction, or the pool if there is none.
func (s *Server) conn(ctx context.Context) bun.IDB { return sqlstore.DB(ctx, s.db) }

// nameOf joins the levels of a namespace with a byte that no level can contain.
func nameOf(levels []string) string { return strings.Join(levels, "\x1f") }

func notFound(levels []string) error {
	return runtime.Errorf(http.StatusNotFound, "NoSuchNamespaceException", "No such namespace: %s", strings.Join(levels, "."))
}
