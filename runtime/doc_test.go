package runtime_test

import (
	"context"
	"errors"
	"go/ast"
	"go/doc"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/labstack/echo/v4"
	"github.com/uptrace/bun"

	catalog "github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/sqlguard"
	"github.com/onceberg/onceberg/store/sqlstore"
)

// serveCatalog is the example in the package comment.
func serveCatalog(ctx context.Context, db *bun.DB, listener net.Listener) error {
	guard, closeGuard, err := sqlguard.New(ctx, db, runtime.Config{Mode: runtime.ModeTransactional})
	if err != nil {
		return err
	}
	defer closeGuard()

	dropNamespace := func(ctx context.Context, in catalog.DropNamespaceInput) error {
		tx := sqlstore.DB(ctx, db) // this transaction also stores the response
		result, err := tx.ExecContext(ctx, "DELETE FROM namespaces WHERE name = ?", in.Namespace)
		if err != nil {
			return err
		}
		count, err := result.RowsAffected()
		if err == nil && count == 0 {
			return runtime.Errorf(http.StatusNotFound, "", "Namespace does not exist: %s", in.Namespace)
		}
		return err
	}

	e := echo.New()
	catalog.Register(e, catalog.API{DropNamespace: dropNamespace}, guard)
	return http.Serve(listener, e)
}

func TestPackageDocExample(t *testing.T) {
	t.Parallel()
	source, err := os.ReadFile("doc_test.go")
	if err != nil {
		t.Fatal(err)
	}
	example := regexp.MustCompile(`(?ms)^func serveCatalog.*?^}\n`).FindString(strings.ReplaceAll(string(source), "\r\n", "\n"))
	indented := regexp.MustCompile(`(?m)^(.)`).ReplaceAllString(example, "\t$1")
	if example == "" || !strings.Contains(packageDocs(t).Doc, indented) {
		t.Errorf("the package comment is missing this example:\n%s", example)
	}

	url := startExample(t) + "/v1/namespaces/sales"
	for _, step := range []struct {
		key, replayed string
		status        int
	}{
		{key: exampleKey, status: http.StatusNoContent},
		{key: exampleKey, status: http.StatusNoContent, replayed: "true"},
		{status: http.StatusNotFound},
	} {
		request, err := http.NewRequestWithContext(t.Context(), http.MethodDelete, url, nil)
		if err != nil {
			t.Fatal(err)
		}
		request.Close = true
		if step.key != "" {
			request.Header.Set("Idempotency-Key", step.key)
		}
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
		replayed := response.Header.Get("Idempotency-Replayed")
		if response.StatusCode != step.status || replayed != step.replayed {
			t.Errorf("request returned %d with Idempotency-Replayed %q, want %+v", response.StatusCode, replayed, step)
		}
	}
}

// startExample runs serveCatalog on a database with the namespace "sales", and returns the server's URL.
func startExample(t *testing.T) string {
	t.Helper()
	db, err := sqlstore.OpenDB(t.Context(), "sqlite:"+filepath.Join(t.TempDir(), "catalog.db"), sqlstore.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	if _, err := db.ExecContext(t.Context(), "CREATE TABLE namespaces AS SELECT 'sales' AS name"); err != nil {
		t.Fatal(err)
	}
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}

	ended := make(chan error, 1)
	go func() {
		defer listener.Close() // if the set-up fails, no request may wait for a response
		ended <- serveCatalog(t.Context(), db, listener)
	}()
	t.Cleanup(func() {
		listener.Close()
		if err := <-ended; !errors.Is(err, net.ErrClosed) {
			t.Error(err)
		}
	})
	return "http://" + listener.Addr().String()
}

// A reader finds each exported name in one of the groups of the package comment. A constant with a type counts as its type.
func TestPackageDocListsAllNames(t *testing.T) {
	t.Parallel()
	docs := packageDocs(t)
	var names []string
	for _, constants := range slices.Concat(docs.Consts, docs.Vars) {
		names = append(names, constants.Names...)
	}
	functions := docs.Funcs
	for _, typ := range docs.Types {
		names = append(names, typ.Name)
		functions = append(functions, typ.Funcs...)
	}
	for _, function := range functions {
		names = append(names, function.Name)
	}

	for _, name := range names {
		if ast.IsExported(name) && !strings.Contains(docs.Doc, "["+name+"]") {
			t.Errorf("the package comment does not link to [%s]", name)
		}
	}
}

func TestConfigDocListsAllFields(t *testing.T) {
	t.Parallel()
	types := packageDocs(t).Types
	index := slices.IndexFunc(types, func(typ *doc.Type) bool { return typ.Name == "Config" })
	words := regexp.MustCompile(`\w+`).FindAllString(types[index].Doc, -1)
	for field := range reflect.TypeFor[runtime.Config]().Fields() {
		if !slices.Contains(words, field.Name) {
			t.Errorf("Config's doc comment does not mention %s", field.Name)
		}
	}
}

// packageDocs returns the documentation that "go doc" shows for package runtime.
func packageDocs(t *testing.T) *doc.Package {
	t.Helper()
	set, files := parseSources(t, "*.go")
	docs, err := doc.NewFromFiles(set, files, "github.com/onceberg/onceberg/runtime")
	if err != nil {
		t.Fatal(err)
	}
	return docs
}
