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

	"github.com/onceberg/onceberg/cmd/server/settings"
	"github.com/onceberg/onceberg/runtime"
)

// signingAlgorithms are the accepted algorithms. A symmetric algorithm is not safe: anyone who
// knows the issuer's public key could sign tokens with it.
var signingAlgorithms = []string{
	oidc.RS256, oidc.RS384, oidc.RS512, oidc.ES256, oidc.ES384, oidc.ES512, oidc.PS256, oidc.PS384, oidc.PS512, oidc.EdDSA,
}

// openIDVerifier verifies the tokens of an OpenID issuer. It contacts the issuer when the
// first token arrives, so the server can start before the issuer.
type openIDVerifier struct {
	settings settings.Auth
	now      func() time.Time
	log      *slog.Logger
	keys     *issuerKeys
}

func newOpenIDVerifier(s settings.Auth, now func() time.Time, log *slog.Logger) *openIDVerifier {
	return &openIDVerifier{settings: s, now: now, log: log, keys: newIssuerKeys(s, now, log)}
}

// principal returns the principal of a valid token. It logs why a token is refused, but not the
// token.
func (o *openIDVerifier) principal(ctx context.Context, token string) (name string, groups []string, err error) {
	name, groups, err = o.verify(ctx, token)
	if errors.Is(err, errInvalidToken) || errors.Is(err, errExpiredToken) {
		reason := fmt.Sprintf("%.300s", err) // it may contain long claims
		o.log.InfoContext(ctx, "bearer token refused", slog.String("reason", reason))
	}
	return name, groups, err
}

// keySet verifies the signature of one token. It notes whether the keys could not be fetched, because the
// errors of oidc's verifier look the same for an invalid signature.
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

// verify returns the principal of a valid token.
func (o *openIDVerifier) verify(ctx context.Context, token string) (principal string, groups []string, err error) {
	if strings.Contains(token, "{") { // oidc also accepts the JSON form, which RFC 7519 does not
		return "", nil, fmt.Errorf("%w: it is not in the compact form", errInvalidToken)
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

// checkClaims returns the principal of a token with a valid signature. It also checks the validity
// period and the audience, because package oidc supports neither a clock skew nor several audiences.
func (o *openIDVerifier) checkClaims(token *oidc.IDToken) (principal string, groups []string, err error) {
	var notBefore struct {
		Seconds *float64 `json:"nbf"`
	}
	var claims claimSet
	if err := errors.Join(token.Claims(&notBefore), token.Claims(&claims)); err != nil {
		return "", nil, fmt.Errorf("%w: %w", errInvalidToken, err)
	}
	now, skew := o.now(), o.settings.OIDC.ClockSkew
	_ = json.Unmarshal(claims.find(o.settings.OIDC.PrincipalClaim), &principal) // it stays empty unless the claim is a text
	audiences := o.settings.AcceptedAudiences()
	switch {
	case !slices.ContainsFunc(token.Audience, func(name string) bool { return slices.Contains(audiences, name) }):
		return "", nil, fmt.Errorf("%w: expected audience %q got %q", errInvalidToken, strings.Join(audiences, " or "), token.Audience)
	case token.Expiry.IsZero():
		return "", nil, fmt.Errorf("%w: it has no expiry time", errInvalidToken)
	case !now.Before(token.Expiry.Add(skew)):
		return "", nil, errExpiredToken
	case notBefore.Seconds != nil && float64(now.Add(skew).Unix()) < *notBefore.Seconds:
		return "", nil, fmt.Errorf("%w: it is not valid yet", errInvalidToken)
	case principal == "":
		return "", nil, fmt.Errorf("%w: the claim %s contains no principal", errInvalidToken, o.settings.OIDC.PrincipalClaim)
	}
	return principal, claims.groups(o.settings.GroupsClaim), nil
}

// errIssuerUnavailable is the response if the server cannot verify a token. Its status is not 401,
// because clients would then discard the token.
var errIssuerUnavailable = &runtime.Error{
	Status: http.StatusServiceUnavailable, RetryAfter: issuerRetryInterval,
	Message: "The token cannot be checked now, because its issuer is unavailable",
}
