package routing

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/codec"
)

func TestLiteralSegmentEncodings(t *testing.T) {
	t.Parallel()
	for template, paths := range map[string][]string{
		"/café/{id}":      {"/caf%C3%A9/7", "/caf%c3%a9/7", "/café/7", "/caf%C3%A9/a%2Fb"},
		"/caf%C3%A9/{id}": {"/caf%C3%A9/7", "/caf%C3%A9/a%2Fb"},
		"/a b/é/{id}":     {"/a%20b/%C3%A9/7", "/a%20b/%c3%a9/a%40b"},
		"/{id} é":         {"/7%20%C3%A9", "/a%2Fb%20%c3%a9"},
		"/100%/{id}":      {"/100%25/7", "/100%25/a%2Fb"},
		"/a|b/{id}":       {"/a|b/7", "/a%7Cb/7"},
		"/c++/{id}":       {"/c++/7"},
		"/a%2Fb/{id}":     {"/a%2Fb/7"},
		"/":               {"/"},
		"/a//b":           {"/a//b"},
		"/a/../b":         {"/a/../b"},
		`/a\:b`:           {"/a%5C:b"},
		"/f({id})":        {"/f(7)", "/f(a%20b)"},
		"/a;b/[c]/$d":     {"/a;b/[c]/$d"},
		"/b/:x":           {"/b/:x"},
		"/b/{rest...}":    {"/b/7"},
	} {
		a := mustGenerate(t, "POST "+template)
		servers := map[string]*server{}
		for _, u := range allSetups() {
			servers[fmt.Sprintf("%+v", u)] = u.start(t, a)
		}
		own := &server{}
		own.Handler = runtime.Middleware(newGuard(t, runtime.Config{}), a.operations)(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodPost {
				own.calls = append(own.calls, a.operations[0].Endpoint())
			}
			w.WriteHeader(http.StatusNoContent)
		}))
		servers["handwritten handler"] = own

		for name, s := range servers {
			for _, path := range paths {
				key := newKey()
				_, first := s.send("POST", path, key)
				w, second := s.send("POST", path, key)
				if first == "" || second != "" || w.Code != http.StatusNoContent {
					t.Errorf("%s: POST %s for %s called [%s], then [%s] with status %d; want one call and a replayed 204", name, path, template, first, second, w.Code)
				}
			}
		}
	}
}

func TestEncodedRequestsKeepTheirFunction(t *testing.T) {
	t.Parallel()
	for _, test := range []struct{ router, literal, path string }{
		{"http", "/é", "/%C3%A9"},
		{"http", "/{id}-é", "/7-%C3%A9"},
		{"http", "/a:b", "/a%3Ab"},
		{"echo", "/a%20b", "/a%20b"},
		{"echo", "/é", "/%c3%a9"},
	} {
		s := (&setup{Router: test.router}).start(t, mustGenerate(t, "GET "+test.literal, "GET /{name}"))
		if _, call := s.send("GET", test.path, ""); !strings.HasPrefix(call, "GET /{name}") {
			t.Errorf("case %+v: GET called [%s], want GET /{name}", test, call)
		}
	}
}

// Echo v4 adds the missing slash, so such specs may be in use. Other setups must at least start.
func TestPathWithoutLeadingSlash(t *testing.T) {
	t.Parallel()
	for _, path := range []string{"orders", "orders/{id}"} {
		a := mustGenerate(t, "POST "+path)
		for _, u := range allSetups() {
			s := u.start(t, a)
			if u.Router != "echo" || u.Base != "" {
				continue
			}
			var values []string
			if strings.Contains(path, "{id}") {
				values = []string{"7"}
			}
			if problem := s.check("POST", "/"+strings.Replace(path, "{id}", "7", 1), []string{describeCall(a.operations[0], values)}); problem != "" {
				t.Errorf("setup %+v: POST %s: %s", u, path, problem)
			}
		}

		other := &server{Handler: runtime.Middleware(newGuard(t, runtime.Config{}), a.operations)(http.NotFoundHandler())}
		if w, _ := other.send("POST", "/users/7", ""); w.Code != http.StatusNotFound {
			t.Errorf("the guard took another route for %s: %d %s", path, w.Code, w.Body)
		}
	}
}

// If the two disagreed, both would reserve the key, each for its own operation.
func TestMiddlewareAgreesWithTheRouter(t *testing.T) {
	t.Parallel()
	for _, test := range []struct{ other, want, path, values string }{
		{"/{kind}/b/c", "/a/{x}/{y}", "/a/b/c", `["b" "c"]`},
		{"/v1/{prefix}/things", "/v1/things", "/v1/things", "[]"},
		{"/prefixes/{prefix}", "/prefixes", "/prefixes", "[]"},
		{"/jobs/{id}", "/jobs/{prefix}/{id}:cancel", "/jobs/7:cancel", `["7"]`},
	} {
		s := (&setup{Router: "http", Middleware: true, Authorize: true}).start(t, mustGenerate(t, "POST "+test.other, "POST "+test.want))
		if problem := s.check("POST", test.path, []string{"POST " + test.want + " " + test.values}); problem != "" {
			t.Errorf("POST %s was routed incorrectly: %s", test.path, problem)
		}
	}
}

