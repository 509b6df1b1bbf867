// Package team is a server that was written for release 865bd0a. Never adapt it to a later release.
package team

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/google/uuid"
	"github.com/labstack/echo/v4"

	"example.com/team/catalog"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/echov4"
	"github.com/onceberg/onceberg/runtime/sqlguard"
)

func TestRetry(t *testing.T) {
	guard, closeGuard, err := sqlguard.Open(t.Context(), "sqlite:"+t.TempDir()+"/keys.db", runtime.Config{})
	if err != nil {
		t.Fatal(err)
	}
	defer closeGuard()
	e, runs, key := echo.New(), 0, uuid.Must(uuid.NewV7()).String()
	e.Use(echov4.Middleware(guard, catalog.Operations))
	e.POST("/v1/namespaces", func(c echo.Context) error {
		runs++
		return c.JSON(http.StatusOK, catalog.CreateNamespaceResponse{Namespace: []string{"sales"}})
	})
	for range 2 {
		r, w := httptest.NewRequest("POST", "/v1/namespaces", strings.NewReader(`{"namespace":["sales"]}`)), httptest.NewRecorder()
		r.Header.Set(catalog.KeyHeader, key)
		e.ServeHTTP(w, r)
		if w.Code != http.StatusOK || !strings.Contains(w.Body.String(), "sales") || runs != 1 {
			t.Errorf("%d %s after %d runs", w.Code, w.Body, runs)
		}
	}
}
