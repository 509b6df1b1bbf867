package runtime_test

import (
	"compress/gzip"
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
	text := fmt.Sprint(record.Binding.Operation, record.Audit, record.Outcome.Header, string(record.Outcome.Payload))
	if strings.Contains(text, "hidden") {
		s.t.Errorf("record = %q, want no secret", text)
	}
}

// serveOnly makes op the server's only operation, behind middleware that sets a principal and a cookie.
func (s *testServer) serveOnly(op *runtime.Operation) *testServer {
	handler := s.guard.Handler(op, op.Path, s.handle)
	s.http = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Add("Set-Cookie", "theme=dark")
		w.Header().Add("Vary", "Origin")
		if user := r.Header.Get("X-User"); user != "" {
			r = r.WithContext(runtime.WithPrincipal(r.Context(), user))
		}
		handler.ServeHTTP(w, r)
	})
	return s
}

func TestSealedResponseIsReplayedWhole(t *testing.T) {
	t.Parallel()
	const json = "application/json"
	// What the same user gets with a refreshed token.
	const whole, withoutHeader, nothing = 0, 1, 2
	for _, test := range []struct {
		name                       string
		status                     int
		header, value, media, body string
		refreshed                  int
	}{
		{"field", 201, "", "", json, tokenResponse, nothing},
		{"field of an error", 402, "", "", json, tokenResponse, nothing},
		{"error as a form", 402, "", "", "application/x-www-form-urlencoded", "error=card&receipt=hidden", nothing},
		{"error as YAML", 402, "", "", "application/yaml", "receipt: hidden", nothing},
		{"field that only an error declares", 402, "", "", json, `{"receipt":"hidden"}`, nothing},
		{"error as text", 400, "", "", "text/plain", "want token=...", whole},
		{"form", 200, "", "", "application/x-www-form-urlencoded", "token=hidden", nothing},
		{"signed URL", 200, "", "", json, `{"url":"https://w/a?sig=hidden"}`, nothing},
		{"URL with a password", 200, "", "", json, `{"db":"postgres://ann:hidden@db"}`, nothing},
		{"signed Location", 201, "Location", "https://w/a?sig=hidden", json, `{}`, nothing},
		{"Location with a token", 303, "Location", "/in?token=hidden", json, `{}`, nothing},
		{"Location with a cursor", 303, "Location", "/pets?page_token=hidden-0123456789", json, `{}`, whole},
		{"declared header", 200, "X-Token", "hidden", json, `{}`, nothing},
		{"renewed token", 204, "X-Auth-Token", "hidden-1", "", "", withoutHeader},
		{"long value under any name", 200, "X-Ticket", "hidden-0123456789", json, `{}`, withoutHeader},
		{"URL with a token", 200, "Content-Location", "/in?token=hidden-1", json, `{}`, withoutHeader},
		{"job's address", 202, "Operation-Location", "/jobs/hidden-0123456789", json, `{}`, whole},
		{"envelope", 200, "", "", json, `{"data":[{"accessToken":"hidden-1"}]}`, nothing},
		{"envelope of an error", 402, "", "", json, `{"error":{"client_secret":"hidden-1"}}`, nothing},
		{"list", 200, "", "", json, `{"recovery_codes":["hidden-1"]}`, nothing},
		{"cookie", 303, "Set-Cookie", "session=hidden", json, `{}`, withoutHeader},
		{"CSRF header", 200, "X-Csrf-Token", "hidden-1", json, `{}`, withoutHeader},
		{"header of an error", 409, "X-Token", "hidden", "text/plain", "taken", withoutHeader},
		{"deleted cookie", 200, "Set-Cookie", "flash=; Max-Age=0", json, `{}`, whole},
		{"unusual names", 200, "X-Job", "hidden \xff", json, `{"voucher":"hidden"}`, whole},
		{"CORS", 200, "Access-Control-Allow-Credentials", "true", json, `{}`, whole},
		{"quota", 200, "X-Remaining-Tokens", "100000000", json, `{}`, whole},
		{"header that middleware has set", 200, "Vary", "Accept", json, `{}`, whole},
		{"cursor and enum", 200, "", "", json, `{"next_page_token":"0123456789","pay_token":"ethereum","PaginationToken":"0123456789"}`, whole},
		{"masked values", 200, "", "", json, `{"password":"********","api_key":"[REDACTED]","db":"postgres://ann:****@db"}`, whole},
		{"error code for a field", 400, "", "", json, `{"errors":{"password":["too_short"]}}`, whole},
		{"config", 200, "", "", json, `{"config":{"headers":{"Authorization":"Bearer hidden-0123456789"}}}`, nothing},
		{"plain config", 200, "", "", json, `{"config":{"tokenizer":"bert-base-uncased","secret_name":"db-credentials-2027"}}`, whole},
		{"password of letters", 200, "", "", json, `{"password":"hiddenword"}`, nothing},
		{"error about a field", 400, "", "", json, `{"errors":{"password":["is too short"]}}`, whole},
		{"empty token", 200, "", "", json, `{"token":""}`, whole},
		{"large body", 200, "", "", json, `{"text":"` + strings.Repeat("hidden", 1000) + `"}`, whole},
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
					_, _ = io.WriteString(w, test.body)
					return nil
				}).serveOnly(newSignUp())
				r := request{path: "/users", key: newKey(), user: "ann", header: bearer("a")}
				first := server.send(r).want(test.status, test.body).Header()
				wantHeader := func(replay http.Header) {
					for name := range first {
						if !slices.Equal(first[name], replay[name]) {
							t.Errorf("replay's %s = %q, want %q", name, replay[name], first[name])
						}
					}
				}
				wantHeader(server.send(r).wantReplay(test.status, test.body).Header())
				server.wantNoSecretIn(r.key)
				if o := server.record(r.key).Outcome; o.Kind != store.KindSealed || len(o.Header) != 1 || len(o.Payload) > 1000 {
					t.Errorf("record is %s with header %v and %d bytes, want it sealed and compressed", o.Kind, o.Header, len(o.Payload))
				}

				r.header = bearer("b")
				if got := server.send(r); test.refreshed == nothing {
					if got.Code != 500 || strings.Contains(fmt.Sprint(got.Header(), got.Body), "hidden") {
						t.Errorf("retry with another token returned %d %q, want 500", got.Code, got.Body)
					}
				} else if header := got.wantReplay(test.status, test.body).Header(); test.refreshed == whole {
					wantHeader(header)
				} else if strings.Contains(fmt.Sprint(header), "hidden") {
					t.Errorf("retry with another token got the header %v", header)
				}
				server.wantRuns(1)
			})
		})
	}
}

