package middleware

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/labstack/echo/v4"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/codec"
	"github.com/onceberg/onceberg/runtime/echov4"
)

func TestHarmlessResponseToRetryIsKept(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		request string
		status  int
	}{
		"a commit is redirected to another node": {request: updateTable, status: 307},
		"a drop times out":                       {request: "DELETE " + tableURL, status: 408},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server := aroundMux(guardOn(t, newRecords(t), runtime.Config{}), onlyAlice(test.status), &stubCatalog{})
				key := newKey()
				send(server, test.request, key, "Authorization", "alice")

				wantResponse(t, send(server, test.request, key), test.status, "", false)
			})
		})
	}
}

// Middleware compresses a rejection. Only middleware around Protect compresses its replacement too.
func TestReplacementDeclaresItsOwnEncoding(t *testing.T) {
	t.Parallel()
	for name, outerEncoding := range map[string][]string{"inside Protect": nil, "around Protect": {"gzip"}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				guard := guardOn(t, newRecords(t), runtime.Config{})
				key := newKey()
				serve(aroundMux(guard, onlyAlice(401), &stubCatalog{}), aliceCommits(key))
				reject := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
					w.Header().Set("Content-Encoding", "gzip")
					w.WriteHeader(http.StatusUnauthorized)
				})

				got := httptest.NewRecorder()
				got.Header()["Content-Encoding"] = outerEncoding
				runtime.Protect(reject, guard).ServeHTTP(got, aliceCommits(key))
				wantError(t, got, 500, runtime.TypeStateUnknown)
				if encoding := got.Header()["Content-Encoding"]; !slices.Equal(encoding, outerEncoding) {
					t.Errorf("Content-Encoding = %q, want %q", encoding, outerEncoding)
				}
			})
		})
	}
}

func TestDuckDBGetsSuccessForRejectedRetryOfLargeCommit(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := runtime.Protect(onlyAlice(403)(&stubCatalog{}), guardOn(t, newRecords(t), runtime.Config{}))
		commitAs := func(token string) *httptest.ResponseRecorder {
			r := newRequest(updateTable, "", []byte(firstAppend+strings.Repeat(" ", 16<<10)), fromDuckDB...)
			r.Header.Set("Authorization", token)
			return serve(server, r)
		}
		commitAs("alice")
		wantResponse(t, commitAs("revoked"), 204, "", false)
	})
}

func TestRegisterServesReadThatAcceptsKeys(t *testing.T) {
	t.Parallel()
	op := keyed(http.MethodGet, "/v1/exports", http.StatusOK, nil)
	table := codec.NewRouteTable([]*runtime.Operation{op})
	table.Add(op, guardOn(t, newRecords(t), runtime.Config{}), succeed)
	e := echo.New()
	echov4.Register(e, table.Routes())

	wantResponse(t, send(e, "GET /v1/exports", ""), 200, "", false)
}
