package main

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/onceberg/onceberg/cmd/server/internal/testkit/authtest"
)

// TestExpiredToken checks that a 401 doesn't consume the key.
func TestExpiredToken(t *testing.T) {
	t.Parallel()
	issuer := authtest.NewIssuer(t)
	p := start(t, "--idempotency.enabled", sqlStore, "--auth.type=oidc", "--auth.oidc.issuer", issuer.URL,
		"--auth.oidc.audience=onceberg", "--auth.oidc.principal-claim=client")
	token := func(from time.Duration, client string) string {
		return issuer.Token(map[string]any{
			"iss": issuer.URL, "aud": "onceberg", "client": client, "exp": time.Now().Add(from).Unix(), "jti": newKey(t),
		})
	}
	key := newKey(t)
	for i, c := range []struct {
		token    string
		status   int
		replayed string
	}{
		{token(-time.Hour, "ann"), 401, ""},
		{"not a token", 401, ""},
		{token(time.Hour, "ann"), 200, ""},
		{token(time.Hour, "ann"), 200, "true"},
		{token(-time.Hour, "ann"), 401, ""},
		{token(time.Hour, "bob"), 422, ""},
	} {
		a := p.do(http.MethodPost, "/v1/namespaces", `{"namespace":["a"]}`, "Idempotency-Key", key, "Authorization", "Bearer "+c.token)
		if a.status != c.status || a.header.Get("Idempotency-Replayed") != c.replayed || strings.Contains(a.text, c.token) {
			t.Errorf("request %d returned %d %v %s, want %d with Idempotency-Replayed %q and without the token",
				i, a.status, a.header, a.text, c.status, c.replayed)
		}
		if c.status == 401 && a.errorType() != "NotAuthorizedException" {
			t.Errorf("request %d returned %s, want NotAuthorizedException", i, a.text)
		}
	}
	if log := p.stderr.String(); strings.Contains(log, "eyJ") {
		t.Errorf("a token is in the log:\n%s", log)
	}
}

// TestIssuerUnavailable checks that the server responds with 503 instead of 401, after which
// clients would discard their token.
func TestIssuerUnavailable(t *testing.T) {
	t.Parallel()
	issuer := authtest.NewIssuer(t)
	issuer.SetDown(true)
	p := start(t, "--auth.type=oidc", "--auth.oidc.issuer", issuer.URL, "--auth.oidc.audience=onceberg")
	token := issuer.Token(map[string]any{"iss": issuer.URL, "aud": "onceberg", "sub": "ann", "exp": time.Now().Add(time.Hour).Unix()})
	a := p.do(http.MethodGet, "/v1/namespaces", "", "Authorization", "Bearer "+token)
	if a.status != 503 || a.header.Get("Retry-After") == "" || a.errorType() != "ServiceUnavailableException" {
		t.Errorf("request returned %d %v %s, want 503 ServiceUnavailableException with Retry-After", a.status, a.header, a.text)
	}
	if log := p.stderr.String(); !strings.Contains(log, "auth.oidc.issuer") || strings.Contains(log, token) {
		t.Errorf("want a log that names auth.oidc.issuer and omits the token, got:\n%s", log)
	}
}

func (p *process) endpoints() []any {
	p.t.Helper()
	a := p.do(http.MethodGet, "/v1/config", "")
	list, _ := a.body["endpoints"].([]any)
	return list
}

const tokenEndpoint = "POST /v1/oauth/tokens"

// requestToken sends a form to the token endpoint. It does not use specwatch, which cannot read
// the form.
func (p *process) requestToken(form string) httpResponse {
	p.t.Helper()
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: testTimeout}
	response, err := client.Post(p.url+"/v1/oauth/tokens", "application/x-www-form-urlencoded", strings.NewReader(form))
	if err != nil {
		p.t.Fatal(err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		p.t.Fatal(err)
	}
	a := httpResponse{status: response.StatusCode, header: response.Header, text: string(text)}
	if err := json.Unmarshal(text, &a.body); err != nil {
		p.t.Fatalf("decode token response %s: %v", text, err)
	}
	return a
}

