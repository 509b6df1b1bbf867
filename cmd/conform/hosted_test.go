package main

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
)

const configWithKeys = `{"idempotency-key-lifetime":"PT1H"}`

func expectRun(t *testing.T, exitCode int, text string, args ...string) {
	t.Helper()
	if got, stdout, stderr := conform(t, args...); got != exitCode || !strings.Contains(stdout+stderr, text) {
		t.Errorf("%q: exit code %d, want %d and %q: %s%s", args, got, exitCode, text, stdout, stderr)
	}
}

func writeTemp(t *testing.T, content string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

// Each token expires at once, so each request needs a new one.
func TestOAuthForms(t *testing.T) {
	t.Parallel()
	for want, args := range map[string][]string{
		":client_secret=s&grant_type=client_credentials&scope=catalog":                         {"--credential", "s"},
		"id:a%2Bb%3Acgrant_type=client_credentials&scope=catalog":                              {"--credential", "id:a+b:c", "--oauth2-basic"},
		":audience=a&client_id=id&client_secret=s&grant_type=client_credentials&scope=catalog": {"--credential", "id:s", "--audience", "a"},
	} {
		var fresh atomic.Bool
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodGet {
				if !fresh.Swap(false) {
					t.Error("the token has expired")
				}
				fmt.Fprint(w, configWithKeys)
				return
			}
			form, _ := io.ReadAll(r.Body)
			if id, secret, _ := r.BasicAuth(); id+":"+secret+string(form) != want {
				t.Errorf("got %s:%s%s, want %s", id, secret, form, want)
			}
			fresh.Store(true)
			fmt.Fprint(w, `{"access_token":"t","expires_in":"0.000001"}`)
		}))
		expectRun(t, 0, "", append(args, "--only", "server/lifetime", server.URL)...)
		server.Close()
	}
}

func TestCertificates(t *testing.T) {
	t.Parallel()
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, configWithKeys) }))
	server.TLS = &tls.Config{ClientAuth: tls.RequireAnyClientCert}
	server.StartTLS()
	defer server.Close()
	der, err := x509.MarshalPKCS8PrivateKey(server.TLS.Certificates[0].PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	key := string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}))
	certificate := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))
	file := writeTemp(t, "\ufeff"+strings.ReplaceAll(certificate, "\n", "\r\n"))
	args := []string{"--only", "server/lifetime", server.URL, "--ca-cert", file}
	expectRun(t, 2, "check --ca-cert", server.URL)
	expectRun(t, 2, "/v1/config", args...)
	expectRun(t, 2, "--client-key", append(args, "--client-cert", file)...)
	expectRun(t, 0, "", append(args, "--client-cert", file, "--client-key", writeTemp(t, key))...)
	expectRun(t, 0, "", append(args, "--client-cert", writeTemp(t, certificate+key))...)
	expectRun(t, 2, "exit status 7", "engine", "--catalog", server.URL, "--ca-cert", file, "--client-cert", writeTemp(t, certificate+key),
		"--check", "true", "--", "sh", "-c", "exit 7")
}

func TestHTTPSOnPlainServer(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, configWithKeys) }))
	defer server.Close()
	url := "https://" + server.Listener.Addr().String()
	for _, args := range [][]string{
		{url},
		{url, "--credential", "id:secret"},
		{server.URL, "--credential", "id:secret", "--oauth2-server-uri", url},
		{"catalog", url},
		{"cluster", server.URL, url},
		{"engine", "--catalog", url, "--check", "true", "--", "true"},
	} {
		expectRun(t, 2, "change https:// to http://", args...)
	}
}

func TestHTTPSProxy(t *testing.T) {
	var tunnel atomic.Value
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		tunnel.Store(r.Method + " " + r.Host)
		w.WriteHeader(http.StatusProxyAuthRequired)
	}))
	defer proxy.Close()
	for name, value := range map[string]string{"HTTPS_PROXY": proxy.URL, "https_proxy": proxy.URL, "NO_PROXY": "", "no_proxy": ""} {
		t.Setenv(name, value)
	}
	host := strings.Replace(proxy.Listener.Addr().String(), "127.0.0.1", "catalog.localhost", 1) // 127.0.0.1 never uses a proxy
	if expectRun(t, 2, "Proxy Authentication Required", "https://"+host); tunnel.Load() != "CONNECT "+host {
		t.Errorf("the proxy got %v", tunnel.Load())
	}
}

// The server quotes the headers of the request, as AWS does for a wrong signature.
func TestSigV4Flags(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, scope, _ := strings.Cut(r.Header.Get("Authorization"), "/eu")
		http.Error(w, fmt.Sprintf("%s eu%.12s", r.Header.Get("X-Amz-Security-Token"), scope), http.StatusForbidden)
	}))
	defer server.Close()
	for name, value := range map[string]string{"ACCESS_KEY_ID": "id", "SECRET_ACCESS_KEY": "", "SESSION_TOKEN": "example-session", "REGION": "eu-west-1"} {
		t.Setenv("AWS_"+name, value)
	}
	expectRun(t, 2, "AWS_SECRET_ACCESS_KEY", "--sigv4", "glue", server.URL)
	t.Setenv("AWS_SECRET_ACCESS_KEY", "example-secret")
	expectRun(t, 2, "*** eu-west-1/glue; check --sigv4", "--sigv4", "glue", server.URL)
}

func TestHostHeader(t *testing.T) {
	t.Parallel()
	start := func(isCatalog bool) string {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if (r.Host == "lake.test") != isCatalog {
				t.Errorf("%s has the host %s", r.URL, r.Host)
			}
			fmt.Fprint(w, `{"access_token":"t","idempotency-key-lifetime":"PT1H"}`)
		}))
		t.Cleanup(server.Close)
		return server.URL
	}
	catalog := start(true)
	for _, endpoint := range []string{"", catalog + "/tokens", start(false)} {
		expectRun(t, 0, "", "--header", "host: lake.test", "--credential", "s", "--oauth2-server-uri", endpoint, "--only", "server/lifetime", catalog)
	}
}
