// Package auth authenticates the principals of cmd/server and checks their rights.
//
// [Auth.Authenticate] is middleware for the catalog's operations. It determines the
// principal of the bearer token, and responds with 401 if the token is not valid, or with
// 503 if the OpenID issuer is unavailable. An idempotency key belongs to the principal, not
// to the token, so a retry may have a renewed token.
//
// Then the guard checks the rights of the principal with [Auth.Authorizer]. Only after that
// does it look for a stored response, so a principal that has lost a right gets 403.
//
// There are three kinds of tokens:
//   - static tokens, from a file with the SHA-256 and the principal of each token;
//   - issued tokens: a client sends its secret to the token endpoint ([Auth.IssueToken]) and
//     gets a token, which all nodes with the same signing key accept;
//   - tokens of an OpenID issuer.
//
// The files contain SHA-256 digests instead of slow password hashes, because tokens and
// secrets are random values that cannot be guessed. docs/server/access.md shows how to
// generate them.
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

	"github.com/onceberg/onceberg/cmd/server/catalog"
	"github.com/onceberg/onceberg/cmd/server/internal/audit"
	"github.com/onceberg/onceberg/cmd/server/internal/reload"
	"github.com/onceberg/onceberg/cmd/server/settings"
	"github.com/onceberg/onceberg/runtime"
)

// Auth authenticates principals and checks their rights. It is safe for concurrent use.
type Auth struct {
	verifiers []verifier
	issuer    *tokenIssuer // nil without a token endpoint
	rules     *file[*Rules]
	openID    *openIDVerifier
	sources   []*reload.Source
	log       *slog.Logger
}

// verifier verifies one kind of tokens.
type verifier interface {
	// principal returns the principal of a valid token, and its groups. Its errors wrap errInvalidToken,
	// errExpiredToken or a *runtime.Error.
	principal(ctx context.Context, token string) (name string, groups []string, err error)
}

var (
	errInvalidToken = errors.New("the bearer token is not valid")
	errExpiredToken = errors.New("the bearer token has expired")
)

// Open returns an Auth with the given settings, and reads the files that they name. now is the
// clock for the expiry of tokens.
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

// openTokens opens the files with tokens, clients and signing keys.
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
	a.issuer = &tokenIssuer{clients: clients, lifetime: s.TokenLifetime, now: now}
	a.verifiers = append(a.verifiers, a.issuer)
	if s.TokenKeyFile == "" {
		key := randomSigningKey()
		a.issuer.keys = func() [][]byte { return [][]byte{key} }
		return nil
	}
	keys, err := openFile(a, "auth.token-key-file", s.TokenKeyFile, format[[][]byte]{parse: parseSigningKeys, dropTruncated: dropTruncatedLine})
	if err != nil {
		return err
	}
	a.issuer.keys = keys.get
	return nil
}

// Close closes the connections to the OpenID issuer.
func (a *Auth) Close() {
	if a.openID != nil {
		a.openID.keys.http.CloseIdleConnections()
	}
}

// Authorizer checks requests against the rules. It is nil if there are no rules.
func (a *Auth) Authorizer() catalog.Authorizer {
	if a.rules == nil {
		return nil
	}
	return authorizer{a.rules}
}

// authorizer uses the current content of the rules file.
type authorizer struct{ rules *file[*Rules] }

// Allows implements catalog.Authorizer.
func (a authorizer) Allows(ctx context.Context, principal string, access catalog.Access) (bool, error) {
	return a.rules.get().allows(principal, Groups(ctx), access), nil
}

// AllowsAll implements catalog.PatternAuthorizer. Rules only grant rights, and only a star in a rule matches a star in a name.
// So a rule that matches a pattern matches all its names.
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

// principal returns the principal of a token from the first verifier that accepts the token. If all
// verifiers refuse it, an error about an expired token takes precedence.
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

// tokenError returns the error response for a token that the verifiers have refused.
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

// bearerToken returns the token of the Authorization header, or an empty string.
func bearerToken(r *http.Request) string {
	scheme, token, _ := strings.Cut(r.Header.Get(echo.HeaderAuthorization), " ")
	if !strings.EqualFold(scheme, "Bearer") {
		return ""
	}
	return strings.TrimSpace(token)
}
