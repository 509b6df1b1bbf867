package main

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"strings"
	"testing"
)

// tokenLine returns a line for auth.tokens-file.
func tokenLine(token, principal string) string {
	return fmt.Sprintf("%x  %s\n", sha256.Sum256([]byte(token)), principal)
}

// TestBearerTokens sends requests with static tokens, with and without an idempotency key.
func TestBearerTokens(t *testing.T) {
	t.Parallel()
	file := writeFile(t, "tokens", "# tokens\n\n"+tokenLine("token-of-ann", "ann")+tokenLine("renewed-token-of-ann", "ann")+
		tokenLine("token-of-bob", "bob the second"))
	p := start(t, "--idempotency.enabled", "--auth.type", "tokens", "--auth.tokens-file", file)
	for header, status := range map[string]int{
		"Bearer token-of-ann": 200, "bearer token-of-ann": 200, "Bearer  token-of-ann": 200,
		"": 401, "Bearer": 401, "Bearer ": 401, "Bearer unknown": 401, "Basic token-of-ann": 401, "token-of-ann": 401,
	} {
		a := p.do(http.MethodGet, "/v1/config", "", "Authorization", header)
		if a.status != status {
			t.Errorf("request with Authorization %q returned %d %s, want %d", header, a.status, a.text, status)
		}
		if status == 401 && (a.errorType() != "NotAuthorizedException" || !strings.HasPrefix(a.header.Get("WWW-Authenticate"), "Bearer")) {
			t.Errorf("request with Authorization %q returned %v %s, want NotAuthorizedException with a Bearer challenge", header, a.header, a.text)
		}
	}
	for _, path := range []string{"/healthz", "/metrics"} {
		if a := p.do(http.MethodGet, path, ""); a.status != 200 {
			t.Errorf("GET %s without a token returned %d, want 200", path, a.status)
		}
	}
	p.expectReady()
	body, key := `{"namespace":["a"]}`, newKey(t)
	create := func(token string) httpResponse {
		return p.do(http.MethodPost, "/v1/namespaces", body, "Idempotency-Key", key, "Authorization", "Bearer "+token)
	}
	// A 401 does not use the key. A renewed token belongs to the same principal. Another
	// principal cannot use the key.
	for i, c := range []struct {
		token    string
		status   int
		replayed string
	}{
		{"expired", 401, ""}, {"token-of-ann", 200, ""}, {"renewed-token-of-ann", 200, "true"}, {"token-of-bob", 422, ""},
	} {
		if a := create(c.token); a.status != c.status || a.header.Get("Idempotency-Replayed") != c.replayed {
			t.Errorf("request %d returned %d %v %s, want %d with Idempotency-Replayed %q", i, a.status, a.header, a.text, c.status, c.replayed)
		}
	}
	p.stop()
	log := p.stderr.String()
	for _, secret := range []string{"token-of-ann", "token-of-bob", "unknown"} {
		if strings.Contains(log, secret) {
			t.Errorf("%s is in the log:\n%s", secret, log)
		}
	}
	if !strings.Contains(log, "principal=ann") {
		t.Errorf("the log does not contain principal=ann:\n%s", log)
	}
}

// TestInvalidAuthFiles checks that the server does not start, and that the error names the setting
// without quoting the file.
func TestInvalidAuthFiles(t *testing.T) {
	t.Parallel()
	tokens := writeFile(t, "tokens", tokenLine("a", "ann"))
	bad := writeFile(t, "bad", "\ns3cr3t\n")
	for key, args := range map[string][]string{
		"auth.tokens-file":    {"--auth.type=tokens"},
		"auth.clients-file":   {"--auth.type=tokens", "--auth.tokens-file", tokens, "--auth.token-key-file", writeFile(t, "key", strings.Repeat("k", 32))},
		"auth.token-key-file": {"--auth.type=tokens", "--auth.clients-file", writeFile(t, "clients", "c "+tokenLine("s", "ann"))},
		"auth.rules-file":     nil,
	} {
		code, _, stderr := run(t, append(args, "--listen=127.0.0.1:0", "--"+key, bad)...)
		if code != exitFailure || !strings.Contains(stderr, key+": "+bad+":") || strings.Contains(stderr, "s3cr3t") {
			t.Errorf("invalid %s: exit code %d, want %d and an error that names the file but not the secret:\n%s", key, code, exitFailure, stderr)
		}
	}
}

// TestWebPages checks requests that a cross-origin page could send through a user's browser.
func TestWebPages(t *testing.T) {
	t.Parallel()
	tokens := writeFile(t, "tokens", tokenLine("a", "ann"))
	local := start(t)
	for _, c := range []struct {
		server  *process
		headers []string
		status  int
	}{
		{local, nil, 200},
		{local, []string{"Host", "localhost:8181"}, 200},
		{local, []string{"Host", "[::1]"}, 200},
		{local, []string{"Host", "evil.example"}, 403},
		{local, []string{"Host", "localhost.evil.example:80"}, 403},
		{local, []string{"Sec-Fetch-Site", "cross-site"}, 403},
		{local, []string{"Sec-Fetch-Site", "same-origin"}, 200},
		{local, []string{"Origin", "http://evil.example"}, 403},
		{local, []string{"Origin", "http://localhost:1", "Host", "localhost:1"}, 200},
		{start(t, "--allowed-hosts", "Lake.example"), []string{"Host", "lake.example:443"}, 200},
		{start(t, "--listen", "0.0.0.0:0"), []string{"Host", "lake.example"}, 200},
		{start(t, "--listen", "0.0.0.0:0", "--allowed-hosts", "lake.example"), []string{"Host", "evil.example"}, 403},
		{
			start(t, "--auth.type=tokens", "--auth.tokens-file", tokens),
			[]string{"Authorization", "Bearer a", "Host", "lake.example", "Origin", "http://ui.example"},
			200,
		},
	} {
		a := c.server.do(http.MethodPost, "/v1/namespaces", `{"namespace":["`+newKey(t)+`"]}`, c.headers...)
		if a.status != c.status {
			t.Errorf("request with headers %v returned %d %s, want %d", c.headers, a.status, a.text, c.status)
		}
	}
	if a := local.do(http.MethodGet, "/v1/namespaces", "", "Host", "evil.example"); a.status != 403 {
		t.Errorf("GET with another host name returned %d %s, want 403", a.status, a.text)
	}
}
