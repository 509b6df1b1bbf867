package auth_test

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-jose/go-jose/v4"

	"github.com/onceberg/onceberg/cmd/server/internal/auth"
	"github.com/onceberg/onceberg/cmd/server/internal/settings"
	"github.com/onceberg/onceberg/cmd/server/internal/testkit/authtest"
)

const skew = time.Minute

func openIDSettings(issuer string) settings.Auth {
	s := settings.Auth{Type: settings.AuthOIDC}
	s.OIDC.Issuer, s.OIDC.Audience, s.OIDC.PrincipalClaim, s.OIDC.ClockSkew = issuer, "onceberg", "sub", skew
	return s
}

// claims returns valid claims with the given overrides. A nil value removes a claim.
func claims(i *authtest.Issuer, c *clock, changed map[string]any) map[string]any {
	all := map[string]any{"iss": i.URL, "aud": "onceberg", "sub": "ann", "exp": c.now().Add(time.Hour).Unix(), "iat": c.now().Unix()}
	maps.Copy(all, changed)
	maps.DeleteFunc(all, func(_ string, value any) bool { return value == nil })
	return all
}

func TestOpenIDClaims(t *testing.T) {
	t.Parallel()
	i, c := authtest.NewIssuer(t), newClock()
	sv := open(t, openIDSettings(i.URL), c.now)
	at := func(from time.Duration) int64 { return c.now().Add(from).Unix() }
	for name, test := range map[string]struct {
		changed map[string]any
		status  int
		text    string
	}{
		"good":                      {nil, 200, "ann"},
		"one audience of many":      {map[string]any{"aud": []string{"x", "onceberg"}}, 200, "ann"},
		"expired within the skew":   {map[string]any{"exp": at(-skew + time.Second)}, 200, "ann"},
		"expired":                   {map[string]any{"exp": at(-skew)}, 401, "The bearer token has expired"},
		"expired long ago":          {map[string]any{"exp": 1}, 401, "The bearer token has expired"},
		"no expiry":                 {map[string]any{"exp": nil}, 401, "The bearer token is not valid"},
		"valid within the skew":     {map[string]any{"nbf": at(skew)}, 200, "ann"},
		"not yet valid":             {map[string]any{"nbf": at(skew + time.Second)}, 401, "The bearer token is not valid"},
		"invalid nbf":               {map[string]any{"nbf": "soon"}, 401, "The bearer token is not valid"},
		"other issuer":              {map[string]any{"iss": "https://elsewhere.example.com"}, 401, "The bearer token is not valid"},
		"issuer with another slash": {map[string]any{"iss": i.URL + "/"}, 401, "The bearer token is not valid"},
		"no issuer":                 {map[string]any{"iss": nil}, 401, "The bearer token is not valid"},
		"other audience":            {map[string]any{"aud": "another"}, 401, "The bearer token is not valid"},
		"no audience":               {map[string]any{"aud": nil}, 401, "The bearer token is not valid"},
		"no principal":              {map[string]any{"sub": nil}, 401, "The bearer token is not valid"},
		"empty principal":           {map[string]any{"sub": ""}, 401, "The bearer token is not valid"},
		"principal is a number":     {map[string]any{"sub": 7}, 401, "The bearer token is not valid"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			status, text, header := sv.request(i.Token(claims(i, c, test.changed)))
			if status != test.status || text != test.text {
				t.Errorf("request returned %d %s, want %d %s", status, text, test.status, test.text)
			}
			if status == 401 && header.Get("WWW-Authenticate") != `Bearer error="invalid_token"` {
				t.Errorf("401 response has headers %v, want a WWW-Authenticate header with invalid_token", header)
			}
		})
	}
}