// TestTokenEndpoint sends the requests of Iceberg's clients with a credential: it gets a token,
// loads the configuration and uses the token.
func TestTokenEndpoint(t *testing.T) {
	t.Parallel()
	clients := writeFile(t, "clients", "etl "+tokenLine("s3cr3t", "ann"))
	p := start(t, "--idempotency.enabled", "--auth.type=tokens", "--auth.clients-file", clients, "--auth.token-key-file", writeFile(t, "key", strings.Repeat("k", 32)))
	form := func(secret string) string {
		return url.Values{"grant_type": {"client_credentials"}, "client_id": {"etl"}, "client_secret": {secret}, "scope": {"catalog"}}.Encode()
	}
	getToken := func(secret string) httpResponse { return p.requestToken(form(secret)) }
	if a := getToken("wrong"); a.status != 401 || a.body["error"] != "invalid_client" || len(a.body) != 2 {
		t.Errorf("token request with a wrong secret returned %d %s, want 401 invalid_client", a.status, a.text)
	}
	a := getToken("s3cr3t")
	token, _ := a.body["access_token"].(string)
	if a.status != 200 || token == "" || a.body["token_type"] != "bearer" || a.body["expires_in"] != 3600.0 || a.body["scope"] != "catalog" {
		t.Fatalf("token request returned %d %s, want 200 with a one-hour bearer token for scope catalog", a.status, a.text)
	}
	if a := p.do(http.MethodGet, "/v1/config", ""); a.status != 401 {
		t.Errorf("GET /v1/config without a token returned %d %s, want 401", a.status, a.text)
	}
	config := p.do(http.MethodGet, "/v1/config", "", "Authorization", "Bearer "+token)
	endpoints, _ := config.body["endpoints"].([]any)
	defaults, _ := config.body["defaults"].(map[string]any)
	if config.status != 200 || !slices.Contains(endpoints, any(tokenEndpoint)) || defaults["token-exchange-enabled"] != "false" {
		t.Errorf("GET /v1/config returned %d %s, want 200 with the token endpoint and token exchange disabled", config.status, config.text)
	}
	key := newKey(t)
	for _, replayed := range []string{"", "true"} {
		a := p.do(http.MethodPost, "/v1/namespaces", `{"namespace":["a"]}`, "Authorization", "Bearer "+token, "Idempotency-Key", key)
		if a.status != 200 || a.header.Get("Idempotency-Replayed") != replayed {
			t.Errorf("request returned %d %v %s, want 200 with Idempotency-Replayed %q", a.status, a.header, a.text, replayed)
		}
		token, _ = getToken("s3cr3t").body["access_token"].(string)
	}
	if log := p.stderr.String(); strings.Contains(log, "s3cr3t") || strings.Contains(log, token) {
		t.Errorf("a secret is in the log:\n%s", log)
	}
}

// TestNoTokenEndpoint checks that the endpoint responds with 501 and is not advertised if there
// are no clients.
func TestNoTokenEndpoint(t *testing.T) {
	t.Parallel()
	tokens := writeFile(t, "tokens", tokenLine("token-of-ann", "ann"))
	for _, args := range [][]string{nil, {"--auth.type=tokens", "--auth.tokens-file", tokens}} {
		p := start(t, args...)
		a := p.requestToken("grant_type=client_credentials&client_id=a&client_secret=b")
		if a.status != 501 || !strings.Contains(a.text, "oauth2-server-uri") || slices.Contains(p.endpoints(), any(tokenEndpoint)) {
			t.Errorf("token request returned %d %s, want 501 naming oauth2-server-uri, and the endpoint not advertised", a.status, a.text)
		}
	}
}

// TestCertificate serves HTTPS and reloads the certificate. An invalid certificate has no effect.
func TestCertificate(t *testing.T) {
	cert, key := selfSigned(t)
	p := start(t, "--tls.cert", cert, "--tls.key", key)
	if !strings.HasPrefix(p.url, "https://127.0.0.1:") {
		t.Fatalf("listening on %s, want an https URL on 127.0.0.1", p.url)
	}
	if a := p.do(http.MethodGet, "/v1/config", ""); a.status != 200 {
		t.Errorf("GET /v1/config returned %d %s, want 200", a.status, a.text)
	}
	certificate := func() *x509.Certificate {
		t.Helper()
		conn, err := tls.Dial("tcp", strings.TrimPrefix(p.url, "https://"), &tls.Config{InsecureSkipVerify: true})
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		return conn.ConnectionState().PeerCertificates[0]
	}
	first := certificate()
	newCert, newKeyFile := selfSigned(t)
	copyFile := func(from, to string) {
		t.Helper()
		content, err := os.ReadFile(from)
		if err != nil {
			t.Fatal(err)
		}
		overwrite(t, to, string(content))
	}
	copyFile(newCert, cert)
	p.reload(notReloaded) // the key file has the old key
	if !certificate().Equal(first) {
		t.Error("the certificate changed before its key")
	}
	copyFile(newKeyFile, key)
	p.reload(reloaded)
	if certificate().Equal(first) {
		t.Error("the old certificate is still in use")
	}
}
