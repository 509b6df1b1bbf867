package main

import (
	"context"
	"database/sql"
	"errors"
	"net/http"
	"strings"
	"unicode/utf8"

	"github.com/labstack/echo/v4"
	"github.com/uptrace/bun"
	"github.com/uptrace/bun/driver/pgdriver"

	"github.com/onceberg/onceberg/metadata"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/bunguard"
	"github.com/onceberg/onceberg/runtime/echov4"
	"github.com/onceberg/onceberg/store/bunstore"

	"github.com/onceberg/onceberg/examples/internal/catalog"
)

// mountCatalog adds the Iceberg API to a group. Call closeCatalog after the server has stopped.
func mountCatalog(ctx context.Context, e *echo.Echo, group *echo.Group, db *bun.DB, folder string) (closeCatalog func() error, err error) {
	files, err := metadata.OpenWarehouse([]string{folder})
	if err != nil {
		return nil, err
	}
	config := runtime.Config{Mode: runtime.ModeTransactional, ReadMetadata: files.ReadMetadata}
	guard, closeGuard, err := bunguard.New(ctx, db, config)
	if err != nil {
		return nil, err
	}
	mountAPI(e, group, db, files, guard)
	return closeGuard, nil
}

// mountAPI serves the catalog's operations, which are correct with a guard in either mode.
func mountAPI(e *echo.Echo, group *echo.Group, db *bun.DB, files *metadata.Warehouse, guard *runtime.Guard) {
	s := &store{files: files, conn: func(ctx context.Context) bun.IDB { return bunstore.DB(ctx, db) }}
	api := catalog.API{
		CreateNamespace:       s.createNamespace,
		ListNamespaces:        s.listNamespaces,
		LoadNamespaceMetadata: s.loadNamespace,
		NamespaceExists:       s.namespaceExists,
		UpdateProperties:      s.updateProperties,
		DropNamespace:         s.dropNamespace,
		CreateTable:           s.createTable,
		ListTables:            s.listTables,
		LoadTable:             s.loadTable,
		TableExists:           s.tableExists,
		UpdateTable:           s.updateTable,
		RenameTable:           s.renameTable,
		DropTable:             s.dropTable,
	}
	echov4.Mount(e, group, catalog.Routes(api, guard))
}

// store implements the catalog's operations.
type store struct {
	// conn returns a mutation's transaction, which the guard commits together with the response.
	// For reads, and for every request in two-phase mode, it returns the pool.
	conn  func(context.Context) bun.IDB
	files *metadata.Warehouse
}

// inTx calls fn with a store whose statements share a transaction, so that its locks hold in
// two-phase mode too. In transactional mode, that transaction is a savepoint.
func (s *store) inTx(ctx context.Context, fn func(context.Context, *store) error) error {
	return s.conn(ctx).RunInTx(ctx, nil, func(ctx context.Context, tx bun.Tx) error {
		return fn(ctx, &store{files: s.files, conn: func(context.Context) bun.IDB { return tx }})
	})
}

// changedRow reports whether a statement changed a row.
func changedRow(result sql.Result, err error) (bool, error) {
	if err != nil {
		return false, err
	}
	rows, err := result.RowsAffected()
	if err != nil {
		return false, err
	}
	return rows > 0, nil
}

// PostgreSQL error codes.
const (
	foreignKeyViolation = "23503"
	uniqueViolation     = "23505"
)

func hasCode(err error, code string) bool {
	e, ok := errors.AsType[pgdriver.Error](err)
	return ok && e.Field('C') == code
}

// find loads a row by its primary key, which consists of names. lock is a row lock mode such as
// "UPDATE", or empty.
func (s *store) find(ctx context.Context, row any, names []string, lock string) error {
	if checkNames(names...) != nil { // bun would drop a NUL character and match a different row
		return sql.ErrNoRows
	}
	query := s.conn(ctx).NewSelect().Model(row).WherePK()
	if lock != "" {
		query = query.For(lock)
	}
	return query.Scan(ctx)
}

// orNotFound maps a missing row to a typed 404, and returns other errors unchanged.
func orNotFound(err error, kind, name string) error {
	if errors.Is(err, sql.ErrNoRows) {
		return notFound(kind, name)
	}
	return err
}

func notFound(kind, name string) error {
	return runtime.Errorf(http.StatusNotFound, "NoSuch"+kind+"Exception", "%s does not exist: %s", kind, name)
}

// checkNames returns a 400 for a name that isn't valid in a URL path or a PostgreSQL index.
func checkNames(names ...string) error {
	if len(names) == 0 {
		return runtime.Errorf(http.StatusBadRequest, "", "A namespace needs at least one level")
	}
	for _, name := range names {
		breaksPath := name == "" || name == "." || name == ".."
		hasBadCharacter := strings.ContainsAny(name, "\x00\x1f") || !utf8.ValidString(name)
		if breaksPath || hasBadCharacter || len(name) > 255 {
			return runtime.Errorf(http.StatusBadRequest, "", "Invalid name: %.100q", name)
		}
	}
	return nil
}