func TestErrorKeepsSignatureOnlyWithProof(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const body = "cannot read https://w/a?sig=hidden"
		server := newServer(t, func(w http.ResponseWriter, _ *http.Request) error {
			w.Header().Set("Content-Type", "text/plain")
			w.WriteHeader(http.StatusBadRequest)
			_, err := io.WriteString(w, body)
			return err
		}).serveOnly(newSignUp())
		r := request{path: "/users", key: newKey(), user: "ann", header: bearer("a")}
		server.send(r).want(400, body)
		server.send(r).wantReplay(400, body)
		r.header = bearer("b")
		server.send(r).wantReplay(400, strings.Replace(body, "hidden", "REMOVED", 1))
	})
}

func TestEchoedValueNeedsNoProof(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		query, sent, body string
		status, want      int
	}{
		{"", `{"token":"hidden-1"}`, `{"token":"hidden-1"}`, 200, 200},
		{"", `{"source":"hidden-1"}`, `{"card":{"token":"hidden-1"}}`, 402, 402},
		{"", `{"a":"hidden-1"}`, `{"refresh_token":"hidden-1","access_token":"hidden-2"}`, 200, 500},
		{"", `{"a":"hidden-1"}`, `{"recovery_codes":["hidden-1","hidden-2"]}`, 200, 500},
		{"", `{"a":"hidden-1"}`, `{"token":"hidden-1","url":"https://w/a?sig=hidden"}`, 402, 500},
		{"", `{"grant_type":"refresh_token"}`, `{"refresh_token" : "hidden-1"}`, 200, 500},
		{"?key=hidden-1", `{}`, `{"token":"hidden-1"}`, 200, 500},
	} {
		synctest.Test(t, func(t *testing.T) {
			op := newSignUp()
			op.Credentials = []runtime.RequestField{{In: "query", Name: "key"}}
			server := newServer(t, respondWith(test.status, test.body)).serveOnly(op)
			r := request{path: op.Path + test.query, key: newKey(), user: "ann", body: test.sent}
			server.send(r).want(test.status, test.body)
			server.wantNoSecretIn(r.key)
			r.path = op.Path + "?key=other"
			if got := server.send(r); got.Code != test.want || (got.Body.String() == test.body) != (test.want != 500) {
				t.Errorf("%+v: retry returned %d %s", test, got.Code, got.Body)
			}
		})
	}
}

