package auth_test

import (
	"crypto/sha256"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/onceberg/onceberg/cmd/server/internal/auth"
	"github.com/onceberg/onceberg/cmd/server/internal/settings"
)

func sha256Hex(secret string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(secret))) }

func TestStaticTokens(t *testing.T) {
	t.Parallel()
	file := writeFile(t, "# who may call\n\n"+sha256Hex("one")+"  ann\n"+sha256Hex("two")+"\tbob the second\r\n"+sha256Hex("")+" nobody\n")
	sv := open(t, settings.Auth{Type: settings.AuthTokens, TokensFile: file}, time.Now)
	for token, want := range map[string]string{"one": "ann", " one": "ann", "two": "bob the second"} {
		if status, text, _ := sv.request(token); status != 200 || text != want {
			t.Errorf("request with token %q returned %d %s, want 200 %s", token, status, text, want)
		}
	}
	for _, token := range []string{"", "three", "One", sha256Hex("one")} {
		if status, text, header := sv.request(token); status != 401 || !strings.HasPrefix(header.Get("WWW-Authenticate"), "Bearer") {
			t.Errorf("request with token %q returned %d %s, want 401 with a Bearer challenge", token, status, text)
		}
	}
}

func TestWithoutAuthentication(t *testing.T) {
	t.Parallel()
	sv := open(t, settings.Auth{Type: settings.AuthNone}, time.Now)
	if status, text, _ := sv.request("anything"); status != 200 || text != "" || sv.Authorizer() != nil || sv.HasTokenEndpoint() {
		t.Errorf("request returned %d %s, want 200 with no principal, authorizer or token endpoint", status, text)
	}
}

// TestReload checks that valid files take effect at once, and invalid files not at all.
func TestReload(t *testing.T) {
	t.Parallel()
	file := writeFile(t, sha256Hex("one")+" ann\n")
	rules := writeFile(t, "rules: [{principal: ann, actions: [read], namespace: a}]")
	sv := open(t, settings.Auth{Type: settings.AuthTokens, TokensFile: file, RulesFile: rules}, time.Now)
	state := func() string {
		one, _, _ := sv.request("one")
		two, _, _ := sv.request("two")
		reads, err1 := sv.Authorizer().Allows(t.Context(), "ann", parseAccess("read a"))
		writes, err2 := sv.Authorizer().Allows(t.Context(), "ann", parseAccess("write a"))
		return fmt.Sprint(one, two, reads, writes, err1, err2)
	}
	const before, after = "200 401 true false <nil> <nil>", "401 200 false true <nil> <nil>"
	if got := state(); got != before {
		t.Fatalf("initial access = %v, want %v", got, before)
	}
	for _, bad := range []string{"one ann\n", sha256Hex("two")} {
		overwrite(t, file, bad)
		overwrite(t, rules, "rules:\n  - {principal: ann, ")
		err := sv.Reload()
		if err == nil || !strings.Contains(err.Error(), "auth.tokens-file: "+file) || !strings.Contains(err.Error(), "auth.rules-file: "+rules) {
			t.Errorf("Reload with %q = %v, want an error that names both files", bad, err)
		}
		if got := state(); got != before {
			t.Errorf("access after a failed reload = %v, want %v", got, before)
		}
	}
	if err := os.Remove(file); err != nil {
		t.Fatal(err)
	}
	overwrite(t, rules, "rules: [{principal: ann, actions: [write], namespace: a}]")
	if err := sv.Reload(); err == nil || !strings.Contains(err.Error(), "auth.tokens-file") || strings.Contains(err.Error(), "rules") {
		t.Error(err)
	}
	overwrite(t, file, sha256Hex("two")+" ann\n")
	if err := sv.Reload(); err != nil {
		t.Fatal(err)
	}
	if got := state(); got != after {
		t.Errorf("access after the reload = %v, want %v", got, after)
	}
}

// TestEmptyFiles checks that empty files revoke all tokens, including issued ones, and log a
// warning.
func TestEmptyFiles(t *testing.T) {
	t.Parallel()
	const empty = "# no credentials\n"
	tokens, clients := writeFile(t, sha256Hex("one")+" ann\n"), writeFile(t, "etl "+sha256Hex("secret")+" bob\n")
	var log strings.Builder
	s := settings.Auth{Type: settings.AuthTokens, TokensFile: tokens, ClientsFile: clients, TokenKeyFile: otherKeyFile(t), TokenLifetime: time.Hour}
	a, err := auth.Open(s, time.Now, slog.New(slog.NewTextHandler(&log, nil)))
	if err != nil {
		t.Fatal(err)
	}
	sv := newTestServer(t, a)
	_, body := sv.postForm(credentialsForm("etl", "secret"))
	issued, _ := body["access_token"].(string)
	for token, who := range map[string]string{"one": "ann", issued: "bob"} {
		if status, text, _ := sv.request(token); status != 200 || text != who {
			t.Errorf("%s: request before the revocation returned %d %s, want 200 with that principal", who, status, text)
		}
	}
	if log.String() != "" {
		t.Errorf("unexpected log output for files that contain credentials: %s", &log)
	}
	overwrite(t, tokens, empty)
	overwrite(t, clients, empty)
	if err := a.Reload(); err != nil {
		t.Fatal(err)
	}
	for _, token := range []string{"one", issued} {
		if status, text, _ := sv.request(token); status != 401 {
			t.Errorf("request with a revoked token returned %d %s, want 401", status, text)
		}
	}
	unquoted := strings.ReplaceAll(log.String(), `"`, "") // slog quotes a path with spaces
	for _, file := range []string{tokens, clients} {
		if !strings.Contains(log.String(), "level=WARN") || !strings.Contains(unquoted, "file="+file) {
			t.Errorf("want a warning that names %s; log: %s", file, &log)
		}
	}
}

