// Package auth implements authentication and authorization for cmd/server.
//
// [Auth.Authenticate] is the middleware in front of the catalog's operations. It resolves the
// bearer token to a principal, and returns 401 if the token is invalid or 503 if the OpenID issuer
// is unavailable. Idempotency keys belong to the principal rather than the token, so a retry may
// carry a renewed token.
//
// The guard then checks the principal's permissions with [Auth.Authorizer]. It does so before
// looking up a stored response, so a principal that has lost a permission gets 403, not a replay.
//
// There are three kinds of token:
//   - static tokens, listed in a file by SHA-256 digest and principal;
//   - issued tokens, which a client obtains by sending its secret to the token endpoint
//     ([Auth.IssueToken]), and which every node with the same signing key accepts;
//   - tokens from an OpenID issuer.
//
// The files contain SHA-256 digests rather than slow password hashes because tokens and secrets are
// random and unguessable. docs/server/access.md shows how to generate them.
package auth

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/http"
	"strings"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/onceberg/onceberg/cmd/server/internal/audit"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog"
	"github.com/onceberg/onceberg/cmd/server/internal/reload"
	"github.com/onceberg/onceberg/cmd/server/internal/settings"
	"github.com/onceberg/onceberg/runtime"
)

// Auth authenticates principals and checks their permissions. It is safe for concurrent use.
type Auth struct {
	verifiers []verifier
	issuer    *tokenIssuer // nil without a token endpoint
	rules     *file[*Rules]
	openID    *openIDVerifier
	sources   []*reload.Source
	log       *slog.Logger
}

// verifier verifies one kind of token.
type verifier interface {
	// principal returns the principal and groups of a valid token. Errors wrap errInvalidToken,
	// errExpiredToken or a *runtime.Error.
	principal(ctx context.Context, token string) (name string, groups []string, err error)
}

var (
	errInvalidToken = errors.New("the bearer token is not valid")
	errExpiredToken = errors.New("the bearer token has expired")
)

// Open reads the files named in s and returns an Auth. Token expiry is measured against now.
func Open(s settings.Auth, now func() time.Time, log *slog.Logger) (*Auth, error) {
	a := &Auth{log: cmp.Or(log, slog.Default())}
	switch s.Type {
	case settings.AuthTokens:
		if err := a.openTokens(s, now); err != nil {
			return nil, err
		}
	case settings.AuthOIDC:
		a.openID = newOpenIDVerifier(s, now, log)
		a.verifiers = append(a.verifiers, a.openID)
	}
	if s.RulesFile != "" {
		rules, err := openFile(a, "auth.rules-file", s.RulesFile, rulesFormat(s))
		if err != nil {
			return nil, err
		}
		a.rules = rules
	}
	return a, nil
}

// openTokens loads the token, client and signing key files.
func (a *Auth) openTokens(s settings.Auth, now func() time.Time) error {
	if s.TokensFile != "" {
		tokens, err := openFile(a, "auth.tokens-file", s.TokensFile, credentialsFormat(parseTokens))
		if err != nil {
			return err
		}
		a.verifiers = append(a.verifiers, staticTokens{tokens})
	}
	if s.ClientsFile == "" {
		return nil
	}
	clients, err := openFile(a, "auth.clients-file", s.ClientsFile, credentialsFormat(parseClients))
	if err != nil {
		return err
	}
	keys, err := openFile(a, "auth.token-key-file", s.TokenKeyFile, format[[][]byte]{parse: parseSigningKeys, dropTruncated: dropTruncatedLine})
	if err != nil {
		return err
	}
	a.issuer = &tokenIssuer{keys: keys, clients: clients, lifetime: s.TokenLifetime, now: now}
	a.verifiers = append(a.verifiers, a.issuer)
	return nil
}

// Close closes idle connections to the OpenID issuer.
func (a *Auth) Close() {
	if a.openID != nil {
		a.openID.keys.http.CloseIdleConnections()
	}
}

// Authorizer returns an authorizer that applies the rules file, or nil if none is configured.
func (a *Auth) Authorizer() catalog.Authorizer {
	if a.rules == nil {
		return nil
	}
	return authorizer{a.rules}
}

// authorizer applies the most recently loaded rules.
type authorizer struct{ rules *file[*Rules] }

// Allows implements catalog.Authorizer.
func (a authorizer) Allows(ctx context.Context, principal string, access catalog.Access) (bool, error) {
	return a.rules.get().allows(principal, Groups(ctx), access), nil
}

// AllowsAll implements catalog.PatternAuthorizer. Rules can only grant permissions, and a star in a
// name is matched only by a star in a rule, so a rule that matches the pattern itself also matches
// every name the pattern covers.
func (a authorizer) AllowsAll(ctx context.Context, principal string, access catalog.Access) (bool, error) {
	return a.Allows(ctx, principal, access)
}

// Authenticate is middleware that requires a valid bearer token and stores its principal
// in the context.
func (a *Auth) Authenticate(next echo.HandlerFunc) echo.HandlerFunc {
	if len(a.verifiers) == 0 {
		return next
	}
	return func(c echo.Context) error {
		r := c.Request()
		if len(r.Header.Values(echo.HeaderAuthorization)) > 1 {
			// A proxy may have checked a different value than this server would.
			return runtime.Errorf(http.StatusBadRequest, "", "The request has more than one Authorization header")
		}
		token := bearerToken(r)
		if token == "" {
			c.Response().Header().Set(echo.HeaderWWWAuthenticate, "Bearer")
			return runtime.Errorf(http.StatusUnauthorized, "", "A bearer token is required")
		}
		principal, groups, err := a.principal(r.Context(), token)
		if err != nil {
			return tokenError(c, err)
		}
		audit.Principal(r.Context(), principal, groups)
		c.SetRequest(r.WithContext(withGroups(runtime.WithPrincipal(r.Context(), principal), groups)))
		return next(c)
	}
}

// principal asks each verifier in turn and returns the result of the first that accepts the token.
// If all reject it, errExpiredToken takes precedence over errInvalidToken.
func (a *Auth) principal(ctx context.Context, token string) (name string, groups []string, err error) {
	rejection := errInvalidToken
	for _, v := range a.verifiers {
		principal, groups, err := v.principal(ctx, token)
		if err == nil {
			return principal, groups, nil
		}
		if !errors.Is(err, errInvalidToken) || !errors.Is(rejection, errExpiredToken) {
			rejection = err
		}
	}
	return "", nil, rejection
}

// tokenError converts a verifier's error to an error response.
func tokenError(c echo.Context, err error) error {
	if response, ok := errors.AsType[*runtime.Error](err); ok {
		return response
	}
	c.Response().Header().Set(echo.HeaderWWWAuthenticate, `Bearer error="invalid_token"`)
	message := "The bearer token is not valid"
	if errors.Is(err, errExpiredToken) {
		message = "The bearer token has expired"
	}
	response := runtime.Errorf(http.StatusUnauthorized, "", "%s", message)
	response.Cause = err
	return response
}

// bearerToken returns the bearer token in the Authorization header, or "".
func bearerToken(r *http.Request) string {
	scheme, token, _ := strings.Cut(r.Header.Get(echo.HeaderAuthorization), " ")
	if !strings.EqualFold(scheme, "Bearer") {
		return ""
	}
	return strings.TrimSpace(token)
}
