package deployments

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"flag"
	"fmt"
	"net"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/onceberg/onceberg/conformance"
	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

var http1 = flag.Bool("http1", false, "let the gateway of TestNginx offer only HTTP/1.1")

// nginxConfig is a format string that takes the listen arguments and the server's address.
const nginxConfig = `
daemon off;
master_process off;
pid nginx.pid;
events { worker_connections 1000; }
http {
	log_format facts '$server_protocol request=$connection_requests encoding=$sent_http_content_encoding';
	access_log access.log facts;
	client_body_temp_path temp;
	proxy_temp_path temp;
	fastcgi_temp_path temp;
	uwsgi_temp_path temp;
	scgi_temp_path temp;

	keepalive_timeout 1s;
	keepalive_requests 50;
	gzip on;
	gzip_types application/json;
	server {
		listen %s;
		ssl_certificate tls.pem;
		ssl_certificate_key tls.pem;
		location / {
			proxy_pass %s;
			proxy_http_version 1.1;
		}
	}
}`

// Both suites pass behind a gateway that ends idle and much used connections, compresses responses, and speaks HTTP/2.
func TestNginx(t *testing.T) {
	t.Parallel()
	testkit.SkipIfShort(t, "runs whole conformance suites")
	server, _ := testproc.Serve(t, exec.Command(buildServer(t), deployment{sqlite, inMemory, 1}.prepare(t)...))
	dir := t.TempDir()
	target := startNginx(t, dir, server)
	check := func(report *conformance.Report, err error) {
		if err != nil {
			t.Fatal(err)
		}
		t.Logf("%+v in %v", report.Summary(), report.Duration)
		for _, r := range report.Results {
			if r.Status == conformance.Fail || r.Status == conformance.Inconclusive {
				t.Errorf("case failed or was inconclusive: %s", describe(r))
			}
		}
		if report.ExitCode() != conformance.ExitPass || len(report.Leftovers) > 0 {
			t.Errorf("got exit code %d and leftovers %q, want a pass without leftovers", report.ExitCode(), report.Leftovers)
		}
	}
	countLogged := func(fact string) int {
		log, err := os.ReadFile(filepath.Join(dir, "access.log"))
		if err != nil {
			t.Fatal(err)
		}
		return strings.Count(string(log), fact)
	}

	// A full run keeps its one HTTP/2 connection busy, so one case runs alone and pauses for the idle time. A connection
	// that has ended before its last request, and before the end of its run, shows the idle timeout.
	for runs := 1; ; runs++ {
		options := conformance.Options{Pause: time.Duration(runs) * time.Second, Only: []string{"updateTable/late-retry"}}
		check(conformance.Run(t.Context(), target, options))
		if countLogged("request=1 ") > countLogged("request=50 ")+runs {
			break
		}
		if runs == 10 {
			t.Fatal("nginx never closed an idle connection")
		}
	}
	check(conformance.Run(t.Context(), target, conformance.Options{Strict: true, Pause: time.Second}))
	check(conformance.RunCatalog(t.Context(), target, conformance.Options{Strict: true}))

	protocol := "HTTP/2.0"
	if *http1 {
		protocol = "HTTP/1.1"
	}
	for _, fact := range []string{protocol, "request=50 ", "encoding=gzip"} {
		count := countLogged(fact)
		t.Logf("%d requests with %s", count, fact)
		if count == 0 {
			t.Errorf("the nginx log lacks %q", fact)
		}
	}
}

// startNginx starts a gateway in front of server, with its files in dir.
func startNginx(t *testing.T, dir, server string) conformance.Target {
	t.Helper()
	binary, err := exec.LookPath("nginx")
	if err != nil {
		binary, err = exec.LookPath("/usr/sbin/nginx")
	}
	if err != nil {
		testkit.Missing(t, errors.New("nginx is not installed; run `scripts/deps gateway`"))
	}
	address := "127.0.0.1:" + testkit.FreePort(t)
	listen := address + " ssl"
	if !*http1 {
		listen += " http2"
	}
	certificate, roots := loopbackCertificate(t)
	for name, content := range map[string][]byte{"tls.pem": certificate, "nginx.conf": fmt.Appendf(nil, nginxConfig, listen, server)} {
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
			t.Fatal(err)
		}
	}

	process := testproc.Run(t, exec.Command(binary, "-p", dir, "-c", "nginx.conf", "-e", "stderr"))
	err = process.WaitUntil(t.Context(), func() bool {
		conn, failure := net.Dial("tcp", address)
		return failure == nil && conn.Close() == nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return conformance.Target{
		URL: "https://" + address, TLS: &tls.Config{RootCAs: roots}, Token: token, SecondToken: otherToken,
		OAuth: &conformance.OAuth{ClientID: clientID, ClientSecret: clientSecret},
	}
}

// loopbackCertificate returns package httptest's certificate and key as PEM, and a pool that trusts
// the certificate.
func loopbackCertificate(t *testing.T) ([]byte, *x509.CertPool) {
	t.Helper()
	server := httptest.NewTLSServer(nil)
	defer server.Close()
	key, err := x509.MarshalPKCS8PrivateKey(server.TLS.Certificates[0].PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AddCert(server.Certificate())
	text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	return append(text, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})...), roots
}
