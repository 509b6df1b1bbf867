package client_test

import (
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/client"
	"github.com/onceberg/onceberg/generated"
)

// getConfig fetches the configuration, as clients do at startup.
func (t *testTransport) getConfig(tt *testing.T, url string) (string, error) {
	tt.Helper()
	response, err := (&http.Client{Transport: t.Transport}).Do(newRequest(tt, http.MethodGet, url, ""))
	if err != nil {
		tt.Fatal(err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	return string(body), err
}

// The Transport reads the configuration that the caller requests. If that response is not a
// configuration, the Transport requests it before the first mutation.
func TestConfigRequestedByCaller(t *testing.T) {
	t.Parallel()
	config := func(body string) reply { return reply{status: 200, body: body} }
	for name, test := range map[string]struct {
		config    reply
		keys      bool
		requested bool // by the Transport
	}{
		"lifetime":               {config(configWithKeys), true, false},
		"days":                   {config(`{"idempotency-key-lifetime":"P7D"}`), true, false},
		"weeks":                  {config(`{"idempotency-key-lifetime":"P1W"}`), true, false},
		"lower case":             {config(`{"idempotency-key-lifetime":"pt1m30.5s"}`), true, false},
		"very long":              {config(`{"idempotency-key-lifetime":"P99999Y"}`), true, false},
		"missing":                {config(`{}`), false, false},
		"null":                   {config(`{"idempotency-key-lifetime":null}`), false, false},
		"zero":                   {config(`{"idempotency-key-lifetime":"PT0S"}`), false, false},
		"in overrides":           {config(`{"overrides":{"idempotency-key-lifetime":"PT30M"}}`), false, false},
		"in defaults":            {config(`{"defaults":{"idempotency-key-lifetime":"PT30M"}}`), false, false},
		"404":                    {reply{status: 404, body: configWithKeys}, true, true},
		"incomplete":             {reply{status: 200, body: configWithKeys[:20], incomplete: true}, true, true},
		"incomplete after JSON":  {reply{status: 200, body: configWithKeys, incomplete: true}, true, true},
		"HTML":                   {config("<html>"), true, true},
		"other JSON":             {config(`{"status":"UP"}`), true, true},
		"null instead of object": {config(`null`), true, true},
		"list instead of object": {config(`[]`), true, true},
		"too large":              {config(`{"idempotency-key-lifetime":"PT30M","x":"` + strings.Repeat("x", 1<<20) + `"}`), true, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			transport := newTransport(t, icebergError(503, ""), created)
			transport.network.configs = []reply{test.config, {status: 200, body: configWithKeys}}
			body, err := transport.getConfig(t, "http://catalog.test/v1/config?warehouse=w")
			if body != test.config.body || errors.Is(err, io.ErrUnexpectedEOF) != test.config.incomplete {
				t.Errorf("the caller got %d bytes, %v", len(body), err)
			}
			for range 2 {
				if got := transport.sendsKey(t, namespaces); got != test.keys {
					t.Errorf("sends keys: %v", got)
				}
			}
			want := 1
			if test.requested {
				want = 2
			}
			if n := len(transport.network.configRequests); n != want {
				t.Errorf("%d requests for the configuration; want %d", n, want)
			}
		})
	}
}

// The last configuration counts.
func TestConfigChanges(t *testing.T) {
	t.Parallel()
	transport := newTransport(t, created)
	transport.network.configs = []reply{{status: 200, body: `{}`}, {status: 200, body: configWithKeys}, {status: 200, body: `{}`}}
	for _, want := range []bool{false, true, false} {
		if _, err := transport.getConfig(t, "http://catalog.test/v1/config"); err != nil {
			t.Fatal(err)
		}
		if got := transport.sendsKey(t, namespaces); got != want {
			t.Errorf("sends keys: %v", got)
		}
	}
}

// After a redirect, mutations go to the URL of the caller's first request.
func TestConfigRedirected(t *testing.T) {
	t.Parallel()
	transport := newTransport(t, created)
	transport.network.configs = []reply{
		{status: 307, header: http.Header{"Location": {"https://catalog.test/api/v1/config?warehouse=w"}}},
		{status: 200, body: configWithKeys},
	}
	if _, err := transport.getConfig(t, "http://catalog.test/v1/config?warehouse=w"); err != nil {
		t.Fatal(err)
	}
	if !transport.sendsKey(t, namespaces) || !transport.sendsKey(t, "https://catalog.test/api/v1/namespaces") || len(transport.network.configRequests) != 2 {
		t.Errorf("no key, or %d requests for the configuration", len(transport.network.configRequests))
	}
}

// The Transport requests the configuration with the headers of the mutation that describe
// the caller, and without the headers of the body.
func TestConfigRequestedByTransport(t *testing.T) {
	t.Parallel()
	transport := newTransport(t, created)
	request := newPost(t, "http://catalog.test/a%2Fb/v1/p/namespaces?x=y")
	for name, value := range map[string]string{
		"Authorization": "Bearer secret", "X-Iceberg-Access-Delegation": "vended-credentials",
		"Accept-Encoding": "gzip", "Content-Encoding": "identity", generated.KeyHeader: "mine",
	} {
		request.Header.Set(name, value)
	}
	for range 2 {
		if status, _, err := transport.send(t, request.Clone(t.Context())); err != nil || status != 200 {
			t.Errorf("send() = %d, %v; want 200", status, err)
		}
	}
	if len(transport.network.configRequests) != 1 {
		t.Fatalf("%d requests for the configuration", len(transport.network.configRequests))
	}
	r := transport.network.configRequests[0]
	if r.method != "GET" || r.url != "http://catalog.test/a%2Fb/v1/config" || r.body != "" || r.key != "" {
		t.Errorf("config request = %+v, want a GET of /a%%2Fb/v1/config with no body or key", r)
	}
	for name, want := range map[string]string{
		"Authorization": "Bearer secret", "X-Iceberg-Access-Delegation": "vended-credentials",
		"Content-Type": "", "Content-Encoding": "", "Accept-Encoding": "",
	} {
		if got := r.header.Get(name); got != want {
			t.Errorf("%s: %q; want %q", name, got, want)
		}
	}
}

// Servers are distinguished by scheme, host and path.
func TestConfigPerServer(t *testing.T) {
	t.Parallel()
	transport := newTransport(t, created)
	transport.network.configs = []reply{{status: 200, body: configWithKeys}, {status: 200, body: `{}`}}
	for i, url := range []string{
		"http://a.test", "https://a.test", "http://a.test:81", "http://b.test", "http://a.test/x",
	} {
		for range 2 {
			if got := transport.sendsKey(t, url+"/v1/namespaces"); got != (i == 0) {
				t.Errorf("%s: sends keys: %v", url, got)
			}
		}
	}
	if n := len(transport.network.configRequests); n != 5 {
		t.Errorf("%d requests for the configuration", n)
	}
}

// Without a configuration the mutation is not sent: it might need a key. Errors of proxies
// are retried, errors of the catalog are not. The next mutation tries again.
func TestConfigFails(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		config   reply
		attempts int
	}{
		"400":           {icebergError(400, "BadRequestException"), 1},
		"404":           {icebergError(404, "NoSuchWarehouseException"), 1},
		"501":           {icebergError(501, "UnsupportedOperationException"), 1},
		"401":           {icebergError(401, "NotAuthorizedException"), 1},
		"403":           {icebergError(403, "ForbiddenException"), 1},
		"419":           {icebergError(419, "AuthenticationTimeoutException"), 1},
		"401, empty":    {reply{status: 401}, 1},
		"403, HTML":     {htmlPage(403), 1},
		"407":           {htmlPage(407), 1},
		"304":           {reply{status: 304}, 1},
		"307":           {reply{status: 307, header: http.Header{"Location": {"/login?state=secret"}}}, 1},
		"400, HTML":     {htmlPage(400), 10},
		"404, empty":    {reply{status: 404}, 10},
		"404, text":     {reply{status: 404, body: "default backend - 404"}, 10},
		"404, JSON":     {reply{status: 404, body: `{"message":"no Route matched"}`}, 10},
		"501, HTML":     {htmlPage(501), 10},
		"503":           {htmlPage(503), 10},
		"200, HTML":     {htmlPage(200), 10},
		"200, JSON":     {reply{status: 200, body: `{"status":"UP"}`}, 10},
		"200, large":    {reply{status: 200, body: `{"defaults":{},"x":"` + strings.Repeat("x", 1<<20) + `"}`}, 10},
		"204":           {reply{status: 204}, 10},
		"network error": {reply{err: io.EOF}, 10},
		"incomplete":    {reply{status: 200, body: configWithKeys, incomplete: true}, 10},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			transport := newTransport(t, created)
			transport.network.configs = append(slices.Repeat([]reply{test.config}, test.attempts), reply{status: 200, body: configWithKeys})
			request := newPost(t, namespaces)
			body := &closeRecorder{Reader: request.Body}
			request.Body = body
			_, _, err := transport.send(t, request)
			var e *client.Error
			if !errors.As(err, &e) || e.Operation != "createNamespace" || e.Attempts != 0 || e.StateUnknown || !body.closed ||
				!strings.Contains(err.Error(), "createNamespace was not sent: requesting the server's configuration: ") || strings.Contains(err.Error(), "secret") {
				t.Errorf("%v; body closed: %v", err, body.closed)
			}
			if len(transport.network.mutations) != 0 || len(transport.network.configRequests) != test.attempts {
				t.Errorf("%d mutations, %d requests for the configuration", len(transport.network.mutations), len(transport.network.configRequests))
			}
			if !transport.sendsKey(t, namespaces) || len(transport.network.configRequests) != test.attempts+1 || len(transport.attempts) != 1 {
				t.Errorf("no key, or %d requests for the configuration", len(transport.network.configRequests))
			}
		})
	}
}

