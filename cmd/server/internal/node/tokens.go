package node

import (
	"context"
	"errors"
	"net/http"

	"github.com/labstack/echo/v4"

	"github.com/onceberg/onceberg/cmd/server/internal/audit"
	"github.com/onceberg/onceberg/cmd/server/internal/settings"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/runtime"
)

// tokenOperation is the operation ID of the token endpoint, which requires no bearer token.
const tokenOperation = "getToken"

// authenticate returns the authentication middleware for op.
func (n *Node) authenticate(op *runtime.Operation) echo.MiddlewareFunc {
	if op.ID == tokenOperation {
		return n.auth.TokenEndpointMiddleware
	}
	return func(next echo.HandlerFunc) echo.HandlerFunc {
		authenticate := n.auth.Authenticate(next)
		return func(c echo.Context) error {
			if err := authenticate(c); err != nil {
				if refusal, ok := errors.AsType[*runtime.Error](err); ok {
					audit.Refusal(c.Request().Context(), refusal.Message)
				}
				// Let the guard choose the response, because this may be a retry whose token
				// expired after the first attempt.
				if n.guard.ConfirmCommit(c.Response(), c.Request(), op, err) {
					return nil
				}
				return n.guard.Refuse(c.Request(), op, err)
			}
			return nil
		}
	}
}

// authorize returns the guard's authorization hook.
func (n *Node) authorize() func(context.Context, *runtime.Request) error {
	authorize := n.backend.Authorize(n.auth.Authorizer())
	return func(ctx context.Context, req *runtime.Request) error {
		if req.Operation.ID == tokenOperation && !n.auth.HasTokenEndpoint() {
			return runtime.Errorf(http.StatusNotImplemented, "",
				"This server does not issue tokens. Set the client's oauth2-server-uri to a server that does")
		}
		err := authorize(ctx, req)
		if refusal, ok := errors.AsType[*runtime.Error](err); ok && refusal.Status == http.StatusForbidden {
			audit.Refusal(ctx, refusal.Message)
		}
		return err
	}
}

// api returns the catalog's handlers, plus the token endpoint if a client file is configured.
func (n *Node) api(s *settings.Settings) generated.API {
	api := n.backend.API()
	if n.auth.HasTokenEndpoint() {
		api.GetToken = n.auth.IssueToken
	}
	getConfig := api.GetConfig
	api.GetConfig = func(ctx context.Context, in generated.GetConfigInput) (*generated.CatalogConfig, error) {
		config, err := getConfig(ctx, in)
		if err != nil {
			return nil, err
		}
		if n.auth.HasTokenEndpoint() {
			// Otherwise the Java client sends its secret only after several rejected exchanges.
			config.Defaults["token-exchange-enabled"] = "false"
		}
		if lifetime := runtime.FormatDuration(n.guard.Lifetime()); lifetime != "" && s.Idempotency.LifetimeInDefaults {
			config.Defaults["idempotency-key-lifetime"] = lifetime
		}
		return config, nil
	}
	return api
}
