package runtime_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/store"
)

const tokenResponse = `{"id":1,"token":"hidden"}`

func newSignUp() *runtime.Operation {
	return &runtime.Operation{
		ID: "signUp", Method: http.MethodPost, Path: "/users", Idempotent: true, KeyHeader: keyHeader,
		Rule: &runtime.Rule{Effect: "unknown"}, CheckKey: func(string) error { return nil },
		Secrets: []runtime.Secret{{Pointer: "/token"}}, ErrorSecrets: []runtime.Secret{{Pointer: "/receipt"}},
		SecretHeaders: []string{"X-Token"}, RequestTokens: []string{"refresh_token"},
	}
}

func bearer(token string) http.Header { return http.Header{"Authorization": {"Bearer " + token}} }

// wantNoSecretIn checks that a record doesn't contain the text "hidden".
func (s *testServer) wantNoSecretIn(key string) {
	s.t.Helper()
	record := s.record(key)
	text := fmt.Sprint(record.Binding.Operation, record.Outcome.Header, string(record.Outcome.Payload))
	if strings.Contains(text, "hidden") {
		s.t.Errorf("record = %q, want no secret", text)
	}
}

// serveOnly makes op the server's only operation, behind middleware that sets a principal and a cookie.
func (s *testServer) serveOnly(op *runtime.Operation) *testServer {
	handler := s.guard.Handler(op, op.Path, s.handle)
	s.http = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Add("Set-Cookie", "theme=dark")
		if user := r.Header.Get("X-User"); user != "" {
			r = r.WithContext(runtime.WithPrincipal(r.Context(), user))
		}
		handler.ServeHTTP(w, r)
	})
	return s
}

func TestSealedResponseIsReplayedWhole(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name                       string
		status                     int
		header, value, media, body string
		isSealed                   bool
	}{
		{"field", 201, "", "", "application/json", tokenResponse, true},
		{"field of an error", 402, "", "", "application/json", tokenResponse, true},
		{"field that only errors declare", 402, "", "", "application/json", `{"receipt":"hidden"}`, true},
		{"the same field in a success", 200, "", "", "application/json", `{"receipt":"r"}`, false},
		{"error in XML", 402, "", "", "application/xml", `<receipt>hidden</receipt>`, true},
		{"form", 200, "", "", "application/x-www-form-urlencoded", "token=hidden", true},
		{"signed URL", 200, "", "", "application/json", `{"url":"https://w/a?sig=hidden"}`, true},
		{"signed Location", 201, "Location", "https://w/a?sig=hidden", "application/json", `{}`, true},
		{"redirect with a cookie", 303, "Set-Cookie", "id=hidden", "text/html", "moved", true},
		{"declared header", 200, "X-Token", "hidden", "application/json", `{}`, true},
		{"cookie", 200, "Set-Cookie", "id=hidden", "application/json", `{}`, true},
		{"undeclared setting", 200, "", "", "application/json", `{"config":{"db":{"password":"hidden"}}}`, true},
		{"ordinary settings", 200, "", "", "application/json", `{"config":{"max_tokens":"4","tokenizer":"a","token_ttl":"5m"}}`, false},
		{"group of secret settings", 200, "", "", "application/json", `{"config":{"credentials":{"pass":"hidden"}}}`, true},
		{"settings as text", 200, "", "", "application/json", `{"config":"password = hidden"}`, true},
		{"deleted cookie", 200, "Set-Cookie", "flash=; Max-Age=0", "application/json", `{}`, false},
		{"empty token", 200, "", "", "application/json", `{"token":""}`, false},
		{"empty list of tokens", 200, "", "", "application/json", `{"token":[]}`, false},
		{"no secret", 200, "", "", "application/json", `{"token":null}`, false},
		{"error in plain text", 409, "", "", "text/plain", "taken", false},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				server := newServer(t, func(w http.ResponseWriter, _ *http.Request) error {
					w.Header().Set("Content-Type", test.media)
					if test.header != "" {
						w.Header().Add(test.header, test.value)
					}
					w.WriteHeader(test.status)
					_, err := io.WriteString(w, test.body)
					return err
				}).serveOnly(newSignUp())
				r := request{path: "/users", key: newKey(), user: "ann", header: bearer("a")}
				first := server.send(r).want(test.status, test.body).Header()
				replay := server.send(r).wantReplay(test.status, test.body).Header()
				for name := range first {
					if !slices.Equal(first[name], replay[name]) {
						t.Errorf("replay's %s = %q, want %q", name, replay[name], first[name])
					}
				}
				server.wantNoSecretIn(r.key)
				if kind := server.record(r.key).Outcome.Kind; (kind == store.KindSealed) != test.isSealed {
					t.Errorf("record is %s, want sealed = %t", kind, test.isSealed)
				}
			})
		})
	}
}