// An invalid lifetime stops mutations, as in Java clients. Without a key they could be
// applied twice.
func TestInvalidLifetime(t *testing.T) {
	t.Parallel()
	for value, want := range map[string]string{
		`"soon"`:  `invalid idempotency-key-lifetime "soon"`,
		`""`:      `invalid idempotency-key-lifetime ""`,
		`"30"`:    `invalid idempotency-key-lifetime "30"`,
		`"PT30"`:  `invalid idempotency-key-lifetime "PT30"`,
		`"-PT5M"`: `invalid idempotency-key-lifetime "-PT5M": must not be negative`,
		`"PTM"`:   `invalid idempotency-key-lifetime "PTM"`,
		`1800`:    `idempotency-key-lifetime`,
	} {
		transport := newTransport(t, created)
		transport.network.configs = []reply{{status: 200, body: `{"idempotency-key-lifetime":` + value + `}`}}
		for range 2 {
			_, _, err := transport.createNamespace(t)
			if e, ok := errors.AsType[*client.Error](err); !ok || e.Attempts != 0 || !strings.Contains(err.Error(), want) {
				t.Errorf("createNamespace with lifetime %s: got error %v, want a client.Error with no attempts that contains %q",
					value, err, want)
			}
		}
		if len(transport.network.mutations) != 0 || len(transport.network.configRequests) != 1 {
			t.Errorf("%s: %d mutations, %d requests for the configuration", value, len(transport.network.mutations), len(transport.network.configRequests))
		}
	}
}
