package auth_test

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
	"github.com/labstack/echo/v4"

	"github.com/onceberg/onceberg/cmd/server/internal/settings"
	"github.com/onceberg/onceberg/generated"
)

// postForm sends a form to the token endpoint. It returns the response and its decoded body.
func (sv testServer) postForm(form url.Values, headers ...string) (*httptest.ResponseRecorder, map[string]any) {
	sv.t.Helper()
	e := echo.New()
	e.Use(sv.TokenEndpointMiddleware)
	generated.Register(e, generated.API{GetToken: sv.IssueToken}, nil)
	r := httptest.NewRequest(http.MethodPost, "/v1/oauth/tokens", strings.NewReader(form.Encode()))
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	for i := 0; i+1 < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	w := httptest.NewRecorder()
	e.ServeHTTP(w, r)
	var body map[string]any
	if err := json.Unmarshal(w.Body.Bytes(), &body); err != nil {
		sv.t.Fatalf("decode token response %s: %v", w.Body, err)
	}
	return w, body
}

// credentialsForm returns the form of a client that requests a token with its secret.
func credentialsForm(id, secret string) url.Values {
	return url.Values{"grant_type": {"client_credentials"}, "client_id": {id}, "client_secret": {secret}, "scope": {"catalog"}}
}

const accessToken = "urn:ietf:params:oauth:token-type:access_token"

// exchangeForm returns the form of a client that exchanges a token for a new one.
func exchangeForm(token, tokenType string) url.Values {
	return url.Values{
		"grant_type":    {"urn:ietf:params:oauth:grant-type:token-exchange"},
		"subject_token": {token}, "subject_token_type": {tokenType}, "scope": {"catalog"},
	}
}

// basicHeader returns an Authorization header with HTTP Basic credentials.
func basicHeader(id, secret string) string {
	return "Basic " + base64.StdEncoding.EncodeToString([]byte(id+":"+secret))
}

const lifetime = time.Hour

// startWithClients starts a server with the clients "etl" of ann and "o/d+" of bob.
func startWithClients(t *testing.T, c *clock) (testServer, settings.Auth) {
	t.Helper()
	s := settings.Auth{
		Type: settings.AuthTokens, TokenLifetime: lifetime,
		ClientsFile:  writeFile(t, "etl "+sha256Hex("s3cr3t")+" ann\no/d+ "+sha256Hex("a b:%41")+" bob the second\n"),
		TokenKeyFile: writeFile(t, strings.Repeat("k", 32)+"\n"),
	}
	return open(t, s, c.now), s
}

func TestGrant(t *testing.T) {
	t.Parallel()
	c := newClock()
	sv, _ := startWithClients(t, c)
	only := url.Values{"grant_type": {"client_credentials"}}
	for name, test := range map[string]struct {
		form      url.Values
		headers   []string
		principal string
	}{
		"form":                         {credentialsForm("etl", "s3cr3t"), nil, "ann"},
		"form with a invalid token":    {credentialsForm("etl", "s3cr3t"), []string{"Authorization", "Bearer stale"}, "ann"},
		"header":                       {only, []string{"Authorization", basicHeader("etl", "s3cr3t")}, "ann"},
		"header, form-encoded":         {only, []string{"Authorization", basicHeader(url.QueryEscape("o/d+"), url.QueryEscape("a b:%41"))}, "bob the second"},
		"header, not encoded":          {only, []string{"Authorization", basicHeader("o/d+", "a b:%41")}, "bob the second"},
		"both":                         {credentialsForm("etl", "s3cr3t"), []string{"Authorization", basicHeader("etl", "s3cr3t")}, "ann"},
		"form with special characters": {credentialsForm("o/d+", "a b:%41"), nil, "bob the second"},
		"header and client_id":         {url.Values{"grant_type": {"client_credentials"}, "client_id": {"etl"}}, []string{"Authorization", basicHeader("etl", "s3cr3t")}, "ann"},
		"unknown parameter":            {url.Values{"grant_type": {"client_credentials"}, "client_id": {"etl"}, "client_secret": {"s3cr3t"}, "resource": {"x"}}, nil, "ann"},
	} {
		w, body := sv.postForm(test.form, test.headers...)
		token, _ := body["access_token"].(string)
		if w.Code != 200 || body["token_type"] != "bearer" || body["expires_in"] != lifetime.Seconds() ||
			body["issued_token_type"] != "urn:ietf:params:oauth:token-type:access_token" || w.Header().Get("Cache-Control") != "no-store" {
			t.Errorf("%s: token request returned %d %v %v, want 200 with an uncacheable bearer token and its lifetime",
				name, w.Code, w.Header(), body)
		}
		if scope, sent := body["scope"]; sent != (test.form.Get("scope") != "") || sent && scope != test.form.Get("scope") {
			t.Errorf("%s: scope = %v, want %q", name, scope, test.form.Get("scope"))
		}
		if status, principal, _ := sv.request(token); status != 200 || principal != test.principal {
			t.Errorf("%s: request with the issued token returned %d %s, want 200 %s", name, status, principal, test.principal)
		}
	}
}

