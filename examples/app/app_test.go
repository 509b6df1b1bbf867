package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/labstack/echo/v4"
	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/conformance"
	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/testdb"
)

func TestMain(m *testing.M) { os.Exit(testdb.Main(m).Run()) }

var secret = []byte("only for tests")

func newTestApp(t *testing.T, hasCatalog bool) (*echo.Echo, *bun.DB) {
	t.Helper()
	db, err := openDatabase(t.Context(), testdb.Postgres(t).Database(t))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	e, group := newApp(db, secret)
	if hasCatalog {
		closeCatalog, err := mountCatalog(t.Context(), e, group, db, t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { closeCatalog() })
	}
	return e, db
}

func tokenOf(t *testing.T, user string) string {
	t.Helper()
	token, err := newToken(secret, user)
	if err != nil {
		t.Fatal(err)
	}
	return token
}

// send sends a request such as "GET /path" or "POST /path BODY".
func send(e *echo.Echo, request, token string) *httptest.ResponseRecorder {
	parts := append(strings.SplitN(request, " ", 3), "")
	w, r := httptest.NewRecorder(), httptest.NewRequest(parts[0], parts[1], strings.NewReader(parts[2]))
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("Authorization", "Bearer "+token)
	e.ServeHTTP(w, r)
	return w
}

func TestOwnRoutesAreUnchanged(t *testing.T) {
	t.Parallel()
	without, _ := newTestApp(t, false)
	with, _ := newTestApp(t, true)
	statuses := map[int]bool{}
	for _, token := range []string{tokenOf(t, "ana"), "invalid"} {
		for _, request := range []string{
			"GET /healthz", "POST /healthz", "GET /missing", "GET /api", "GET /api/v1/missing", "GET /v1/namespaces",
			`POST /api/v1/reports {"title":"sales"}`, "POST /api/v1/reports/ {", "GET /api/v1/reports/1", "GET /api/v1/reports/7",
			"GET /api/v1/reports/namespaces", "DELETE /api/v1/reports/1", "HEAD /api/v1/reports/1",
		} {
			want, got := send(without, request, token), send(with, request, token)
			if describe(got) != describe(want) {
				t.Errorf("%s: with the catalog %s, without it %s", request, describe(got), describe(want))
			}
			statuses[want.Code] = true
		}
	}
	for _, status := range []int{200, 201, 400, 401, 404, 405} {
		if !statuses[status] {
			t.Errorf("no request returned %d, want at least one", status)
		}
	}
}

func describe(w *httptest.ResponseRecorder) string { return fmt.Sprint(w.Code, w.Header(), w.Body) }

func TestCatalogRequiresToken(t *testing.T) {
	t.Parallel()
	e, db := newTestApp(t, true)
	const refusal = `{"error":{"message":"invalid or expired jwt","type":"NotAuthorizedException","code":401}}`
	if w := send(e, "GET /api/v1/namespaces", "invalid"); w.Code != http.StatusUnauthorized || w.Body.String() != refusal {
		t.Errorf("GET with an invalid token returned %s, want 401 %s", describe(w), refusal)
	}
	send(e, `POST /api/v1/namespaces {"namespace":["sales"]}`, tokenOf(t, "ana"))
	w := send(e, `POST /api/v1/namespaces/sales/tables {"name":"orders","schema":{"type":"struct","fields":[]}}`, tokenOf(t, "ben"))
	var creator string
	if err := db.NewRaw("SELECT created_by FROM tables").Scan(t.Context(), &creator); err != nil || creator != "ben" {
		t.Errorf("the creator is %q, want ben: %v; %s", creator, err, describe(w))
	}
}

// The database refuses the row of the first creation, after its metadata file was written.
func TestRollbackKeepsTheFile(t *testing.T) {
	t.Parallel()
	e, db := newTestApp(t, false)
	dir := t.TempDir()
	closeCatalog, err := mountCatalog(t.Context(), e, e.Group("/api", authenticate(secret)), db, dir)
	if err != nil {
		t.Fatal(err)
	}
	defer closeCatalog()
	if _, err := db.ExecContext(t.Context(), "ALTER TABLE tables ADD CHECK (created_by <> 'ben')"); err != nil {
		t.Fatal(err)
	}
	send(e, `POST /api/v1/namespaces {"namespace":["sales"]}`, tokenOf(t, "ana"))
	for _, user := range []string{"ben", "ana"} {
		send(e, `POST /api/v1/namespaces/sales/tables {"name":"orders","schema":{"type":"struct","fields":[]}}`, tokenOf(t, user))
	}
	folders, _ := filepath.Glob(dir + "/*/metadata")
	if files, _ := filepath.Glob(dir + "/*/metadata/*"); len(folders) != 2 || len(files) != 2 {
		t.Errorf("two create attempts left directories %v and files %v, want two of each", folders, files)
	}
}

func TestNameWithNULIsDistinct(t *testing.T) {
	t.Parallel()
	e, _ := newTestApp(t, true)
	send(e, `POST /api/v1/namespaces {"namespace":["sales"]}`, tokenOf(t, "ana"))
	for _, request := range []string{"DELETE /api/v1/namespaces/sales%00", "GET /api/v1/namespaces/sales/tables/t%00"} {
		if w := send(e, request, tokenOf(t, "ana")); w.Code != http.StatusNotFound {
			t.Errorf("%s returned %s, want 404", request, describe(w))
		}
	}
}

func TestConformance(t *testing.T) {
	t.Parallel()
	e, _ := newTestApp(t, true)
	listener := httptest.NewServer(e)
	defer listener.Close()
	target := conformance.Target{URL: listener.URL + "/api", Token: tokenOf(t, "ana"), SecondToken: tokenOf(t, "ben")}
	t.Run("keys", func(t *testing.T) {
		options := conformance.Options{Strict: true, Pause: time.Millisecond}
		if testkit.Short() {
			options.Only = []string{"server", "*Namespace", "*Table", "*/replay", "*/undone", "*/concurrent", "*/refusal", "*/authorization", "*/other-principal"}
		}
		conformance.Test(t, target, options)
	})
	t.Run("catalog", func(t *testing.T) {
		options := conformance.Options{Strict: true}
		repeatsOthers := regexp.MustCompile(`^(v\d|omit|values|sequence)-|^sample`)
		for _, c := range conformance.CatalogCases() {
			if !testkit.Short() || !repeatsOthers.MatchString(c.ID) {
				options.Only = append(options.Only, c.Operation+"/"+c.ID)
			}
		}
		conformance.TestCatalog(t, target, options)
	})
}

func TestSystemRootsRequireHostName(t *testing.T) {
	for mode, want := range map[string]bool{"require": false, "verify-ca": true, "verify-full": true} {
		connector, err := newConnector("postgres://db.test/app?sslmode=" + mode)
		if err != nil {
			t.Fatal(err)
		}
		if got := !connector.Config().TLSConfig.InsecureSkipVerify; got != want {
			t.Errorf("sslmode=%s checks the host name = %t, want %t", mode, got, want)
		}
	}
}