func TestSummaryIsSealed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		withReplay := func(cfg *runtime.Config) {
			cfg.Replay = func(_ context.Context, _ *runtime.Request, summary []byte) (any, error) { return len(summary), nil }
		}
		server := newServer(t, func(w http.ResponseWriter, r *http.Request) error {
			runtime.Summarize(r.Context(), []byte("hidden"))
			w.Header().Set("X-Job", "hidden")
			w.Header().Set("X-Token", "old")
			return respondWith(200, tokenResponse)(w, r)
		}, withReplay).serveOnly(newSignUp())
		r := request{path: "/users", key: newKey(), user: "ann", header: bearer("a")}
		server.send(r).want(200, tokenResponse)
		server.wantNoSecretIn(r.key)
		if got := server.send(r).wantReplay(200, "6\n").Header(); got.Get("X-Job") == "" || got.Get("X-Token") != "" {
			t.Errorf("replay's header = %v, want X-Job but not X-Token", got)
		}
	})
}

func TestNonIcebergAPIWithIcebergsNamesIsSealed(t *testing.T) {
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
			if got := other.send(r); keys[0] == keys[1] {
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
	const counter = "sign-up-00000001" // long enough to be accepted, but not random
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
		{"guest with a spent token", counter, as("guest", bearer("a")), as("guest", bearer("a")), false},
		{"other principal", "", request{user: "ann"}, request{user: "bob"}, false},
		{"principal for an anonymous record", "", request{}, request{user: "bob"}, false},
		{"same token", "", request{header: bearer("a")}, request{header: bearer("a")}, true},
		{"same token and a guessable key", counter, request{header: bearer("a")}, request{header: bearer("a")}, false},
		{"other token", "", request{header: bearer("a")}, request{header: bearer("b")}, false},
		{"only a tenant", "", request{header: tenant}, request{header: tenant}, false},
		{"only an undeclared cookie", "", request{header: language}, request{header: language}, false},
		{"only the key", "", request{}, request{}, false},
		{"same password", "1", request{body: password}, request{body: password}, true},
		{"undeclared password", "1", request{body: `{"password":"tea"}`}, request{body: `{"password":"tea"}`}, true},
		{"abbreviated password", "", request{body: `{"pass":"tea"}`}, request{body: `{"pass":"tea"}`}, true},
		{"day pass and a guessable key", counter, request{body: `{"pass":"day"}`}, request{body: `{"pass":"day"}`}, false},
		{"other password", "1", request{body: password}, request{body: `{"user":{"password":"coffee"}}`}, false},
		{"numeric password", "", request{body: pin}, request{body: pin}, false},
		{"one-time code", "", request{body: code}, request{body: code}, false},
		{"refresh", "", request{body: token}, request{body: token}, true},
		{"refresh with a guessable key", counter, request{body: token}, request{body: token}, false},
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

func TestRecordConfirmsNoGuess(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		header := http.Header{"X-Tenant": {"acme"}, "Authorization": {"Bearer a"}}
		r := request{path: "/users", key: newKey(), body: `{"word":"tea"}`, header: header}
		seen := map[string]bool{}
		for _, key := range []string{"a", "b"} {
			withKey := func(cfg *runtime.Config) { cfg.SealKey = []byte(strings.Repeat(key, 32)) }
			server := newServer(t, respondWith(200, `{}`), withKey).serveOnly(newSignUp())
			server.send(r).want(200, `{}`)
			server.send(r).wantReplay(200, `{}`)
			record := server.record(r.key)
			_, tenant, _ := strings.Cut(record.Binding.Operation, "tenant=")
			for _, digest := range []string{record.Binding.Request.String(), tenant, record.Audit} {
				if digest == "" || seen[digest] {
					t.Errorf("digest %q doesn't depend on the SealKey", digest)
				}
				seen[digest] = true
			}
			server.send(request{path: r.path, key: r.key, body: `{"word":"coffee"}`, header: header}).wantError(422, runtime.TypeKeyReused)
			server.send(request{path: r.path, key: r.key, body: r.body, header: bearer("a")}).wantError(422, runtime.TypeKeyReused)
		}
	})
}

