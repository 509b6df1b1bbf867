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
	"context"
	"errors"
	"log/slog"
	"net/http"
	"strings"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/onceberg/onceberg/cmd/server/catalog"
	"github.com/onceberg/onceberg/cmd/server/settings"
	"github.com/onceberg/onceberg/runtime"
)

// Auth authenticates principals and checks their rights. It is safe for concurrent use.
type Auth struct {
	verifiers   []verifier
	issuer      *tokenIssuer // nil without a token endpoint
	rules       *file[*Rules]
	openID      *openIDVerifier
	reloads     []func() error
	credentials []credentialsFile
	log         *slog.Logger
}

// verifier verifies one kind of tokens.
type verifier interface {
	// principal returns the principal of a valid token. Its errors wrap errInvalidToken,
	// errExpiredToken or a *runtime.Error.
	principal(ctx context.Context, token string) (string, error)
}

var (
	errInvalidToken = errors.New("the bearer token is not valid")
	errExpiredToken = errors.New("the bearer token has expired")
)

// credentialsFile is a file with tokens or clients. count returns their number.
type credentialsFile struct {
	key, path string
	count     func() int
}

// Open returns an Auth with the given settings, and reads the files that they name. now is the
// clock for the expiry of tokens.
func Open(s settings.Auth, now func() time.Time, log *slog.Logger) (*Auth, error) {
	a := &Auth{log: log}
	switch s.Type {
	case settings.AuthTokens:
		if err := a.openTokens(s, now); err != nil {
			return nil, err
		}
	case settings.AuthOIDC:
		a.openID = newOpenIDVerifier(s, now, log)
		a.verifiers = append(a.verifiers, a.openID)
		a.reloads = append(a.reloads, a.openID.keys.expire)
	}
	if s.RulesFile != "" {
		rules, err := openFile("auth.rules-file", s.RulesFile, ParseRules)
		if err != nil {
			return nil, err
		}
		a.rules = rules
		a.reloads = append(a.reloads, rules.reload)
	}
	a.warnAboutEmptyFiles()
	return a, nil
}

// openTokens opens the files with tokens, clients and signing keys.
func (a *Auth) openTokens(s settings.Auth, now func() time.Time) error {
	if s.TokensFile != "" {
		tokens, err := openFile("auth.tokens-file", s.TokensFile, parseTokens)
		if err != nil {
			return err
		}
		a.verifiers = append(a.verifiers, staticTokens{tokens})
		a.reloads = append(a.reloads, tokens.reload)
		a.credentials = append(a.credentials, credentialsFile{tokens.key, tokens.path, func() int { return len(tokens.get()) }})
	}
	if s.ClientsFile == "" {
		return nil
	}
	clients, err := openFile("auth.clients-file", s.ClientsFile, parseClients)
	if err != nil {
		return err
	}
	a.reloads = append(a.reloads, clients.reload)
	a.credentials = append(a.credentials, credentialsFile{clients.key, clients.path, func() int { return len(clients.get()) }})
	a.issuer = &tokenIssuer{clients: clients, lifetime: s.TokenLifetime, now: now}
	a.verifiers = append(a.verifiers, a.issuer)
	if s.TokenKeyFile == "" {
		key := randomSigningKey()
		a.issuer.keys = func() [][]byte { return [][]byte{key} }
		return nil
	}
	keys, err := openFile("auth.token-key-file", s.TokenKeyFile, parseSigningKeys)
	if err != nil {
		return err
	}
	a.issuer.keys = keys.get
	a.reloads = append(a.reloads, keys.reload)
	return nil
}

// Reload reads all files again, and lets the cached keys of the OpenID issuer expire. The error names the
// files that are not valid; their previous content stays in effect.
func (a *Auth) Reload() error {
	var problems []error
	for _, reload := range a.reloads {
		problems = append(problems, reload())
	}
	a.warnAboutEmptyFiles()
	return errors.Join(problems...)
}

// warnAboutEmptyFiles logs a warning for each file without credentials. Such a file is valid: it
// revokes all credentials. But its content may also have been lost.
func (a *Auth) warnAboutEmptyFiles() {
	for _, f := range a.credentials {
		if f.count() == 0 {
			a.log.Warn("the file contains no credentials", slog.String("key", f.key), slog.String("file", f.path))
		}
	}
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
func (a authorizer) Allows(_ context.Context, principal string, access catalog.Access) (bool, error) {
	return a.rules.get().Allows(principal, access), nil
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
		principal, err := a.principal(r.Context(), token)
		if err != nil {
			return tokenError(c, err)
		}
		c.SetRequest(r.WithContext(runtime.WithPrincipal(r.Context(), principal)))
		return next(c)
	}
}

// principal returns the principal of a token from the first verifier that accepts the token. If all
// verifiers refuse it, an error about an expired token takes precedence.
func (a *Auth) principal(ctx context.Context, token string) (string, error) {
	refusal := errInvalidToken
	for _, v := range a.verifiers {
		principal, err := v.principal(ctx, token)
		if err == nil {
			return principal, nil
		}
		if !errors.Is(err, errInvalidToken) || !errors.Is(refusal, errExpiredToken) {
			refusal = err
		}
	}
	return "", refusal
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