func TestGrantRejected(t *testing.T) {
	t.Parallel()
	sv, _ := startWithClients(t, newClock())
	with := func(name string, values ...string) url.Values {
		form := credentialsForm("etl", "s3cr3t")
		form[name] = values
		return form
	}
	for name, test := range map[string]struct {
		form    url.Values
		headers []string
		status  int
		code    string
	}{
		"wrong secret":               {credentialsForm("etl", "S3cr3t"), nil, 401, "invalid_client"},
		"secret of another client":   {credentialsForm("etl", "a b:%41"), nil, 401, "invalid_client"},
		"unknown client":             {credentialsForm("none", "s3cr3t"), nil, 401, "invalid_client"},
		"no client":                  {with("client_id"), nil, 401, "invalid_client"},
		"no secret":                  {with("client_secret"), nil, 401, "invalid_client"},
		"empty secret":               {with("client_secret", ""), nil, 401, "invalid_client"},
		"unknown client, no secret":  {credentialsForm("none", ""), nil, 401, "invalid_client"},
		"digest as the secret":       {credentialsForm("etl", sha256Hex("s3cr3t")), nil, 401, "invalid_client"},
		"wrong header":               {url.Values{"grant_type": {"client_credentials"}}, []string{"Authorization", basicHeader("etl", "x")}, 401, "invalid_client"},
		"invalid header":             {url.Values{"grant_type": {"client_credentials"}}, []string{"Authorization", "Basic !"}, 401, "invalid_client"},
		"different credentials":      {credentialsForm("etl", "s3cr3t"), []string{"Authorization", basicHeader("etl", "x")}, 400, "invalid_request"},
		"no grant type":              {with("grant_type"), nil, 400, "invalid_request"},
		"empty form":                 {nil, nil, 400, "invalid_request"},
		"duplicate parameter":        {with("client_secret", "s3cr3t", "s3cr3t"), nil, 400, "invalid_request"},
		"password":                   {with("grant_type", "password"), nil, 400, "unsupported_grant_type"},
		"exchange without secret":    {exchangeForm("x", accessToken), nil, 400, "unsupported_grant_type"},
		"exchange of an id token":    {exchangeForm("x", "urn:ietf:params:oauth:token-type:id_token"), []string{"Authorization", basicHeader("etl", "s3cr3t")}, 400, "unsupported_grant_type"},
		"exchange without token":     {exchangeForm("", accessToken), []string{"Authorization", basicHeader("etl", "s3cr3t")}, 400, "invalid_request"},
		"exchange with wrong secret": {exchangeForm("x", accessToken), []string{"Authorization", basicHeader("etl", "x")}, 401, "invalid_client"},
		"bad scope":                  {with("scope", "a\"b"), nil, 400, "invalid_scope"},
		"media type":                 {credentialsForm("etl", "s3cr3t"), []string{"Content-Type", "application/json"}, 415, "invalid_request"},
	} {
		w, body := sv.postForm(test.form, test.headers...)
		description, _ := body["error_description"].(string)
		if w.Code != test.status || body["error"] != test.code || description == "" || len(body) != 2 {
			t.Errorf("%s: token request returned %d %v, want %d with error %q and a description", name, w.Code, body, test.status, test.code)
		}
		if strings.Contains(w.Body.String(), "s3cr3t") {
			t.Errorf("%s: the response contains the secret: %s", name, w.Body)
		}
		asked := len(test.headers) > 0 && strings.HasPrefix(test.headers[1], "Basic") && test.headers[1] != "Basic !"
		if got := w.Header().Get("WWW-Authenticate"); (got != "") != (asked && w.Code == 401) {
			t.Errorf("%s: WWW-Authenticate = %q, want it only on a 401 after Basic authentication", name, got)
		}
	}
}