func TestLostAttemptUnderAnotherSealKey(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		records, r := newMemory(t), request{path: "/users", key: newKey()}
		node := func(key string) *testServer {
			return newServerWithStore(t, records, respondWith(502, `{}`), func(cfg *runtime.Config) {
				cfg.SealKey = []byte(strings.Repeat(key, 32))
				cfg.RefuseRerun = func(context.Context, *runtime.Request) bool { return false }
			}).serveOnly(newSignUp())
		}
		node("a").send(r)
		other := node("b")
		if got := other.send(r); got.Code != 500 || !strings.Contains(other.log.String(), "Config.SealKey") {
			t.Errorf("retry returned %d and logged %q, want 500 and the setting's name", got.Code, other.log)
		}
		other.wantRuns(0)
	})
}

func TestCookieSetAheadOfGuardIsNotStored(t *testing.T) {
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

func TestCookieWithoutProof(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		user, sent, set string
		isDeclared      bool
		want            int
	}{
		{"", "", "lang=hidden", false, 204},
		{"", "", "_csrf=hidden; HttpOnly", false, 204},
		{"", "sid=hidden", "sid=hidden; Max-Age=60", false, 204},
		{"", "", "sid=hidden", false, 500},
		{"guest", "", "app=hidden; HttpOnly", false, 500},
		{"ann", "", "sid=hidden; HttpOnly", false, 204},
		{"ann", "", "role=hidden", true, 500},
	} {
		synctest.Test(t, func(t *testing.T) {
			op := newSignUp()
			if test.isDeclared {
				op.SecretHeaders = []string{"Set-Cookie"}
			}
			server := newServer(t, func(w http.ResponseWriter, _ *http.Request) error {
				w.Header().Add("Set-Cookie", test.set)
				w.WriteHeader(http.StatusNoContent)
				return nil
			}).serveOnly(op)
			r := request{path: "/users", key: newKey(), user: test.user, header: http.Header{"Cookie": {test.sent}}}
			server.send(r).want(204, "")
			if got := server.send(r); got.Code != test.want || strings.Contains(fmt.Sprint(got.Header()), "hidden") {
				t.Errorf("%+v: retry returned %d with %v, want no cookie", test, got.Code, got.Header())
			}
		})
	}
}

func TestTokenHeaderForGuestNeedsProof(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]int{"X-Auth-Token": 500, "X-Ticket": 204} {
		synctest.Test(t, func(t *testing.T) {
			server := newServer(t, func(w http.ResponseWriter, _ *http.Request) error {
				w.Header().Set(name, "hidden-0123456789")
				w.WriteHeader(http.StatusNoContent)
				return nil
			}).serveOnly(newSignUp())
			r := request{path: "/users", key: newKey()}
			server.send(r).want(204, "")
			if got := server.send(r); got.Code != want || got.Header().Get(name) != "" {
				t.Errorf("%s: retry returned %d with %v, want %d without it", name, got.Code, got.Header(), want)
			}
		})
	}
}

// lastingStore may outlive the process, for all the guard knows.
type lastingStore struct{ store.Store }

func TestSealKeyIsRequired(t *testing.T) {
	t.Parallel()
	addition := newSignUp()
	addition.CheckKey, addition.Passwords = nil, []string{"password"}
	for name, test := range map[string]struct {
		records   store.Store
		cfg       runtime.Config
		op        *runtime.Operation
		isRefused bool
	}{
		"no key":   {lastingStore{newMemory(t)}, runtime.Config{}, newSignUp(), true},
		"key":      {lastingStore{newMemory(t)}, runtime.Config{SealKey: make([]byte, 32)}, newSignUp(), false},
		"volatile": {lastingStore{newMemory(t)}, runtime.Config{Volatile: true}, newSignUp(), false},
		"addition": {lastingStore{newMemory(t)}, runtime.Config{}, addition, false},
		"memory":   {newMemory(t), runtime.Config{}, newSignUp(), false},
		"no store": {nil, runtime.Config{}, newSignUp(), false},
	} {
		guard, err := runtime.NewGuard(test.records, test.cfg)
		if err != nil {
			t.Fatal(err)
		}
		for _, install := range []func(){
			func() { guard.Handler(test.op, test.op.Path, respondWith(200, `{}`)) },
			func() { runtime.Middleware(guard, []*runtime.Operation{test.op}) },
		} {
			func() {
				defer func() {
					if got := fmt.Sprint(recover()); strings.Contains(got, "openssl rand") != test.isRefused {
						t.Errorf("%s: panic = %s, want refused = %t", name, got, test.isRefused)
					}
				}()
				install()
			}()
		}
	}
}