// TestOpenIDRejectionsAreLogged checks that the log says why a token was rejected, but omits the
// token.
func TestOpenIDRejectionsAreLogged(t *testing.T) {
	t.Parallel()
	i, c := authtest.NewIssuer(t), newClock()
	for reason, token := range map[string]string{
		`expected audience \"onceberg\", got [\"another\"]`: i.Token(claims(i, c, map[string]any{"aud": "another"})),
		"issued by a different provider":                    i.Token(claims(i, c, map[string]any{"iss": "https://elsewhere.example.com"})),
		"expired":                                           i.Token(claims(i, c, map[string]any{"exp": 1})),
		"the sub claim contains no principal":               i.Token(claims(i, c, map[string]any{"sub": nil})),
		"malformed":                                         "abc",
	} {
		var log strings.Builder
		a, err := auth.Open(openIDSettings(i.URL), c.now, slog.New(slog.NewTextHandler(&log, nil)))
		if err != nil {
			t.Fatal(err)
		}
		if status, text, _ := newTestServer(t, a).request(token); status != 401 {
			t.Errorf("%s: request returned %d %s, want 401", reason, status, text)
		}
		if text := log.String(); !strings.Contains(text, "level=INFO") || !strings.Contains(text, reason) || strings.Contains(text, token) {
			t.Errorf("want an INFO line with %q and without the token; log: %s", reason, text)
		}
	}
}

func TestOpenIDPrincipal(t *testing.T) {
	t.Parallel()
	i, c := authtest.NewIssuer(t), newClock()
	s := openIDSettings(i.URL)
	s.OIDC.PrincipalClaim = "client"
	sv := open(t, s, c.now)
	if status, text, _ := sv.request(i.Token(claims(i, c, map[string]any{"client": "etl"}))); status != 200 || text != "etl" {
		t.Errorf("request with the principal claim returned %d %s, want 200 etl", status, text)
	}
	if status, text, _ := sv.request(i.Token(claims(i, c, nil))); status != 401 {
		t.Errorf("request without the principal claim returned %d %s, want 401", status, text)
	}
}

