package echov5

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/labstack/echo/v5"

	"github.com/onceberg/onceberg/runtime/internal/routers"
)

// Package routers doesn't import Echo. It relies on a type name and a private field.
func TestEchoIsRecognized(t *testing.T) {
	e := echo.New()
	if !routers.IsRouter(e) {
		t.Errorf("IsRouter(%T) = false, want true", e)
	}
	c := e.NewContext(httptest.NewRequest(http.MethodGet, "/", nil), httptest.NewRecorder())
	c.Set("user", "alice")
	if values, ok := routers.ValuesOf(c); !ok || len(values) != 1 || values[0].Value != "alice" {
		t.Errorf("ValuesOf = %v, %t, want only alice, true", values, ok)
	}
}