// TestRenewalByExchange renews tokens the way the Java client does before 1.10: by token exchange,
// first without the client secret and then with the secret in the header.
func TestRenewalByExchange(t *testing.T) {
	t.Parallel()
	c := newClock()
	_, s := startWithClients(t, c)
	s.TokensFile = writeFile(t, sha256Hex("static-token-of-ann")+" ann\n"+sha256Hex("static-token-of-bob")+" bob the second\n")
	sv := open(t, s, c.now)
	first, bobs := sv.requestToken(credentialsForm("etl", "s3cr3t")), sv.requestToken(credentialsForm("o/d+", "a b:%41"))
	s.TokenKeyFile = otherKeyFile(t)
	otherServer := open(t, s, c.now)
	otherServers := otherServer.requestToken(credentialsForm("o/d+", "a b:%41"))
	renew := func(token string, headers ...string) (int, string) {
		w, body := sv.postForm(exchangeForm(token, accessToken), headers...)
		fresh, _ := body["access_token"].(string)
		return w.Code, fresh
	}
	for _, pass := range []time.Duration{lifetime / 2, lifetime} {
		c.advance(pass)
		if status, _ := renew(first, "Authorization", "Bearer "+first); status != 400 {
			t.Errorf("exchange without the client secret returned %d, want 400", status)
		}
		status, fresh := renew(first, "Authorization", basicHeader("etl", "s3cr3t"))
		if code, principal, _ := sv.request(fresh); status != 200 || code != 200 || principal != "ann" {
			t.Errorf("exchange with the client secret returned %d, and using the new token returned %d %s, want 200 and 200 ann",
				status, code, principal)
		}
		for what, token := range map[string]string{
			"another principal": bobs, "another principal's static token": "static-token-of-bob", "another principal and key": otherServers, "not a token": "x",
		} {
			if status, _ := renew(token, "Authorization", basicHeader("etl", "s3cr3t")); status != 400 {
				t.Errorf("%s: exchange returned %d, want 400", what, status)
			}
		}
	}
	if status, _ := renew("static-token-of-ann", "Authorization", basicHeader("etl", "s3cr3t")); status != 200 {
		t.Errorf("exchange of the same principal's static token returned %d, want 200", status)
	}
}

func (sv testServer) requestToken(form url.Values) string {
	sv.t.Helper()
	w, body := sv.postForm(form)
	token, ok := body["access_token"].(string)
	if !ok {
		sv.t.Fatalf("token request returned %d %s, want an access token", w.Code, w.Body)
	}
	return token
}

// otherKeyFile returns a file with a signing key that startWithClients doesn't use.
func otherKeyFile(t *testing.T) string { return writeFile(t, strings.Repeat("o", 32)+"\n") }

// TestIssuedTokens checks that all nodes with the same key accept a token until it expires or
// its client changes, and that the key can be replaced in steps.
func TestIssuedTokens(t *testing.T) {
	t.Parallel()
	c := newClock()
	sv, s := startWithClients(t, c)
	node := open(t, s, c.now)
	otherSettings := s
	otherSettings.TokenKeyFile = otherKeyFile(t)
	other := open(t, otherSettings, c.now)
	old := sv.requestToken(credentialsForm("etl", "s3cr3t"))
	want := func(server testServer, token string, status int, text string) {
		t.Helper()
		if got, principal, _ := server.request(token); got != status || principal != text {
			t.Errorf("request returned %d %s, want %d %s", got, principal, status, text)
		}
	}
	const notValid, expired = "The bearer token is not valid", "The bearer token has expired"
	want(node, old, 200, "ann")
	want(other, old, 401, notValid)
	want(other, other.requestToken(credentialsForm("etl", "s3cr3t")), 200, "ann")
	want(node, other.requestToken(credentialsForm("etl", "s3cr3t")), 401, notValid)

	_, s = startWithClients(t, c)
	sv = open(t, s, c.now)
	overwrite(t, s.TokenKeyFile, strings.Repeat("n", 32)+"\n\ufeff# not a key\n"+strings.Repeat("k", 32)+"\n")
	if err := sv.Reload(); err != nil {
		t.Fatal(err)
	}
	fresh := sv.requestToken(credentialsForm("etl", "s3cr3t"))
	want(sv, old, 200, "ann")
	want(sv, fresh, 200, "ann")
	overwrite(t, s.TokenKeyFile, strings.Repeat("n", 32)+"\n")
	if err := sv.Reload(); err != nil {
		t.Fatal(err)
	}
	want(sv, old, 401, notValid)
	want(sv, fresh, 200, "ann")
	c.advance(lifetime - time.Second)
	want(sv, fresh, 200, "ann")
	for _, clients := range []string{
		"etl " + sha256Hex("s3cr3t") + " bob\n", "etl2 " + sha256Hex("s3cr3t") + " ann\n", "etl " + sha256Hex("another") + " ann\n",
	} {
		overwrite(t, s.ClientsFile, clients)
		if err := sv.Reload(); err != nil {
			t.Fatal(err)
		}
		want(sv, fresh, 401, notValid)
	}
	overwrite(t, s.ClientsFile, "etl "+sha256Hex("s3cr3t")+" ann\n")
	if err := sv.Reload(); err != nil {
		t.Fatal(err)
	}
	c.advance(time.Second)
	want(sv, fresh, 401, expired)
}