func TestOtherAPIWithIcebergsNamesIsSealed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		op := newSignUp()
		op.ID, op.Path = "createNamespace", "/namespaces"
		server := newServer(t, respondWith(200, tokenResponse)).serveOnly(op)
		r := request{path: op.Path, key: newKey(), user: "ann", header: bearer("a")}
		server.send(r).want(200, tokenResponse)
		server.send(r).wantReplay(200, tokenResponse)
	})
}

func TestSealKey(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		records := newMemory(t)
		node := func(key string) *testServer {
			withKey := func(cfg *runtime.Config) { cfg.SealKey = []byte(strings.Repeat(key, 32)) }
			return newServerWithStore(t, records, respondWith(200, tokenResponse), withKey).serveOnly(newSignUp())
		}
		for _, keys := range [][2]string{{"a", "a"}, {"a", "b"}, {"a", ""}, {"", ""}} {
			r := request{path: "/users", key: newKey(), user: "ann", header: bearer("a")}
			node(keys[0]).send(r).want(200, tokenResponse)
			other := node(keys[1])
			if got := other.send(r); keys == [2]string{"a", "a"} {
				got.wantReplay(200, tokenResponse)
			} else if got.Code != 500 || !strings.Contains(other.log.String(), "Config.SealKey") {
				t.Errorf("keys %q: retry returned %d and logged %q, want 500 and the setting's name", keys, got.Code, other.log)
			}
			other.wantRuns(0)
		}
		_, err := runtime.NewGuard(records, runtime.Config{SealKey: []byte("hidden")})
		if err == nil || strings.Contains(err.Error(), "hidden") {
			t.Errorf("NewGuard with a short key = %v, want an error without the key", err)
		}
	})
}

