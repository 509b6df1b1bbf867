package auth

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"regexp"

	"github.com/labstack/echo/v4"

	"github.com/onceberg/onceberg/cmd/server/internal/audit"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/runtime"
)

// The supported grant types (RFC 6749 section 4.4, RFC 8693 section 2.1) and the type of issued
// tokens (RFC 8693 section 3).
const (
	clientCredentials = "client_credentials"
	tokenExchange     = "urn:ietf:params:oauth:grant-type:token-exchange"
	accessToken       = "urn:ietf:params:oauth:token-type:access_token"
)

// scopePattern matches a scope as defined in RFC 6749 section 3.3.
var scopePattern = regexp.MustCompile(`^[!#-\[\]-~]+( [!#-\[\]-~]+)*$`)

// HasTokenEndpoint reports whether the server has a token endpoint.
func (a *Auth) HasTokenEndpoint() bool { return a.issuer != nil }

// IssueToken implements the token endpoint, which exchanges a client ID and secret for a token (RFC
// 6749 section 4.4). The Iceberg spec deprecates the endpoint, but its clients still use it when
// they have a credential and no other token endpoint.
func (a *Auth) IssueToken(ctx context.Context, _ generated.GetTokenInput) (*generated.OAuthTokenResponse, error) {
	form, err := parseForm(ctx)
	if err != nil {
		return nil, err
	}
	grant, scope := form.Get("grant_type"), form.Get("scope")
	switch {
	case grant == "":
		return nil, oauthError("invalid_request", "The grant_type parameter is required")
	case grant == tokenExchange && !isRenewal(ctx, form):
		return nil, oauthError("unsupported_grant_type",
			"Token exchange requires an access token issued by this server, plus the client ID and secret. Use client_credentials instead")
	case grant != clientCredentials && grant != tokenExchange:
		return nil, oauthError("unsupported_grant_type", "The only supported grant type is client_credentials")
	case scope != "" && !scopePattern.MatchString(scope):
		return nil, oauthError("invalid_scope", "The scope parameter contains an invalid character")
	}
	id, client, err := a.authenticateClient(ctx, form)
	if err != nil {
		return nil, err
	}
	audit.Principal(ctx, client.principal, nil)
	audit.Objects(ctx, id)
	if grant == tokenExchange && !a.mayRenew(ctx, form.Get("subject_token"), client) {
		rejection := oauthError("invalid_request", "The subject token belongs to another client")
		audit.Refusal(ctx, rejection.Message)
		return nil, rejection
	}
	token, err := a.issuer.newToken(id, client)
	if err != nil {
		return nil, err
	}
	audit.Credentials(ctx, audit.Token)
	seconds, tokenType := int64(a.issuer.lifetime.Seconds()), generated.TokenType(accessToken)
	response := &generated.OAuthTokenResponse{
		AccessToken: token, TokenType: generated.OAuthTokenResponseTokenTypeBearer, ExpiresIn: &seconds, IssuedTokenType: &tokenType,
	}
	if scope != "" {
		response.Scope = &scope
	}
	return response, nil
}

// parseForm parses the request body as a form, rejecting duplicate parameters.
func parseForm(ctx context.Context) (url.Values, error) {
	form, err := url.ParseQuery(string(runtime.RawBody(ctx)))
	if err != nil {
		return nil, oauthError("invalid_request", "The request body is not a valid form")
	}
	for name, values := range form {
		if len(values) > 1 {
			return nil, oauthError("invalid_request", "Duplicate parameter "+name)
		}
	}
	return form, nil
}

// authenticateClient checks the client ID and secret, which may be in the form or in the
// Authorization header. The Java client sends both when it renews a token, in which case they must
// match.
func (a *Auth) authenticateClient(ctx context.Context, form url.Values) (id string, client hashedSecret, err error) {
	id, secret := form.Get("client_id"), form.Get("client_secret")
	header, hasHeader := ctx.Value(basicAuthKey{}).(basicAuth)
	if hasHeader {
		if secret != "" && header != (basicAuth{id, secret}) {
			return "", hashedSecret{}, oauthError("invalid_request", "The credentials in the form do not match those in the Authorization header")
		}
		id, secret = header.id, header.secret
	}
	known := a.issuer.clients.get()
	if client, ok := known.authenticate(id, secret); ok {
		return id, client, nil
	}
	// RFC 6749 section 2.3.1 requires form-encoding the header's credentials, though few clients
	// do.
	if hasHeader {
		decodedID, err1 := url.QueryUnescape(id)
		decodedSecret, err2 := url.QueryUnescape(secret)
		if client, ok := known.authenticate(decodedID, decodedSecret); ok && errors.Join(err1, err2) == nil {
			return decodedID, client, nil
		}
	}
	if _, ok := known[id]; ok { // an unknown ID may be a secret in the wrong field
		audit.Objects(ctx, id)
	}
	return "", hashedSecret{}, oauthError("invalid_client", "Unknown client or incorrect client secret")
}

// isRenewal reports whether a token exchange renews an access token and includes the client secret.
// Before 1.10, the Java client can renew tokens only by exchange. Its first request omits the
// secret and must be rejected, or else a stolen token could be renewed forever.
func isRenewal(ctx context.Context, form url.Values) bool {
	_, hasHeader := ctx.Value(basicAuthKey{}).(basicAuth)
	return (hasHeader || form.Get("client_secret") != "") &&
		form.Get("subject_token_type") == accessToken && form.Get("actor_token") == ""
}

// mayRenew reports whether token belongs to the client's principal. An issued token may have
// expired, or its signing key may have been lost in a restart. Skipping verification in that case
// is safe because the client has already presented its secret.
func (a *Auth) mayRenew(ctx context.Context, token string, client hashedSecret) bool {
	principal, _, err := a.principal(ctx, token)
	if err != nil {
		principal = unverifiedSubject(token)
	}
	return principal == client.principal
}

// oauthError returns the response for an RFC 6749 section 5.2 error code.
func oauthError(code, description string) *runtime.Error {
	status := http.StatusBadRequest
	if code == "invalid_client" {
		status = http.StatusUnauthorized
	}
	return runtime.Errorf(status, code, "%s", description)
}

type basicAuthKey struct{}

// basicAuth holds the credentials from an HTTP Basic Authorization header.
type basicAuth struct{ id, secret string }

// TokenEndpointMiddleware replaces Authenticate for the token endpoint, which needs no bearer
// token. It stores HTTP Basic credentials in the context and sets the response headers required by
// RFC 6749 section 5.
func (a *Auth) TokenEndpointMiddleware(next echo.HandlerFunc) echo.HandlerFunc {
	return func(c echo.Context) error {
		r, response := c.Request(), c.Response()
		response.Header().Set(echo.HeaderCacheControl, "no-store")
		id, secret, hasHeader := r.BasicAuth()
		if hasHeader {
			c.SetRequest(r.WithContext(context.WithValue(r.Context(), basicAuthKey{}, basicAuth{id, secret})))
		}
		response.Before(func() {
			if hasHeader && response.Status == http.StatusUnauthorized {
				response.Header().Set(echo.HeaderWWWAuthenticate, `Basic realm="onceberg"`)
			}
		})
		return next(c)
	}
}