// TestOpenIDForgeries checks tokens that were not signed by the issuer.
func TestOpenIDForgeries(t *testing.T) {
	t.Parallel()
	i, c := authtest.NewIssuer(t), newClock()
	sv := open(t, openIDSettings(i.URL), c.now)
	good := claims(i, c, nil)
	another, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	rsaKey, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	der, err := x509.MarshalPKIXPublicKey(i.PublicKey())
	if err != nil {
		t.Fatal(err)
	}
	jwk, err := json.Marshal(jose.JSONWebKey{Key: i.PublicKey()})
	if err != nil {
		t.Fatal(err)
	}
	parts := strings.Split(i.Token(good), ".")
	payload, err := json.Marshal(claims(i, c, map[string]any{"sub": "bob"}))
	if err != nil {
		t.Fatal(err)
	}
	forged := base64.RawURLEncoding.EncodeToString(payload)
	none := base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"none","typ":"JWT"}`))
	for name, token := range map[string]string{
		"another key":               i.TokenSignedWith(jose.ES256, another, good),
		"another type of key":       i.TokenSignedWith(jose.RS256, rsaKey, good),
		"HS256 with the public PEM": i.TokenSignedWith(jose.HS256, pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: der}), good),
		"HS256 with the public DER": i.TokenSignedWith(jose.HS256, der, good),
		"HS256 with the public JWK": i.TokenSignedWith(jose.HS256, jwk, good),
		"no algorithm":              none + "." + parts[1] + ".",
		"no algorithm, signed":      none + "." + parts[1] + "." + parts[2],
		"changed claims":            parts[0] + "." + forged + "." + parts[2],
		"no signature":              parts[0] + "." + parts[1] + ".",
		"two parts":                 parts[0] + "." + parts[1],
		"not a token":               "abc",
		"JSON":                      `{"payload":"` + parts[1] + `","protected":"` + parts[0] + `","signature":"` + parts[2] + `"}`,
	} {
		status, text, _ := sv.request(token)
		if status != 401 || text != "The bearer token is not valid" {
			t.Errorf("%s: request returned %d %s, want 401 for an invalid token", name, status, text)
		}
	}
	if status, text, _ := sv.request(strings.Join(parts, ".")); status != 200 || text != "ann" {
		t.Errorf("request with the genuine token returned %d %s, want 200 ann", status, text)
	}
}

// TestOpenIDRotation checks that new keys are fetched, that removed keys become invalid, and
// that tokens with unknown keys cause few requests to the issuer.
func TestOpenIDRotation(t *testing.T) {
	t.Parallel()
	i := authtest.NewIssuer(t)
	synctest.Test(t, func(t *testing.T) { testRotation(t, i) })
}

func testRotation(t *testing.T, i *authtest.Issuer) {
	c := newClock()
	sv := open(t, openIDSettings(i.URL), c.now)
	letSecondPass := func() {
		synctest.Wait() // go-oidc ends a fetch shortly after it has returned the keys
		c.advance(time.Second)
	}
	old := i.Token(claims(i, c, nil))
	for range 3 {
		if status, text, _ := sv.request(old); status != 200 {
			t.Fatalf("request before the rotation returned %d %s, want 200", status, text)
		}
	}
	if described, keys := i.Requests("/.well-known/openid-configuration"), i.Requests("/keys"); described != 1 || keys != 1 {
		t.Errorf("the issuer got %d discovery requests and %d key requests, want 1 each", described, keys)
	}
	i.RotateKey(false)
	fresh := i.Token(claims(i, c, nil))
	letSecondPass()
	for _, token := range []string{fresh, old} {
		if status, text, _ := sv.request(token); status != 200 {
			t.Errorf("request while both keys are published returned %d %s, want 200", status, text)
		}
	}
	i.RotateKey(true)
	letSecondPass()
	if status, text, _ := sv.request(i.Token(claims(i, c, nil))); status != 200 {
		t.Errorf("request with the current key returned %d %s, want 200", status, text)
	}
	before := i.Requests("/keys")
	for range 5 {
		if status, text, _ := sv.request(old); status != 401 {
			t.Errorf("request with a removed key returned %d %s, want 401", status, text)
		}
	}
	if asked := i.Requests("/keys"); asked != before {
		t.Errorf("the issuer got %d more key requests within a second, want 0", asked-before)
	}
}

// TestOpenIDOutage checks the responses while the issuer is unavailable, and afterwards.
func TestOpenIDOutage(t *testing.T) {
	t.Parallel()
	i, c := authtest.NewIssuer(t), newClock()
	sv := open(t, openIDSettings(i.URL), c.now)
	token := i.Token(claims(i, c, nil))
	i.SetDown(true)
	for range 3 {
		status, text, header := sv.request(token)
		if status != 503 || header.Get("Retry-After") != "2" || strings.Contains(text, i.URL) {
			t.Errorf("request during the outage returned %d %s %v, want 503 with Retry-After: 2 and without the issuer's URL", status, text, header)
		}
	}
	if asked := i.Requests("/.well-known/openid-configuration"); asked != 1 {
		t.Errorf("the issuer got %d discovery requests, want 1", asked)
	}
	i.SetDown(false)
	c.advance(2 * time.Second)
	if status, text, _ := sv.request(token); status != 200 {
		t.Fatalf("request after the outage returned %d %s, want 200", status, text)
	}
	i.SetDown(true)
	c.advance(time.Minute)
	if status, text, _ := sv.request(token); status != 200 {
		t.Errorf("request with a cached key returned %d %s, want 200", status, text)
	}
	i.RotateKey(false)
	if status, text, header := sv.request(i.Token(claims(i, c, nil))); status != 503 || header.Get("Retry-After") == "" {
		t.Errorf("request with an unknown key returned %d %s %v, want 503 with Retry-After", status, text, header)
	}
}

func TestOpenIDKeysURL(t *testing.T) {
	t.Parallel()
	i, c := authtest.NewIssuer(t), newClock()
	s := openIDSettings("https://nowhere.invalid")
	s.OIDC.JWKSURL = i.JWKSURL
	sv := open(t, s, c.now)
	token := i.Token(claims(i, c, map[string]any{"iss": s.OIDC.Issuer}))
	if status, text, _ := sv.request(token); status != 200 || i.Requests("/.well-known/openid-configuration") != 0 {
		t.Errorf("request returned %d %s, want 200 without a discovery request", status, text)
	}
}

// The server rejects tokens if the discovery document is invalid or names another issuer.
func TestOpenIDInvalidConfiguration(t *testing.T) {
	t.Parallel()
	i, c := authtest.NewIssuer(t), newClock()
	for name, document := range map[string]string{
		"another issuer": `{"issuer":"https://elsewhere.example.com","jwks_uri":"` + i.JWKSURL + `"}`,
		"no keys":        `{"issuer":"URL"}`,
		"no JSON":        `hello`,
		"too large":      `{"issuer":"URL","jwks_uri":"` + i.JWKSURL + `","x":"` + strings.Repeat("x", 2<<20) + `"}`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var server *httptest.Server
			server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("Content-Type", "application/json")
				w.Write([]byte(strings.ReplaceAll(document, "URL", server.URL)))
			}))
			defer server.Close()
			sv := open(t, openIDSettings(server.URL), c.now)
			defer sv.Close()
			if status, text, _ := sv.request(i.Token(claims(i, c, map[string]any{"iss": server.URL}))); status != 503 {
				t.Errorf("request returned %d %s, want 503", status, text)
			}
		})
	}
}

// A removed key stops working even if no client uses the new key.
func TestOpenIDRemovedKey(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		after        time.Duration
		down, reload bool
		status       int
	}{
		"after a minute":    {after: time.Minute, status: 401},
		"after a reload":    {after: time.Second, reload: true, status: 401},
		"in a short outage": {after: 59 * time.Minute, down: true, status: 200},
		"in a long outage":  {after: time.Hour, down: true, status: 503},
	} {
		i, c := authtest.NewIssuer(t), newClock()
		sv := open(t, openIDSettings(i.URL), c.now)
		token := i.Token(claims(i, c, nil))
		if status, text, _ := sv.request(token); status != 200 {
			t.Fatalf("initial request returned %d %s, want 200", status, text)
		}
		i.RotateKey(true)
		i.SetDown(test.down)
		c.advance(test.after)
		if test.reload {
			sv.Reload()
		}
		for range 2 {
			if status, text, _ := sv.request(token); status != test.status {
				t.Errorf("%s: request returned %d %s, want %d", name, status, text, test.status)
			}
		}
	}
}

// An issuer that accepts connections but does not respond must not block all requests.
func TestOpenIDStalledIssuer(t *testing.T) {
	t.Parallel()
	i, c := authtest.NewIssuer(t), newClock()
	var fetches atomic.Int32
	stalled := make(chan struct{}, 2)
	resumed, resume := context.WithCancel(t.Context())
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if fetches.Add(1) > 1 {
			stalled <- struct{}{}
			<-resumed.Done()
		}
		http.Redirect(w, r, i.JWKSURL, http.StatusFound)
	}))
	defer front.Close()
	s := openIDSettings(i.URL)
	s.OIDC.JWKSURL = front.URL
	sv, token := open(t, s, c.now), i.Token(claims(i, c, nil))
	status := func() int {
		code, _, _ := sv.request(token)
		return code
	}
	before := status()
	i.RotateKey(true)
	c.advance(time.Minute)
	waiting := make(chan int)
	go func() { waiting <- status() }()
	<-stalled
	c.advance(time.Second)
	during := status()
	resume()
	if got := [...]int{before, during, <-waiting, status()}; got != [...]int{200, 200, 401, 401} {
		t.Errorf("statuses = %v, want [200 200 401 401]", got)
	}
}