func TestAdditionWithoutSealKeyWarnsOnce(t *testing.T) {
	t.Parallel()
	for body, want := range map[string]int{tokenResponse: 1, `{"id":1}`: 0} {
		synctest.Test(t, func(t *testing.T) {
			op := newSignUp()
			op.CheckKey = nil
			server := newServerWithStore(t, lastingStore{newMemory(t)}, respondWith(200, body)).serveOnly(op)
			for range 2 {
				server.send(request{path: op.Path, key: newKey(), user: "ann", header: bearer("a")}).want(200, body)
			}
			if got := strings.Count(server.log.String(), "Config.SealKey"); got != want {
				t.Errorf("response %s logged %d warnings, want %d", body, got, want)
			}
		})
	}
}

func TestAdditionIsSealedOnlyWithSecret(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		passwords []string
		body      string
		isSealed  bool
	}{{nil, `{"id":1}`, false}, {nil, tokenResponse, true}, {[]string{"password"}, `{"note":"hidden"}`, true}} {
		synctest.Test(t, func(t *testing.T) {
			op := newSignUp()
			op.CheckKey, op.Passwords = nil, test.passwords
			server := newServer(t, respondWith(200, test.body)).serveOnly(op)
			r := request{path: op.Path, key: newKey(), user: "ann", header: bearer("a")}
			server.send(r).want(200, test.body)
			server.send(r).wantReplay(200, test.body)
			server.wantNoSecretIn(r.key)
			if kind := server.record(r.key).Outcome.Kind; (kind == store.KindSealed) != test.isSealed {
				t.Errorf("%+v: record is %s", test, kind)
			}
		})
	}
}

func TestAdditionReplaysItsCookie(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		op := newSignUp()
		op.CheckKey = nil
		server := newServer(t, func(w http.ResponseWriter, r *http.Request) error {
			w.Header().Add("Set-Cookie", "session=hidden")
			return respondWith(200, `{}`)(w, r)
		}).serveOnly(op)
		r := request{path: op.Path, key: newKey(), user: "ann", header: bearer("a")}
		server.send(r).want(200, `{}`)
		server.wantNoSecretIn(r.key)
		if got := server.send(r).wantReplay(200, `{}`).Header()["Set-Cookie"]; !slices.Contains(got, "session=hidden") {
			t.Errorf("replay's cookies = %q, want the session", got)
		}
	})
}

func TestSealedReplayDescribesItsOwnBody(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := newServer(t, func(w http.ResponseWriter, _ *http.Request) error {
			w.Header()["Content-Type"] = nil // keeps net/http from sniffing one
			w.Header().Set("Content-Encoding", "gzip")
			w.Header().Set("Content-Digest", "sha-256=:of the compressed bytes:")
			compressed := gzip.NewWriter(w)
			_, _ = io.WriteString(compressed, "<html>")
			return compressed.Close()
		}).serveOnly(newSignUp())
		r := request{path: "/users", key: newKey(), user: "ann", header: bearer("a")}
		server.send(r)
		header := server.send(r).wantReplay(200, "<html>").Header()
		if values, isSet := header["Content-Type"]; !isSet || len(values) > 0 || header.Get("Content-Digest") != "" {
			t.Errorf("replay's header = %v, want a suppressed Content-Type and no digest", header)
		}
	})
}

func TestAdditionStoresNoTokenFromLocation(t *testing.T) {
	t.Parallel()
	for sent, want := range map[string]int{`{}`: 500, `{"card":"hidden"}`: 303} {
		synctest.Test(t, func(t *testing.T) {
			op := newSignUp()
			op.CheckKey = nil
			server := newServer(t, func(w http.ResponseWriter, r *http.Request) error {
				http.Redirect(w, r, "/in?token=hidden", http.StatusSeeOther)
				return nil
			}).serveOnly(op)
			r := request{path: op.Path, key: newKey(), user: "ann", body: sent}
			server.send(r).want(303, "")
			server.wantNoSecretIn(r.key)
			if got := server.send(r); got.Code != want || (got.Header().Get("Location") != "") != (want == 303) {
				t.Errorf("request %s: retry returned %d with %v, want %d", sent, got.Code, got.Header(), want)
			}
		})
	}
}

func TestSecretInPathIsNotStored(t *testing.T) {
	t.Parallel()
	for _, isAddition := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			op := newSignUp()
			op.Path = "/invitations/{code}"
			if isAddition {
				op.CheckKey, op.RequestTokens = nil, []string{"code"}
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
