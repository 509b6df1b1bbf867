//go:build interop

package interop_test

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/onceberg/onceberg/cmd/server/internal/testkit/authtest"
	"github.com/onceberg/onceberg/internal/testkit/interop"
	"github.com/onceberg/onceberg/internal/testkit/interop/report"
	"github.com/onceberg/onceberg/internal/testkit/manual"
)

// principal has a static token, and a client ID and secret for obtaining more tokens.
type principal struct{ name, token, id, secret string }

func newPrincipal(name string) principal {
	return principal{name: name, token: rand.Text(), id: name + "-client", secret: rand.Text()}
}

func (p principal) credential() string { return p.id + ":" + p.secret }

// newPrincipals returns the principals named in rules.
func newPrincipals() []principal {
	return []principal{newPrincipal("alice"), newPrincipal("bob"), newPrincipal("carol")}
}

// rules give alice and carol full access, and bob limited access.
const rules = `rules:
  - {principal: alice, actions: ["*"], namespace: "**"}
  - {principal: carol, actions: ["*"], namespace: "**"}
  - {principal: bob, actions: [list], namespace: "**"}
  - {principal: bob, actions: [read], namespace: "**", name: "open_*"}
  - {principal: bob, actions: [read, write], namespace: "**", name: "shared_*"}
`

// startWithTokens starts a server that accepts the tokens and secrets of the principals.
func startWithTokens(t *testing.T, r interop.Run, principals []principal) interop.Server {
	t.Helper()
	return startWithRules(t, r, "known", rules, tokenSettings(t, principals)...)
}

// tokenSettings returns server flags that accept the principals' tokens and secrets.
func tokenSettings(t *testing.T, principals []principal) []string {
	t.Helper()
	var tokens, clients strings.Builder
	for _, c := range principals {
		fmt.Fprintf(&tokens, "%s %s\n", digest(c.token), c.name)
		fmt.Fprintf(&clients, "%s %s %s\n", c.id, digest(c.secret), c.name)
	}
	dir := t.TempDir()
	return []string{
		"--auth.type=tokens",
		"--auth.tokens-file=" + write(t, dir, "tokens", tokens.String()),
		"--auth.clients-file=" + write(t, dir, "clients", clients.String()),
		"--auth.token-key-file=" + write(t, dir, "key", rand.Text()+rand.Text()+"\n"),
	}
}

// startWithRules starts another server of the run's subject, with rules.
func startWithRules(t *testing.T, r interop.Run, name, rules string, settings ...string) interop.Server {
	t.Helper()
	r.Dir = filepath.Join(r.Dir, name)
	if err := os.MkdirAll(r.Dir, 0o755); err != nil {
		t.Fatal(err)
	}
	r.Settings = append(settings, "--auth.rules-file="+write(t, t.TempDir(), "rules.yaml", rules))
	return r.Subject.Start(t, r)
}

func digest(secret string) string {
	sum := sha256.Sum256([]byte(secret))
	return hex.EncodeToString(sum[:])
}

