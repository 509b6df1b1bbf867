package echov4_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/labstack/echo/v4"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/codec"
	"github.com/onceberg/onceberg/runtime/echov4"
)

func TestSegmentsWithParametersAndText(t *testing.T) {
	t.Parallel()
	var operations []*runtime.Operation
	for _, path := range []string{"/jobs/{id}", "/jobs/{id}:cancel", "/jobs/{id}.{format}", "/jobs/all.json", "/files/v{id}/data"} {
		operations = append(operations, &runtime.Operation{ID: path, Method: "POST", Path: path, Status: 200, Idempotent: true, KeyHeader: "Idempotency-Key"})
	}
	writeValues := func(w http.ResponseWriter, r *http.Request) {
		id, _, _ := runtime.PathValue(r.Context(), "id")
		format, _, _ := runtime.PathValue(r.Context(), "format")
		fmt.Fprintf(w, "[%s|%s]", id, format)
	}
	table := codec.NewRouteTable(operations)
	for _, op := range operations {
		table.Add(op, nil, func(w http.ResponseWriter, r *http.Request) error { writeValues(w, r); return nil })
	}
	guard, err := runtime.NewGuard(nil, runtime.Config{})
	if err != nil {
		t.Fatal(err)
	}
	e := echo.New()
	echov4.Register(e, table.Routes())
	for name, handler := range map[string]http.Handler{
		"Echo": e, "net/http": codec.NewRouter(table.Routes()), "middleware": runtime.Middleware(guard, operations)(http.HandlerFunc(writeValues)),
	} {
		for path, want := range map[string]string{
			"/jobs/a": "[a|]", "/jobs/a.b:cancel": "[a.b|]", "/jobs/a%3Acancel": "[a:cancel|]", "/jobs/a%2F+.b.json": "[a/+.b|json]",
			"/jobs/all.json": "[|]", "/files/v2/data": "[2|]",
		} {
			w := httptest.NewRecorder()
			if handler.ServeHTTP(w, httptest.NewRequest("POST", path, nil)); !strings.Contains(w.Body.String(), want) {
				t.Errorf("%s: POST %s returned %s, want %s", name, path, w.Body, want)
			}
		}
	}
	w := httptest.NewRecorder()
	if e.ServeHTTP(w, httptest.NewRequest("POST", "/files/2/data", nil)); w.Code != http.StatusBadRequest {
		t.Errorf("POST /files/2/data returned %d, want 400", w.Code)
	}
}
