package auth

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"

	"github.com/onceberg/onceberg/cmd/server/internal/settings"
	"github.com/onceberg/onceberg/runtime"
)

// signingAlgorithms lists the accepted algorithms. Symmetric ones are excluded because anyone could
// use the issuer's public key as the secret to sign tokens.
var signingAlgorithms = []string{
	oidc.RS256, oidc.RS384, oidc.RS512, oidc.ES256, oidc.ES384, oidc.ES512, oidc.PS256, oidc.PS384, oidc.PS512, oidc.EdDSA,
}

// openIDVerifier verifies tokens from an OpenID issuer. It doesn't contact the issuer until the
// first token arrives, so the server can start before the issuer does.
type openIDVerifier struct {
	settings settings.Auth
	now      func() time.Time
	log      *slog.Logger
	keys     *issuerKeys
}

func newOpenIDVerifier(s settings.Auth, now func() time.Time, log *slog.Logger) *openIDVerifier {
	return &openIDVerifier{settings: s, now: now, log: log, keys: newIssuerKeys(s, now, log)}
}

// principal implements verifier. It logs why a token was rejected, but never the token itself.
func (o *openIDVerifier) principal(ctx context.Context, token string) (name string, groups []string, err error) {
	name, groups, err = o.verify(ctx, token)
	if errors.Is(err, errInvalidToken) || errors.Is(err, errExpiredToken) {
		reason := fmt.Sprintf("%.300s", err) // it may contain long claims
		o.log.InfoContext(ctx, "bearer token rejected", slog.String("reason", reason))
	}
	return name, groups, err
}

// keySet verifies the signature of a single token. It records whether the keys were unavailable,
// because the oidc verifier's error doesn't distinguish that from an invalid signature.
type keySet struct {
	issuer      *issuerKeys
	unavailable bool
}

// VerifySignature implements oidc.KeySet.
func (k *keySet) VerifySignature(ctx context.Context, token string) ([]byte, error) {
	payload, err := k.issuer.verifySignature(ctx, token)
	k.unavailable = errors.Is(err, errIssuerUnavailable)
	return payload, err
}

func (o *openIDVerifier) verify(ctx context.Context, token string) (principal string, groups []string, err error) {
	// Package oidc also accepts the JSON serialization, which RFC 7519 doesn't allow.
	if strings.Contains(token, "{") {
		return "", nil, fmt.Errorf("%w: it does not use the JWS compact serialization", errInvalidToken)
	}
	keys := &keySet{issuer: o.keys}
	verifier := oidc.NewVerifier(o.settings.OIDC.Issuer, keys, &oidc.Config{
		SkipClientIDCheck: true, SupportedSigningAlgs: signingAlgorithms, SkipExpiryCheck: true,
	})
	verified, err := verifier.Verify(ctx, token)
	switch {
	case keys.unavailable:
		return "", nil, errIssuerUnavailable
	case err != nil:
		return "", nil, fmt.Errorf("%w: %w", errInvalidToken, err)
	}
	return o.checkClaims(verified)
}

// checkClaims extracts the principal and groups from a token whose signature is valid. It also
// checks the validity period and audience, because package oidc supports neither clock skew nor
// multiple audiences.
func (o *openIDVerifier) checkClaims(token *oidc.IDToken) (principal string, groups []string, err error) {
	var notBefore struct {
		Seconds *float64 `json:"nbf"`
	}
	var claims claimSet
	if err := errors.Join(token.Claims(&notBefore), token.Claims(&claims)); err != nil {
		return "", nil, fmt.Errorf("%w: %w", errInvalidToken, err)
	}
	now, skew := o.now(), o.settings.OIDC.ClockSkew
	// principal stays empty unless the claim is a string.
	_ = json.Unmarshal(claims.find(o.settings.OIDC.PrincipalClaim), &principal)
	audiences := o.settings.AcceptedAudiences()
	switch {
	case !slices.ContainsFunc(token.Audience, func(name string) bool { return slices.Contains(audiences, name) }):
		return "", nil, fmt.Errorf("%w: expected audience %q, got %q", errInvalidToken, strings.Join(audiences, " or "), token.Audience)
	case token.Expiry.IsZero():
		return "", nil, fmt.Errorf("%w: it has no expiry time", errInvalidToken)
	case !now.Before(token.Expiry.Add(skew)):
		return "", nil, errExpiredToken
	case notBefore.Seconds != nil && float64(now.Add(skew).Unix()) < *notBefore.Seconds:
		return "", nil, fmt.Errorf("%w: it is not valid yet", errInvalidToken)
	case principal == "":
		return "", nil, fmt.Errorf("%w: the %s claim contains no principal", errInvalidToken, o.settings.OIDC.PrincipalClaim)
	}
	return principal, claims.groups(o.settings.GroupsClaim), nil
}

// errIssuerUnavailable is returned when the server cannot verify a token either way. It isn't a 401
// because that would make clients discard the token.
var errIssuerUnavailable = &runtime.Error{
	Status: http.StatusServiceUnavailable, RetryAfter: issuerRetryInterval,
	Message: "The token cannot be verified right now because its issuer is unavailable",
}
