package rest

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/onceberg/onceberg/internal/wait"
)

// OAuth contains OAuth 2 client credentials. conformance.OAuth describes the fields.
type OAuth struct {
	URL, ClientID, ClientSecret, Scope, Audience string
	Basic                                        bool
}

// principal holds a principal's bearer token, and renews it if OAuth credentials are set.
type principal struct {
	oauth *OAuth // optional
	// spare holds the tokens for WithNewToken. It is nil without oauth or Target.NewToken.
	spare *principal
	// secondRequest lets WithNewToken ask again only once if the endpoint returns the current
	// token.
	secondRequest sync.Once

	mu      sync.Mutex
	tokens  []string  // the last one is current; reports must hide all of them
	renewAt time.Time // zero if the lifetime is unknown
}

func newPrincipal(token string, oauth *OAuth) *principal {
	p := &principal{oauth: oauth, tokens: []string{token}}
	if oauth != nil {
		p.spare = &principal{oauth: oauth, tokens: []string{""}}
	}
	return p
}

// allTokens returns the tokens that reports must hide. The last one is current.
func (p *principal) allTokens() (tokens []string) {
	if p.spare != nil {
		tokens = p.spare.allTokens()
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Concat(tokens, p.tokens)
}

// ErrSingleToken means that a principal cannot have two valid tokens.
var ErrSingleToken = errors.New("the token endpoint gives the principal only one token at a time")

// WithNewToken returns a client that uses a different token for the first principal:
// Target.NewToken, or else one requested with Target.OAuth. s keeps its token, so other cases are
// unaffected. All callers share the new token, because token endpoints often have low rate limits.
func (s *Client) WithNewToken(ctx context.Context) (*Client, error) {
	if s.Target.NewToken != "" {
		return s.withToken(s.Target.NewToken), nil
	}
	spare := s.first.spare
	current, err := s.token(ctx, s.first, "")
	if err != nil {
		return nil, err
	}
	token, err := s.token(ctx, spare, "")
	if token == current {
		// Two signed tokens can be equal if they were issued in the same second.
		spare.secondRequest.Do(func() {
			if wait.For(ctx, time.Second) == nil {
				_, err = s.token(ctx, spare, current)
			}
		})
		if err == nil {
			token, err = s.token(ctx, spare, "")
		}
	}
	if err != nil {
		return nil, err
	}
	if token == current {
		return nil, ErrSingleToken
	}

	other := s.withToken(token)
	// An issuer may revoke a token when it issues the next. In that case the first request below
	// renews the old token, which in turn revokes the new one.
	s.Send(ctx, s.ConfigRequest(), SendOptions{})
	if other.Send(ctx, s.ConfigRequest(), SendOptions{}).LacksToken() {
		return nil, ErrSingleToken
	}
	return other, nil
}

// withToken returns a copy of s that sends token for the first principal, and never renews it.
func (s *Client) withToken(token string) *Client {
	other := *s
	other.first = &principal{tokens: append(s.first.allTokens(), token)}
	return &other
}

// jwtSubject returns a JWT's unverified "sub" claim, or "" for any other token.
func jwtSubject(token string) string {
	_, payload, _ := strings.Cut(token, ".")
	payload, _, _ = strings.Cut(payload, ".")
	claims, _ := base64.RawURLEncoding.DecodeString(payload)
	subject, _ := AsObject(DecodeJSON(claims))["sub"].(string)
	return subject
}

// token returns the principal's token, or "" if it has none. It requests a new one if the current
// token is about to expire or equals rejected.
func (s *Client) token(ctx context.Context, p *principal, rejected string) (string, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	current, now := p.tokens[len(p.tokens)-1], time.Now()
	if p.oauth == nil || current != rejected && (p.renewAt.IsZero() || now.Before(p.renewAt)) {
		return current, nil
	}
	token, lifetime, err := s.requestToken(ctx, p.oauth)
	if err != nil {
		return "", &tokenError{err}
	}
	p.tokens, p.renewAt = append(p.tokens, token), time.Time{}
	if lifetime > 0 {
		p.renewAt = now.Add(lifetime / 4 * 3)
	}
	return token, nil
}

// tokenError means that a request was not sent, because the client could not get a token.
type tokenError struct{ cause error }

func (e *tokenError) Error() string { return "requesting a token: " + e.cause.Error() }

func (e *tokenError) Unwrap() error { return e.cause }

// HasCredentials reports whether requests carry a token or a signature.
func (t Target) HasCredentials() bool { return t.Token != "" || t.OAuth != nil || t.SigV4 != nil }

// HasSecondPrincipal reports whether SendOptions.SecondPrincipal can be used.
func (t Target) HasSecondPrincipal() bool { return t.SecondToken != "" || t.SecondOAuth != nil }

// requestToken exchanges OAuth credentials for a token. The lifetime is 0 if the server doesn't
// specify one.
func (s *Client) requestToken(ctx context.Context, o *OAuth) (token string, lifetime time.Duration, err error) {
	got := s.sendWithRetries(ctx, func(via *Client) Response { return via.sendTokenRequest(ctx, o) })
	body, _ := DecodeJSON(got.Body).(map[string]any)
	text := fmt.Sprintf("the token endpoint returned %d %s", got.Status, http.StatusText(got.Status))
	if body["error"] != nil { // a string, or an object in Iceberg's format
		details := fmt.Sprintf("%s %s", EncodeJSON(body["error"]), got.Field("error_description"))
		text += " (" + Truncate(maskAll(details, o.secrets()), maxExcerpt) + ")"
	}
	switch {
	case got.Err != nil:
		return "", 0, unavailableError{got.Err}
	case got.Status >= http.StatusInternalServerError || got.IsThrottled():
		return "", 0, unavailableError{errors.New(text)}
	case got.Field("error") == "invalid_scope":
		return "", 0, fmt.Errorf("%s; use --scope to set a scope that the server accepts", text)
	case got.Status != http.StatusOK:
		return "", 0, fmt.Errorf("%s; check --credential, --oauth2-server-uri, --oauth2-basic and --audience", text)
	case got.Field("access_token") == "":
		return "", 0, errors.New("the response has no access_token")
	}
	// expires_in may be a number or a numeric string.
	lifetime, _ = time.ParseDuration(fmt.Sprintf("%vs", body["expires_in"]))
	return got.Field("access_token"), lifetime, nil
}

func (s *Client) sendTokenRequest(ctx context.Context, o *OAuth) Response {
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	form := url.Values{"grant_type": {"client_credentials"}, "scope": {cmp.Or(o.Scope, "catalog")}, "audience": {o.Audience}}
	if !o.Basic {
		form["client_id"], form["client_secret"] = []string{o.ClientID}, []string{o.ClientSecret}
	}
	maps.DeleteFunc(form, func(_ string, values []string) bool { return values[0] == "" })
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, cmp.Or(o.URL, s.URL+"/v1/oauth/tokens"), strings.NewReader(form.Encode()))
	if err != nil {
		return Response{Err: errors.New("invalid token endpoint URL")}
	}
	for name, values := range s.Target.Header {
		r.Header[http.CanonicalHeaderKey(name)] = values
	}
	// A separate identity provider expects its own host name.
	if catalog, err := url.Parse(s.URL); err == nil && strings.EqualFold(catalog.Host, r.URL.Host) {
		r.Host = cmp.Or(s.Target.Host(), r.Host)
	}
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	if o.Basic {
		r.Header.Set("Authorization", "Basic "+o.basicCredentials())
	}
	if s.Target.SigV4 != nil && o.URL == "" { // another host must not see the session token
		if err := s.Target.SigV4.sign(r, []byte(form.Encode())); err != nil {
			return Response{Err: err}
		}
	}
	return s.roundTrip(r)
}

// basicCredentials encodes the credentials for the Authorization header, as specified in RFC 6749,
// section 2.3.1.
func (o *OAuth) basicCredentials() string {
	return base64.StdEncoding.EncodeToString([]byte(url.QueryEscape(o.ClientID) + ":" + url.QueryEscape(o.ClientSecret)))
}

// secrets returns the encodings in which a server might echo the client secret.
func (o *OAuth) secrets() []string {
	if o == nil {
		return nil
	}
	return []string{o.ClientSecret, url.QueryEscape(o.ClientSecret), o.basicCredentials()}
}