func TestInvalidFiles(t *testing.T) {
	t.Parallel()
	good := sha256Hex("x") + " ann\n"
	for name, c := range map[string]struct {
		content, want string
		in            func(file string) settings.Auth
	}{
		"plain token":              {good + "s3cr3t bob\n", "line 2: ", tokensFile},
		"token without principal":  {sha256Hex("s3cr3t") + "\n", "line 1: ", tokensFile},
		"duplicate token":          {good + "\n" + good, "line 3: duplicate", tokensFile},
		"long line":                {strings.Repeat("x", 1<<17), "token too long", tokensFile},
		"plain secret":             {"etl s3cr3t ann\n", "line 1: ", clientsFile},
		"client without principal": {"etl " + sha256Hex("s3cr3t") + "\n", "line 1: ", clientsFile},
		"duplicate client":         {"etl " + good + "etl " + good, "line 2: duplicate", clientsFile},
		"client without id":        {good, "line 1: ", clientsFile},
		"no key":                   {"\n", "no key", keyFile},
		"short key":                {strings.Repeat("k", 32) + "\ns3cr3t\n", "line 2: ", keyFile},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			file := writeFile(t, c.content)
			s := c.in(file)
			if s.TokenKeyFile != "" {
				s.ClientsFile = writeFile(t, "etl "+good)
			}
			_, err := auth.Open(s, time.Now, nil)
			if err == nil || !strings.Contains(err.Error(), c.want) || !strings.Contains(err.Error(), file) || strings.Contains(err.Error(), "s3cr3t") {
				t.Errorf("got error %v, want one with %q and the file name, and without the secret", err, c.want)
			}
		})
	}
}

func tokensFile(file string) settings.Auth {
	return settings.Auth{Type: settings.AuthTokens, TokensFile: file}
}

func clientsFile(file string) settings.Auth {
	return settings.Auth{Type: settings.AuthTokens, ClientsFile: file}
}

func keyFile(file string) settings.Auth {
	return settings.Auth{Type: settings.AuthTokens, TokenKeyFile: file}
}

// FuzzFiles checks that no content of a file gives a token an empty principal.
func FuzzFiles(f *testing.F) {
	f.Add([]byte(sha256Hex("token-of-ann") + " ann"))
	f.Add([]byte("# x\n\nabc def\n"))
	f.Add([]byte("etl " + sha256Hex("token-of-ann") + " ann"))
	f.Fuzz(func(t *testing.T, content []byte) {
		file := writeFile(t, string(content))
		clients := clientsFile(file)
		clients.TokenKeyFile = otherKeyFile(t)
		for _, s := range []settings.Auth{tokensFile(file), clients} {
			if a, err := auth.Open(s, time.Now, slog.New(slog.DiscardHandler)); err != nil {
				continue
			} else if err := a.Reload(); err != nil {
				t.Error(err)
			}
			sv := open(t, s, time.Now)
			if status, text, _ := sv.request("token-of-ann"); status == http.StatusOK && strings.TrimSpace(text) == "" {
				t.Errorf("a token without a principal was accepted: %q", content)
			}
		}
	})
}

// TestTwoAuthorizationHeaders checks that the server does not choose one of two tokens: a proxy
// may have checked the other.
func TestTwoAuthorizationHeaders(t *testing.T) {
	t.Parallel()
	file := writeFile(t, sha256Hex("one")+" ann\n"+sha256Hex("two")+" bob\n")
	sv := open(t, settings.Auth{Type: settings.AuthTokens, TokensFile: file}, time.Now)
	r := httptest.NewRequest(http.MethodGet, "/", nil)
	r.Header["Authorization"] = []string{"Bearer one", "Bearer two"}
	w := httptest.NewRecorder()
	sv.handler.ServeHTTP(w, r)
	if w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(), "Authorization") {
		t.Errorf("request with two Authorization headers returned %d %s, want 400 naming the header", w.Code, w.Body)
	}
}

func TestTokenFileCommentsAndEncodings(t *testing.T) {
	t.Parallel()
	sum := sha256Hex("one")
	for content, want := range map[string]string{
		sum + " loader # nightly\n":           "loader",
		sum + " loader\t#nightly\n":           "loader",
		sum + " worker #2 # nightly\n":        "worker #2",
		sum + " c#\n":                         "c#",
		"\ufeff" + sum + " loader\r\n":        "loader",
		"# tokens\r" + sum + "\u00a0loader\r": "loader",
		sum + " caf\xe9\r\n":                  "café",
		"\xff\xfe" + strings.Join(strings.Split(sum+" loader\r\n", ""), "\x00") + "\x00": "loader",
	} {
		sv := open(t, tokensFile(writeFile(t, content)), time.Now)
		if status, got, _ := sv.request("one"); status != 200 || got != want {
			t.Errorf("with file content %q, request returned %d %q, want 200 %q", content, status, got, want)
		}
	}
}