func write(t *testing.T, dir, name, content string) string {
	t.Helper()
	file := filepath.Join(dir, name)
	if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// provider is an identity provider with a token endpoint.
type provider struct {
	url        string // of the token endpoint
	t          *testing.T
	issuer     *authtest.Issuer
	principals []principal
}

const audience = "onceberg"

func newProvider(t *testing.T, principals []principal) *provider {
	t.Helper()
	p := &provider{t: t, issuer: authtest.NewIssuer(t), principals: principals}
	server := httptest.NewServer(p)
	t.Cleanup(server.Close)
	p.url = server.URL + "/token"
	return p
}

// startWithOpenID starts a server that accepts the provider's tokens.
func startWithOpenID(t *testing.T, r interop.Run, p *provider) interop.Server {
	t.Helper()
	return startWithRules(t, r, "openid", rules, p.settings()...)
}

// settings returns server flags that accept the provider's tokens.
func (p *provider) settings() []string {
	return []string{"--auth.type=oidc", "--auth.oidc.issuer=" + p.issuer.URL, "--auth.oidc.audience=" + audience}
}

// token returns a token of a principal that expires after the given time.
func (p *provider) token(c principal, after time.Duration, groups ...string) string {
	claims := map[string]any{"iss": p.issuer.URL, "aud": audience, "sub": c.name, "exp": time.Now().Add(after).Unix()}
	if groups != nil {
		claims["groups"] = groups
	}
	return p.issuer.Token(claims)
}

// ServeHTTP issues a token for a client ID and secret in the form or the Authorization header.
func (p *provider) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	id, secret, basic := r.BasicAuth()
	if !basic {
		id, secret = r.PostFormValue("client_id"), r.PostFormValue("client_secret")
	}
	status, body := http.StatusUnauthorized, map[string]any{"error": "invalid_client"}
	for _, c := range p.principals {
		if r.PostFormValue("grant_type") == "client_credentials" && c.id == id && c.secret == secret {
			status = http.StatusOK
			body = map[string]any{"access_token": p.token(c, time.Hour), "token_type": "Bearer", "expires_in": 3600}
		}
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	if err := json.NewEncoder(w).Encode(body); err != nil {
		p.t.Error(err)
	}
}

// startWithLogins starts one server with its own tokens and another that uses an identity provider.
// It returns the first, and the variables that clients need.
func startWithLogins(t *testing.T, r interop.Run) (interop.Server, map[string]string) {
	t.Helper()
	principals := newPrincipals()
	p := newProvider(t, principals)
	variables := map[string]string{
		"openid-uri": startWithOpenID(t, r, p).URL, "openid-token-uri": p.url,
		"expired-openid": p.token(principals[0], -time.Hour),
	}
	for _, c := range principals {
		variables[c.name+"-token"], variables[c.name+"-credential"] = c.token, c.credential()
		variables[c.name+"-openid"] = p.token(c, time.Hour)
	}
	return startWithTokens(t, r, principals), variables
}

// runJavaLogins runs the login and permission tests with Apache's Java client.
func runJavaLogins(ctx context.Context, t *testing.T, r interop.Run) ([]report.Test, error) {
	s, variables := startWithLogins(t, r)
	r.Server = s
	properties := map[string]string{}
	for name, value := range variables {
		properties["interop."+name] = value
	}
	return interop.JUnit(ctx, t, r, properties, append(interop.Selectors(interop.JavaPackage+"LoginTest", nil), interop.Selectors(interop.JavaPackage+"RightsTest", nil)...)...)
}

// runJavaDocumentedRules runs Apache's Java client under the example rules of docs/server/access.md.
func runJavaDocumentedRules(ctx context.Context, t *testing.T, r interop.Run) ([]report.Test, error) {
	example := manual.CodeBlock.FindStringSubmatch(sectionOf(t, "docs/server/access.md", "Permissions"))[2]
	p := newProvider(t, nil)
	r.Server = startWithRules(t, r, "documented", example, p.settings()...)
	properties := map[string]string{
		"interop.spark-etl-openid": p.token(principal{name: "spark-etl"}, time.Hour),
		"interop.analyst-openid":   p.token(principal{name: "ann"}, time.Hour, "analysts"),
	}
	return interop.JUnit(ctx, t, r, properties, interop.Selectors(interop.JavaPackage+"DocumentedRulesTest", nil)...)
}

// withLogins wraps a suite to run against a server with authentication, passing it the tokens and
// secrets in environment variables.
func withLogins(suite func(context.Context, *testing.T, interop.Run) ([]report.Test, error)) func(context.Context, *testing.T, interop.Run) ([]report.Test, error) {
	return func(ctx context.Context, t *testing.T, r interop.Run) ([]report.Test, error) {
		s, variables := startWithLogins(t, r)
		r.Server = s
		for name, value := range variables {
			r.Env = append(r.Env, "ONCEBERG_TEST_"+strings.ToUpper(strings.ReplaceAll(name, "-", "_"))+"="+value)
		}
		return suite(ctx, t, r)
	}
}
