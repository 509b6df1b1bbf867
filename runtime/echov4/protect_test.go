package echov4

import (
	"reflect"
	"testing"

	"github.com/labstack/echo/v4"
)

// A later version of Echo may rename its middleware list, or change its type.
func TestUnknownMiddlewareFieldDoesNotPanic(t *testing.T) {
	other := reflect.ValueOf(&struct{ premiddleware []string }{[]string{"a", "b"}}).Elem()
	if moveLastToFront(other.FieldByName("premiddleware")) || moveLastToFront(other.FieldByName("missing")) {
		t.Error("moveLastToFront = true for a missing or mistyped field, want false")
	}
	if !prepend(echo.New(), func(next echo.HandlerFunc) echo.HandlerFunc { return next }) {
		t.Error("prepend = false for this version of Echo, want true")
	}
}
