package main

import (
	"context"
	"net/http"

	"github.com/labstack/echo/v4"

	"github.com/onceberg/onceberg/cmd/server/settings"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/runtime"
)

// tokenOperation is the operation ID of the token endpoint, which requires no bearer token.
const tokenOperation = "getToken"

// authenticate returns the middleware that authenticates requests of an operation.
func (sv *server) authenticate(op *runtime.Operation) echo.MiddlewareFunc {
	if op.ID == tokenOperation {
		return sv.auth.TokenEndpointMiddleware
	}
	return func(next echo.HandlerFunc) echo.HandlerFunc {
		authenticate := sv.auth.Authenticate(next)
		return func(c echo.Context) error {
			if err := authenticate(c); err != nil {
				return sv.guard.Refuse(c.Request(), op, err) // the token may have expired since the first attempt
			}
			return nil
		}
	}
}

// authorize returns the function with which the guard checks the rights of a principal.
func (sv *server) authorize() func(context.Context, *runtime.Request) error {
	authorize := sv.backend.Authorize(sv.auth.Authorizer())
	return func(ctx context.Context, req *runtime.Request) error {
		if req.Operation.ID == tokenOperation && !sv.auth.HasTokenEndpoint() {
			return runtime.Errorf(http.StatusNotImplemented, "",
				"This server issues no tokens. Set oauth2-server-uri of the client to a server that does")
		}
		return authorize(ctx, req)
	}
}

// api returns the handlers of the catalog's operations. They include the token endpoint if the
// settings have clients for it.
func (sv *server) api(s *settings.Settings) generated.API {
	api := sv.backend.API()
	if sv.auth.HasTokenEndpoint() {
		api.GetToken = sv.auth.IssueToken
	}
	getConfig := api.GetConfig
	api.GetConfig = func(ctx context.Context, in generated.GetConfigInput) (*generated.CatalogConfig, error) {
		config, err := getConfig(ctx, in)
		if err != nil {
			return nil, err
		}
		if sv.auth.HasTokenEndpoint() {
			// Without this, Java's client sends its secret only after several refusals.
			config.Defaults["token-exchange-enabled"] = "false"
		}
		if lifetime := runtime.FormatDuration(sv.guard.Lifetime()); lifetime != "" && s.Idempotency.LifetimeInDefaults {
			config.Defaults["idempotency-key-lifetime"] = lifetime
		}
		return config, nil
	}
	return api
}