func TestWhoGetsSealedResponse(t *testing.T) {
	t.Parallel()
	const password, token = `{"user":{"password":"tea"}}`, `{"refresh_token":"0123456789abcdef"}`
	const pin, code = `{"password":"123456"}`, `{"refresh_token":"A1B2C3"}`
	tenant, language := http.Header{"X-Tenant": {"acme"}}, http.Header{"Cookie": {"lang=en"}}
	as := func(principal string, header http.Header) request {
		return request{ctx: runtime.WithPrincipal(context.Background(), principal), header: header}
	}
	cookie := func(value string) http.Header { return http.Header{"Cookie": {value}} }
	for _, test := range []struct {
		name, key    string // the key is a UUID by default
		first, retry request
		isReplayed   bool
	}{
		{"same principal and token", "1", as("ann", bearer("a")), as("ann", bearer("a")), true},
		{"same principal, other token", "1", as("ann", bearer("a")), as("ann", bearer("b")), false},
		{"same principal, no token", "1", as("ann", bearer("a")), request{user: "ann"}, false},
		{"same session", "1", as("ann", cookie("sid=a; _ga=1")), as("ann", cookie("_ga=2; sid=a")), true},
		{"other session", "1", as("ann", cookie("sid=a")), as("ann", cookie("sid=b")), false},
		{"only a CSRF token", "1", as("ann", cookie("csrftoken=a")), as("ann", cookie("csrftoken=a")), false},
		{"new CSRF token", "1", as("ann", cookie("sid=a; csrftoken=a")), as("ann", cookie("sid=a; csrftoken=b")), true},
		{"named by a gateway", "", request{user: "ann"}, request{user: "ann"}, false},
		{"named by a gateway that forwards the token", "1", request{user: "ann", header: bearer("a")}, request{user: "ann", header: bearer("a")}, true},
		{"application as the principal", "1", as("web", http.Header{"X-Client-Id": {"web"}}), as("web", http.Header{"X-Client-Id": {"web"}}), false},
		{"shared principal", "", as("website", nil), as("website", nil), false},
		{"shared principal that the retry names", "", as("website", nil), request{user: "website"}, false},
		{"shared principal and a cookie", "", as("website", language), as("website", language), false},
		{"tenant as the principal", "", as("acme", tenant), as("acme", tenant), false},
		{"guest with a spent token", "1", as("guest", bearer("a")), as("guest", bearer("a")), false},
		{"other principal", "", request{user: "ann"}, request{user: "bob"}, false},
		{"principal for an anonymous record", "", request{}, request{user: "bob"}, false},
		{"same token", "", request{header: bearer("a")}, request{header: bearer("a")}, true},
		{"same token and a guessable key", "1", request{header: bearer("a")}, request{header: bearer("a")}, false},
		{"other token", "", request{header: bearer("a")}, request{header: bearer("b")}, false},
		{"only a tenant", "", request{header: tenant}, request{header: tenant}, false},
		{"only an undeclared cookie", "", request{header: language}, request{header: language}, false},
		{"only the key", "", request{}, request{}, false},
		{"same password", "1", request{body: password}, request{body: password}, true},
		{"other password", "1", request{body: password}, request{body: `{"user":{"password":"coffee"}}`}, false},
		{"numeric password", "", request{body: pin}, request{body: pin}, false},
		{"one-time code", "", request{body: code}, request{body: code}, false},
		{"refresh", "", request{body: token}, request{body: token}, true},
		{"refresh with a guessable key", "1", request{body: token}, request{body: token}, false},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			allow := func(context.Context, *runtime.Request) error { return nil }
			for _, authorize := range []func(context.Context, *runtime.Request) error{nil, allow} {
				synctest.Test(t, func(t *testing.T) {
					op := newSignUp()
					if test.first.body == password || test.first.body == pin {
						op.Passwords = []string{"password"}
					}
					withHook := func(cfg *runtime.Config) { cfg.Authorize = authorize }
					server := newServer(t, respondWith(200, tokenResponse), withHook).serveOnly(op)
					key := test.key
					if key == "" {
						key = newKey()
					}
					test.first.path, test.first.key, test.retry.path, test.retry.key = op.Path, key, op.Path, key
					server.send(test.first).want(200, tokenResponse)
					if got := server.send(test.retry); test.isReplayed {
						got.wantReplay(200, tokenResponse)
					} else if got.Code < 400 || strings.Contains(got.Body.String(), "hidden") {
						t.Errorf("retry returned %d %q, want an error", got.Code, got.Body)
					}
					server.wantRuns(1)
				})
			}
		})
	}
}

func TestPasswordHasSlowSaltedHash(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		records, op := newMemory(t), newSignUp()
		op.Passwords = []string{"password"}
		server := newServerWithStore(t, records, respondWith(200, `{}`)).serveOnly(op)
		earlier := newServerWithStore(t, records, respondWith(200, `{}`)).serveOnly(newSignUp())
		hashes := map[store.Hash]bool{}
		for _, writer := range []*testServer{server, server, earlier} {
			r := request{path: op.Path, key: newKey(), body: `{"password":"tea"}`}
			writer.send(r).want(200, `{}`)
			hashes[server.record(r.key).Binding.Request] = true
			server.send(r).wantReplay(200, `{}`)
			if got := earlier.send(r); writer == server && got.Code != 500 {
				t.Errorf("retry on a node without Passwords returned %d, want 500", got.Code)
			}
			r.body = `{"password":"coffee"}`
			server.send(r).wantError(422, runtime.TypeKeyReused)
		}
		if len(hashes) != 3 {
			t.Errorf("3 records of one request have %d different hashes, want 3", len(hashes))
		}
		server.wantRuns(2)
		earlier.wantRuns(1)
	})
}

func TestCookieSetAheadOfGuardIsNotSealed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		op := newSignUp()
		server := newServer(t, respondWith(200, `{}`)).serveOnly(op)
		mux := http.NewServeMux()
		mux.Handle("/", server.http)
		server.http = runtime.Protect(mux, server.guard, op)
		r := request{path: op.Path, key: newKey()}
		server.send(r).want(200, `{}`)
		if got := server.send(r).wantReplay(200, `{}`).Header()["Set-Cookie"]; len(got) != 1 {
			t.Errorf("replay's cookies = %q, want only the middleware's new one", got)
		}
	})
}

