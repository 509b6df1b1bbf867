package main

import (
	"context"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/sqlguard"

	"github.com/onceberg/onceberg/examples/catalog/catalog"
)

type server struct {
	db         *bun.DB
	folder     string // the absolute path of the folder with the tables
	guard      *runtime.Guard
	closeGuard func() error
}

// openServer opens the folder and the database of a catalog. It creates both if they are new.
func openServer(ctx context.Context, folder, dsn string) (s *server, err error) {
	s = &server{}
	if s.folder, err = filepath.Abs(folder); err != nil {
		return nil, err
	}
	if err := os.MkdirAll(s.folder, 0o755); err != nil {
		return nil, err
	}
	if s.db, err = openDatabase(ctx, s.folder, dsn); err != nil {
		return nil, err
	}
	// The handlers need transactional mode: each change of the catalog runs in a transaction, which
	// also stores the response for retries.
	s.guard, s.closeGuard, err = sqlguard.New(ctx, s.db, runtime.Config{Mode: runtime.ModeTransactional})
	if err != nil {
		s.db.Close()
		return nil, err
	}
	return s, nil
}

// Close waits for running requests and closes the database.
func (s *server) Close() error { return errors.Join(s.closeGuard(), s.db.Close()) }

// api returns the operations that this server supports. GET /v1/config lists them.
// The server responds to all other operations with 501.
func (s *server) api() catalog.API {
	return catalog.API{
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
}

// handler returns the handler for all requests.
func (s *server) handler() http.Handler {
	return s.authenticate(catalog.Handler(s.api(), s.guard))
}

// users maps bearer tokens to the names of their users. While it is empty, the server accepts
// all requests, and all clients are the same user.
var users = map[string]string{}

// authenticate stores the user of each request as its principal. An idempotency key belongs to the
// principal that used it first.
func (s *server) authenticate(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		user, known := users[strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")]
		if !known && len(users) > 0 {
			refusal := runtime.Errorf(http.StatusUnauthorized, "", "Unknown token")
			// Refuse changes the status for the retry of an applied commit, so that the client keeps its files.
			runtime.WriteError(w, r, s.guard.Refuse(r, catalog.OperationUpdateTable, refusal))
			return
		}
		next.ServeHTTP(w, r.WithContext(runtime.WithPrincipal(r.Context(), user)))
	})
}