// TestInvalidIssuedTokens checks tokens that are signed with another key, for another purpose,
// or with missing claims.
func TestInvalidIssuedTokens(t *testing.T) {
	t.Parallel()
	c := newClock()
	sv, _ := startWithClients(t, c)
	key := []byte(strings.Repeat("k", 32))
	sign := func(algorithm jose.SignatureAlgorithm, typ jose.ContentType, key []byte, claims map[string]any) string {
		signer, err := jose.NewSigner(jose.SigningKey{Algorithm: algorithm, Key: key}, (&jose.SignerOptions{}).WithType(typ))
		if err != nil {
			t.Fatal(err)
		}
		token, err := jwt.Signed(signer).Claims(claims).Serialize()
		if err != nil {
			t.Fatal(err)
		}
		return token
	}
	mac, secret := hmac.New(sha256.New, key), sha256.Sum256([]byte("s3cr3t"))
	mac.Write(secret[:])
	good := map[string]any{"sub": "ann", "client_id": "etl", "exp": c.now().Add(time.Hour).Unix(), "secret_mac": mac.Sum(nil)}
	with := func(claim string, value any) map[string]any {
		claims := maps.Clone(good)
		claims[claim] = value
		return claims
	}
	if status, text, _ := sv.request(sign(jose.HS256, "onceberg+jwt", key, good)); status != 200 {
		t.Fatalf("request with a valid token returned %d %s, want 200", status, text)
	}
	parts := strings.Split(sign(jose.HS256, "onceberg+jwt", key, good), ".")
	none := base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"none","typ":"onceberg+jwt"}`))
	for name, token := range map[string]string{
		"another type":      sign(jose.HS256, "JWT", key, good),
		"another key":       sign(jose.HS256, "onceberg+jwt", []byte(strings.Repeat("x", 32)), good),
		"another algorithm": sign(jose.HS512, "onceberg+jwt", []byte(strings.Repeat("k", 64)), good),
		"no algorithm":      none + "." + parts[1] + ".",
		"no client":         sign(jose.HS256, "onceberg+jwt", key, with("client_id", nil)),
		"no principal":      sign(jose.HS256, "onceberg+jwt", key, with("sub", nil)),
		"another principal": sign(jose.HS256, "onceberg+jwt", key, with("sub", "bob")),
		"no secret":         sign(jose.HS256, "onceberg+jwt", key, with("secret_mac", nil)),
		"another secret":    sign(jose.HS256, "onceberg+jwt", key, with("secret_mac", secret[:])),
		"not a token":       "abc",
	} {
		if status, text, _ := sv.request(token); status != 401 || text != "The bearer token is not valid" {
			t.Errorf("%s: request returned %d %s, want 401 for an invalid token", name, status, text)
		}
	}
	if status, text, _ := sv.request(sign(jose.HS256, "onceberg+jwt", key, with("exp", nil))); status != 401 {
		t.Errorf("request with a token that never expires returned %d %s, want 401", status, text)
	}
}

// Before 1.10, the Java client has no other way to get a new token after the signing key changes.
func TestRenewalWithNewSigningKey(t *testing.T) {
	t.Parallel()
	c := newClock()
	before, s := startWithClients(t, c)
	s.TokenKeyFile = otherKeyFile(t)
	after := open(t, s, c.now)
	form := exchangeForm(before.requestToken(credentialsForm("etl", "s3cr3t")), accessToken)
	for secret, want := range map[string]int{"s3cr3t": 200, "wrong": 401} {
		if w, body := after.postForm(form, "Authorization", basicHeader("etl", secret)); w.Code != want {
			t.Errorf("exchange with secret %s returned %d %v, want %d", secret, w.Code, body, want)
		}
	}
}
