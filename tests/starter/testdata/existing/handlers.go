package main

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"sync"

	"github.com/labstack/echo/v4"
)

type handlers struct{ namespaces sync.Map }

var errNotFound = echo.NewHTTPError(http.StatusNotFound, "NoSuchNamespaceException")

func (*handlers) GetConfig(context.Context, GetConfigRequestObject) (GetConfigResponseObject, error) {
	return GetConfig200JSONResponse{"defaults": struct{}{}, "overrides": struct{}{}, "endpoints": []string{
		"POST /v1/{prefix}/namespaces", "GET /v1/{prefix}/namespaces/{namespace}", "DELETE /v1/{prefix}/namespaces/{namespace}",
	}}, nil
}

func (h *handlers) CreateNamespace(_ context.Context, r CreateNamespaceRequestObject) (CreateNamespaceResponseObject, error) {
	if _, exists := h.namespaces.LoadOrStore(strings.Join(r.Body.Namespace, "\x1f"), *r.Body); exists {
		return nil, echo.NewHTTPError(http.StatusConflict, "AlreadyExistsException")
	}
	return CreateNamespace200JSONResponse(*r.Body), nil
}

func (h *handlers) LoadNamespace(_ context.Context, r LoadNamespaceRequestObject) (LoadNamespaceResponseObject, error) {
	found, exists := h.namespaces.Load(r.Name)
	if !exists {
		return nil, errNotFound
	}
	return LoadNamespace200JSONResponse(found.(Namespace)), nil
}

func (h *handlers) DropNamespace(_ context.Context, r DropNamespaceRequestObject) (DropNamespaceResponseObject, error) {
	if _, exists := h.namespaces.LoadAndDelete(r.Name); !exists {
		return nil, errNotFound
	}
	return DropNamespace204Response{}, nil
}

// writeError writes an error in Iceberg's form. The message of an Echo error becomes its type.
func writeError(err error, c echo.Context) {
	e, ok := errors.AsType[*echo.HTTPError](err)
	if !ok {
		e = echo.ErrInternalServerError
	}
	_ = c.JSON(e.Code, echo.Map{"error": echo.Map{"code": e.Code, "type": e.Message, "message": http.StatusText(e.Code)}})
}