func TestRenewedCookieIsNotSealed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := newServer(t, func(w http.ResponseWriter, _ *http.Request) error {
			w.Header().Add("Set-Cookie", "csrf=same; Max-Age=60")
			w.WriteHeader(http.StatusNoContent)
			return nil
		}).serveOnly(newSignUp())
		for cookie, isSealed := range map[string]bool{"csrf=same": false, "csrf=old": true, "other=same": true} {
			r := request{path: "/users", key: newKey(), user: "ann", header: http.Header{"Cookie": {cookie}}}
			server.send(r).want(204, "")
			if kind := server.record(r.key).Outcome.Kind; (kind == store.KindSealed) != isSealed {
				t.Errorf("with cookie %s, the record is %s, want sealed = %t", cookie, kind, isSealed)
			}
		}
	})
}

// databaseStore looks like a SQL store to the guard.
type databaseStore struct{ store.Store }

func (databaseStore) IsOutage(context.Context, error) bool { return false }

func TestRandomSealKeyIsLoggedOnce(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		isDurable bool
		key       string
		want      int
	}{"durable": {true, "", 1}, "durable with a key": {true, strings.Repeat("k", 32), 0}, "in memory": {false, "", 0}} {
		synctest.Test(t, func(t *testing.T) {
			var records store.Store = newMemory(t)
			if test.isDurable {
				records = databaseStore{records}
			}
			withKey := func(cfg *runtime.Config) { cfg.SealKey = []byte(test.key) }
			server := newServerWithStore(t, records, respondWith(200, tokenResponse), withKey).serveOnly(newSignUp())
			for range 2 {
				server.send(request{path: "/users", key: newKey(), user: "ann", header: bearer("a")}).want(200, tokenResponse)
			}
			if got := strings.Count(server.log.String(), "Config.SealKey"); got != test.want {
				t.Errorf("%s: logged SealKey %d times, want %d", name, got, test.want)
			}
		})
	}
}

func TestSecretInPathIsNotStored(t *testing.T) {
	t.Parallel()
	for _, isPassword := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			op := newSignUp()
			op.Path, op.RequestTokens = "/invitations/{code}", []string{"code"}
			if isPassword {
				op.Passwords, op.RequestTokens = op.RequestTokens, nil
			}
			server := newServer(t, respondWith(200, `{}`))
			handle := func(w http.ResponseWriter, r *http.Request) { _ = server.handle(w, r) }
			server.http = runtime.Middleware(server.guard, []*runtime.Operation{op})(http.HandlerFunc(handle))
			r := request{path: "/a/invitations/hidden", key: newKey()}
			server.send(r).want(200, `{}`)
			server.wantNoSecretIn(r.key)
			r.path = "/a/invitations/hidde%6E"
			server.send(r).wantReplay(200, `{}`)
			for _, r.path = range []string{"/a/invitations/other", "/b/invitations/hidden"} {
				server.send(r).wantError(422, runtime.TypeKeyReused)
			}
			server.wantRuns(1)
		})
	}
}

func TestEchoedPasswordIsSealed(t *testing.T) {
	t.Parallel()
	const multipart = "--b\r\nContent-Disposition: form-data; name=password\r\n\r\nhidden+<\r\n--b--\r\n"
	for _, test := range []struct{ media, body, rejection string }{
		{"application/json", `{"password":"hidden+<"}`, `{"message":"hidden+\u003c is too short"}`},
		{"application/x-www-form-urlencoded", "password=hidden%2B%3C", `{"form":"<input value='hidden&#43;&lt;'>"}`},
		{"multipart/form-data; boundary=b", multipart, `{"next":"/again?password=hidden%2B%3C"}`},
	} {
		synctest.Test(t, func(t *testing.T) {
			op := newSignUp()
			op.Passwords = []string{"password"}
			server := newServer(t, respondWith(400, test.rejection)).serveOnly(op)
			r := request{path: op.Path, key: newKey(), body: test.body, header: http.Header{"Content-Type": {test.media}}}
			server.send(r).want(400, test.rejection)
			server.wantNoSecretIn(r.key)
			server.send(r).wantReplay(400, test.rejection)
		})
	}
}
