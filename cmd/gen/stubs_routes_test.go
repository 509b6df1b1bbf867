package main

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

// replayTest retries every keyed operation that a request can reach.
const replayTest = `package server
import ("strings"; "testing"; $API)
func TestReplay(t *testing.T) {
	baseURL := startTestServer(t, &Server{})
	for _, op := range api.Operations {
		if !op.Idempotent || strings.ContainsAny(op.Path, "?#") {
			continue
		}
		req := newKeyedRequest(t, op.Method, baseURL+samplePath(op), "")
		for _, want := range []string{"", "true"} {
			if resp, body := sendRequest(t, req); resp.StatusCode != 204 || resp.Header.Get("Idempotency-Replayed") != want {
				t.Errorf("%s: got %d %v %s", op.Path, resp.StatusCode, resp.Header, body)
			}
		}
		req.Header.Del("Authorization")
		if resp, body := sendRequest(t, req); resp.StatusCode != 401 {
			t.Errorf("%s without a token: got %d %s", op.Path, resp.StatusCode, body)
		}
	}
}`

// readOnlyTest retries a request after the middleware has stopped allowing mutations. The catalog
// has no getConfig, and the guard's subrequests still succeed.
const readOnlyTest = `package server
import ("net/http"; "net/http/httptest"; "testing"; "github.com/onceberg/onceberg/runtime"; "github.com/onceberg/onceberg/store/memory")
func TestRetryPassesMiddleware(t *testing.T) {
	records, _ := memory.New(memory.Options{})
	guard, _ := runtime.NewGuard(records, runtime.Config{})
	isReadOnly := false
	ts := httptest.NewServer(new(Server).Handler(guard, func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if isReadOnly && r.Method != "GET" {
				w.WriteHeader(403)
				return
			}
			requireTestToken(next).ServeHTTP(w, r)
		})
	}))
	defer ts.Close()
	req := newKeyedRequest(t, "POST", ts.URL+"/v1/p/namespaces", "")
	for _, want := range []int{204, 403} {
		if resp, body := sendRequest(t, req); resp.StatusCode != want {
			t.Errorf("got %d %s, want %d", resp.StatusCode, body, want)
		}
		isReadOnly = true
	}
}`

func TestStubsForUnusualPaths(t *testing.T) {
	t.Parallel()
	module := newStubsModule(t)
	mixed := []string{"/plain", "/a:cancel", "/b/:x", "/c?op=new", "/d#new", "/e/more...", "/f g/é", "/h%20i", "/j()"}
	for name, test := range map[string]struct {
		router string
		paths  []string
	}{
		"echo":         {"echo", mixed},
		"echo5":        {"echo5", mixed},
		"http":         {"http", mixed},
		"only unusual": {"http", []string{"/b/:x"}},
		"keyless":      {"http", []string{"/plain"}},
		"catalog":      {"http", []string{"/v1/{prefix}/namespaces", "/v1/b/:x"}},
	} {
		t.Run(name, func(t *testing.T) {
			spec := "openapi: 3.0.3\ninfo: {title: Paths, version: '1'}\npaths:\n"
			methods := "package server\nimport (\"context\"; $API)\n"
			for i, path := range test.paths {
				spec += fmt.Sprintf(`  %q:
    post:
      operationId: op%d
      parameters: [{name: Idempotency-Key, in: header, schema: {type: string}}]
      responses: {'204': {description: ok}}
`, path, i)
				methods += fmt.Sprintf("func (s *Server) Op%d(context.Context, api.Op%[1]dInput) error { return nil }\n", i)
			}
			if name == "keyless" {
				spec = strings.ReplaceAll(spec, "Idempotency-Key", "X-Other")
			}
			file := filepath.Join(module, name+".yaml")
			writeFile(t, file, spec)
			p := newStubsProject(t, module, "--spec", file, "--router", test.router)
			p.write(map[string]string{"server/methods.go": methods, "server/replay_test.go": replayTest})
			if name == "catalog" {
				p.write(map[string]string{"server/read_only_test.go": readOnlyTest})
			}
			checkFragments(t, p.stubs("server", "--all"), "!runtime.Middleware", "!slices.", "!defer resp.Body.Close()")
			p.wireAll()
		})
	}
	vetAndTest(t, module)
}

// mountTest is a format whose arguments are Echo's major version and its context type.
const mountTest = `package server
import ("net/http/httptest"; "testing"; "github.com/labstack/echo/%s")
func TestMount(t *testing.T) {
	for base, path := range map[string]string{"": "/payments", "/": "/payments", "/a": "/a/payments", "/a/": "/a/payments"} {
		own := func(c %s) error { return c.NoContent(204) }
		e := echo.New()
		e.GET("/ping", own)
		new(Server).Mount(e, base, nil, echo.WrapMiddleware(requireTestToken))
		e.RouteNotFound("/*", own)
		for target, want := range map[string]int{path: 401, "/ping": 204, "/unknown": 204} {
			w := httptest.NewRecorder()
			e.ServeHTTP(w, httptest.NewRequest("GET", target, nil))
			if w.Code != want {
				t.Errorf("base %%q: GET %%s = %%d, want %%d", base, target, w.Code, want)
			}
		}
	}
}`

func TestStubsMountUnderBasePaths(t *testing.T) {
	t.Parallel()
	module := newStubsModule(t)
	for router, test := range map[string]string{
		"echo":  fmt.Sprintf(mountTest, "v4", "echo.Context"),
		"echo5": fmt.Sprintf(mountTest, "v5", "*echo.Context"),
	} {
		t.Run(router, func(t *testing.T) {
			p := newStubsProject(t, module, "--spec", payments, "--router", router)
			p.stubs("server", "listPayments")
			p.write(map[string]string{"server/mount_test.go": test})
		})
	}
	vetAndTest(t, module)
}