func TestWarnings(t *testing.T) {
	t.Parallel()
	for _, test := range []struct{ router, endpoints, want string }{
		{"echo", "POST /jobs/{id}:cancel,POST /{kind}/{id}", "may not reach op1, because routers try /jobs/{id}:cancel first"},
		{"echo", "POST /é,POST /{id}", "may not reach op0, because its path needs percent-encoding and overlaps /{id}"},
		{"echo", "POST /%7Bid%7D", "may not reach op0, because Echo can't match %7B"},
		{"echo", "POST /{db:id}", "may not reach op0, because Echo can't match a parameter of /{db:id}"},
		{"echo", "POST orders", "may not reach op0, because its path doesn't start with a slash"},
		{"echo", "POST /x,POST /{a}/{b}", "may mistake op0 for op1, because under a base path, /{a}/{b} also matches"},
		{"none", "GET /{tenant}/users/{id},GET /users/{id}", "may mistake op1 for op0"},
		{"http", "POST /a/{prefix}/b,POST /{x}/{y}/{z}", "with some prefixes, Middleware and Protect may mistake op0 for op1"},
		{"http", "GET /{bucket}/{prefix},POST /{prefix}/b", "may misread the path parameters of op0, op1,"},
		{"none", "POST /things/:id", "write a parameter as {name}"},

		{"echo", "POST /jobs/{id}:cancel,POST /jobs/{id},POST /{kind}/{id}", ""},
		{"echo", "POST /jobs/{id}:cancel,POST /{kind}/{id}:cancel,GET /{kind}/{id}", ""},
		{"echo", "POST /jobs/{id}.json,POST /{kind}/all.json", ""},
		{"echo", "POST /api/invoices/{id},POST /api/{kind}/{id}/notes", ""},
		{"echo", "POST /é/{id},POST /é/new,GET /{kind}/{id},POST /{id}", ""},
		{"echo", "POST /things/:batch", ""},
		{"echo", "POST /api/x,POST /api/{a}/{b},GET /{a}/{b}/{c}", ""},
		{"echo", "POST /users,POST /orgs/{org}/users,POST /{org}/teams", ""},
		{"echo", "POST /v1/things,POST /v1/{prefix}/things", ""},
		{"echo", "POST /prefixes,POST /prefixes/{prefix}", ""},
		{"none", "POST /jobs/{id}:cancel,POST /{kind}/{id}", ""},
	} {
		a, err := generate(test.router, strings.Split(test.endpoints, ",")...)
		if err != nil {
			t.Fatal(err)
		}
		warnings := slices.DeleteFunc(a.warnings, func(warning string) bool {
			return !strings.Contains(warning, "may not reach") && !strings.Contains(warning, "may mis") && !strings.Contains(warning, "colon")
		})
		if test.want == "" && len(warnings) > 0 || test.want != "" && (len(warnings) != 1 || !strings.Contains(warnings[0], test.want)) {
			t.Errorf("case %+v: warnings = %q, want %q", test, warnings, test.want)
		}
	}
}

// Before it replays a body, the guard checks the caller's permission with the nearest GET.
func TestReplayReadsTheRightOperation(t *testing.T) {
	t.Parallel()
	for collection, path := range map[string]string{"orders": "/orders/7/pay", "a é": "/a%20%C3%A9/7/pay"} {
		a := mustGenerate(t, "GET /{kind}/{id}", "GET /"+collection+"/{id}", "POST /"+collection+"/{id}/pay")
		// The order of the routes must not matter.
		for range 2 {
			slices.Reverse(a.operations)
			guard := newGuard(t, runtime.Config{})
			table := codec.NewRouteTable(a.operations)
			for _, op := range a.operations {
				table.Add(op, guard, func(w http.ResponseWriter, _ *http.Request) error {
					if op.ID == "op1" {
						return runtime.Errorf(http.StatusForbidden, "", "revoked")
					}
					w.Header().Set("Content-Type", "application/json")
					_, err := io.WriteString(w, `{"receipt":1}`)
					return err
				})
			}
			s, key := &server{Handler: codec.NewRouter(table.Routes())}, newKey()
			first, _ := s.send("POST", path, key)
			retry, _ := s.send("POST", path, key)
			if !strings.Contains(first.Body.String(), "receipt") || strings.Contains(retry.Body.String(), "receipt") {
				t.Errorf("POST %s returned %s, then %s; want the receipt only in the first response", path, first.Body, retry.Body)
			}
		}
	}
}
