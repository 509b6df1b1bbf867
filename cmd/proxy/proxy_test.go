package main

import (
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/client"
	"github.com/onceberg/onceberg/internal/metadata/metadatatest"
	"github.com/onceberg/onceberg/internal/proxy"
	"github.com/onceberg/onceberg/internal/testkit/pipenet"
	"github.com/onceberg/onceberg/internal/version"
)

func TestEngineStaysOnTheProxy(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		catalog := &scriptedCatalog{
			config: reply{200, `{"defaults":{"uri":"http://a.test"},"idempotency-key-lifetime":"PT1M","overrides":{"prefix":"p","uri":"http://a.test"}}`},
			loads:  []reply{{307, "/api/v1/other"}, {307, "http://a.test/v1/other?token=s3cret"}},
		}
		url := startProxy(t, catalog.start(t), "--no-keys")
		got, header := send(t, "GET", url+"/v1/config", "", "Accept-Encoding", "zstd, gzip")
		if got.body != `{"defaults":{},"overrides":{"prefix":"p"}}` || header.Get("Access-Control-Allow-Origin") != "" {
			t.Errorf("got %v with %v", got, header)
		}
		const path = "/v1/main%7Cw/namespaces/a%1Fb%2Fc/tables?pageToken=a;b"
		if _, header := send(t, "GET", url+path, ""); header.Get("Location") != "/v1/other" {
			t.Errorf("GET %s returned headers %v, want Location: /v1/other", path, header)
		}
		if got, _ := send(t, "GET", url+path, ""); got.status != 502 || !strings.Contains(got.body, "--catalog") || strings.Contains(got.body, "s3cret") {
			t.Errorf("GET %s returned %v, want a 502 that mentions --catalog and omits the secret", path, got)
		}
		if _, read := catalog.requests(); read[0] != "/api"+path {
			t.Errorf("the catalog got %s", read[0])
		}
	})
}

// The scripted catalog uses gzip whatever the request accepts, and the proxy must still read it.
func TestEngineDecidesCompression(t *testing.T) {
	t.Parallel()
	for accepted, want := range map[string]string{"": "identity", "identity": "identity", "br": "identity", "zstd, GZIP": "gzip"} {
		synctest.Test(t, func(t *testing.T) {
			catalog := &scriptedCatalog{
				config:    reply{200, `{"overrides":{"uri":"http://a.test"}}`},
				mutations: []reply{lost, failure(404)},
				loads:     []reply{applied, {200, `{"metadata":{},"config":{"s3.remote-signing-enabled":"true"}}`}},
			}
			url := startProxy(t, serveInMemory(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if got := r.Header.Get("Accept-Encoding"); got != want {
					t.Errorf("the engine accepts %q, and %s %s accepts %q, want %q", accepted, r.Method, r.URL, got, want)
				}
				catalog.ServeHTTP(w, r)
			})))
			engine := &http.Transport{DialContext: pipenet.Dial, DisableCompression: true}
			defer engine.CloseIdleConnections()
			for _, c := range []struct{ method, path, body, want string }{
				{"POST", tablePath, secondAppend, `"snapshot-id":20`},
				{"GET", tablePath, "", `"uri":`},
				{"GET", "/v1/config", "", `{"overrides":{}}`},
				{"POST", "/v1/extension", "{}", "CatalogException"},
			} {
				var header []string
				if accepted != "" {
					header = []string{"Accept-Encoding", accepted}
				}
				got, gotHeader := sendOn(t, engine, c.method, url+c.path, c.body, header...)
				if !strings.Contains(got.body, c.want) || gotHeader.Get("Content-Encoding") != "" {
					t.Errorf("the engine accepts %q: %s %s returned %v with %v, want plain text with %s", accepted, c.method, c.path, got, gotHeader, c.want)
				}
			}
		})
	}
}

// newHandler returns the proxy's handler, for tests that read its log or its raw header names.
func newHandler(t *testing.T, catalog http.HandlerFunc, options client.Options, log io.Writer) http.Handler {
	t.Helper()
	target, err := url.Parse(serveInMemory(t, catalog))
	if err != nil {
		t.Fatal(err)
	}
	base := pipes.newBase()
	t.Cleanup(base.CloseIdleConnections)
	options.Base = base
	handler, err := proxy.New(target, options, slog.New(slog.NewTextHandler(log, nil)))
	if err != nil {
		t.Fatal(err)
	}
	return handler
}

// Envoy rejects Java 1.8's offer to upgrade to TLS, and Java 1.11 ignores "Etag".
func TestHeadersSuitJava(t *testing.T) {
	t.Parallel()
	for _, status := range []int{http.StatusOK, http.StatusNotModified} {
		handler := newHandler(t, func(w http.ResponseWriter, r *http.Request) {
			if r.Header.Get("Upgrade") != "" || r.Header.Get("Connection") != "" {
				t.Errorf("the catalog got headers %v, want no upgrade", r.Header)
			}
			w.Header().Set("ETag", `"1"`)
			w.WriteHeader(status)
			io.WriteString(w, applied.body)
		}, client.Options{}, t.Output())
		request := httptest.NewRequest(http.MethodGet, "http://localhost"+tablePath, nil)
		request.Header = http.Header{"Connection": {"Upgrade"}, "Upgrade": {"TLS/1.2"}}
		response := httptest.NewRecorder()
		handler.ServeHTTP(response, request)
		var header strings.Builder
		response.Header().Write(&header)
		if response.Code != status || !strings.Contains(header.String(), `ETag: "1"`) {
			t.Errorf("got %d with headers %q, want %d with ETag in that spelling", response.Code, &header, status)
		}
	}
}

func TestCatalogWithoutKeysIsLoggedOnce(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		config string
		noKeys bool
		want   int
	}{
		{withoutKeys.body, false, 1},
		{`{"idempotency-key-lifetime":null}`, false, 1},
		{`{"idempotency-key-lifetime":"PT0S"}`, false, 1},
		{withoutKeys.body, true, 0},
		{withKeys.body, false, 0},
		{withKeys.body, true, 0},
	} {
		var log strings.Builder
		catalog := func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, c.config) }
		handler := newHandler(t, catalog, client.Options{DisableKeys: c.noKeys}, &log)
		for range 2 {
			handler.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "http://localhost/v1/config", nil))
		}
		if got := strings.Count(log.String(), "does not advertise"); got != c.want {
			t.Errorf("%+v: logged %d times:\n%s", c, got, &log)
		}
	}
}

func TestTokenRequestIsRetried(t *testing.T) {
	t.Parallel()
	issued, refused := reply{200, `{"access_token":"t","token_type":"bearer"}`}, reply{401, `{"error":"invalid_client"}`}
	for name, c := range map[string]struct {
		replies          []reply
		status, requests int
		text             string
	}{
		"lost response": {[]reply{lost, failure(502), issued}, 200, 3, issued.body},
		"half of it":    {[]reply{{200, issued.body[:20]}, issued}, 200, 2, issued.body},
		"wrong secret":  {[]reply{refused}, 401, 1, refused.body},
		"wrong scope":   {[]reply{lost, {400, `{"error":"invalid_scope"}`}}, 400, 2, "invalid_scope"},
		"no response":   {[]reply{lost}, 503, 3, "getToken failed after 3 attempts"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				catalog := &scriptedCatalog{mutations: c.replies}
				got, _ := send(t, "POST", startProxy(t, catalog.start(t))+"/v1/oauth/tokens", "grant_type=client_credentials&client_secret=s3cret")
				keys, _ := catalog.requests()
				if got.status != c.status || !strings.Contains(got.body, c.text) || strings.Contains(got.body, "s3cret") || len(keys) != c.requests {
					t.Errorf("got %v after %d requests; want %d with %q after %d", got, len(keys), c.status, c.text, c.requests)
				}
			})
		})
	}
}

// Executors on other machines renew credentials and sign requests, but cannot reach the proxy.
func TestStorageClientsGetTheCatalogsURL(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for _, c := range []struct{ request, config, body, want string }{
			{"GET " + tablePath, `{}`, `{"metadata": {}, "config": {"a": "b"}}`, `{"metadata": {}, "config": {"a": "b"}}`},
			{
				"GET " + tablePath, `{}`, `{"metadata":{"id":9007199254740993},"config":{"client.refresh-credentials-endpoint":"v1/a%2Fb"}}`,
				`{"config":{"client.refresh-credentials-endpoint":"URL/v1/a%2Fb","uri":"URL"},"metadata":{"id":9007199254740993}}`,
			},
			{
				"POST " + tablePath + "/plan", `{}`, `{"storage-credentials":[null,{"config":{"adls.refresh-credentials-endpoint":"/v1/c"}}]}`,
				`{"storage-credentials":[null,{"config":{"adls.refresh-credentials-endpoint":"URL/v1/c","uri":"URL"}}]}`,
			},
			{
				"POST /v1/namespaces/n/register", `{}`, `{"config":{"gcs.oauth2.refresh-credentials-endpoint":"https://a.test/c","uri":"https://b.test"},"metadata":{}}`,
				`{"config":{"gcs.oauth2.refresh-credentials-endpoint":"https://a.test/c","uri":"https://b.test"},"metadata":{}}`,
			},
			{"POST /v1/namespaces/n/tables", `{"defaults":{"s3.remote-signing-enabled":"true"}}`, `{"metadata":{}}`, `{"config":{"uri":"URL"},"metadata":{}}`},
			{"GET /v1/config", `{"overrides":{"client.refresh-credentials-endpoint":"c"}}`, "", `{"overrides":{"client.refresh-credentials-endpoint":"URL/c"}}`},
		} {
			replies := []reply{{200, c.body}}
			catalog := (&scriptedCatalog{config: reply{200, c.config}, loads: replies, mutations: replies}).start(t)
			url := startProxy(t, catalog)
			send(t, "GET", url+"/v1/config", "")
			method, path, _ := strings.Cut(c.request, " ")
			if got, _ := send(t, method, url+path, ""); got.body != strings.ReplaceAll(c.want, "URL", catalog) {
				t.Errorf("%s: got %v, want %s", c.request, got, c.want)
			}
		}
	})
}

func TestRejectedRequests(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		catalog := &scriptedCatalog{config: withoutKeys, mutations: []reply{applied}}
		url := startProxy(t, catalog.start(t))
		for _, c := range []struct {
			name, value string
			want        reply
		}{
			{"Authorization", "AWS4-HMAC-SHA256 Credential=x", reply{400, "SigV4"}},
			{"Origin", "https://page.test", reply{403, "Cross-origin requests"}},
			{"Sec-Fetch-Site", "cross-site", reply{403, "Cross-origin requests"}},
			{"Host", "page.test:8182", reply{403, "page.test"}},
		} {
			got, _ := send(t, "POST", url+tablePath, secondAppend, c.name, c.value)
			if keys, _ := catalog.requests(); got.status != c.want.status || !strings.Contains(got.body, c.want.body) || keys != nil {
				t.Errorf("commit with header %s returned %v and forwarded %d requests, want %v and none",
					c.name, got, len(keys), c.want)
			}
		}
	})
}

func TestCommandLine(t *testing.T) {
	t.Parallel()
	for args, want := range map[string]reply{
		"--version": {0, version.String()},
		"--no-keys": {2, "--catalog"},
		"--catalog http://a/v1 --listen [::1]:-1":   {1, "ends in /v1"},
		"--catalog a.test:8181":                     {2, "--catalog"},
		"--catalog http://u:s3cret@a.test":          {2, "not include a user"},
		"--catalog http://127.0.0.1:8182":           {2, "proxy's own address"},
		"--catalog http://a.test --listen :0":       {2, "loopback"},
		"--catalog http://a.test --attempts 0":      {2, "--attempts"},
		"--catalog http://a.test --listen [::1]:-1": {1, "--listen"},
	} {
		var output strings.Builder
		code := run(t.Context(), sockets, strings.Fields(args), &output, &output)
		if code != want.status || !strings.Contains(output.String(), want.body) || strings.Contains(output.String(), "s3cret") {
			t.Errorf("%s: exit code %d, %s", args, code, &output)
		}
	}
}

// The proxy reuses the memory of responses, both those that it rewrites and those that it doesn't.
func TestConcurrentResponsesStayApart(t *testing.T) {
	t.Parallel()
	bodyFor := func(name, uri string) string {
		body := `{"config":{` + uri + `},"metadata":"` + strings.Repeat(name, 50_000) + `"`
		if len(name)%2 == 0 {
			body += `,"signer":1`
		}
		return body + "}"
	}
	catalog := serveInMemory(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		io.WriteString(w, bodyFor(r.URL.RawQuery, ""))
	}))
	url := startProxy(t, catalog)
	var group sync.WaitGroup
	for engine := range 8 {
		group.Go(func() {
			for n := range 20 {
				name, uri := fmt.Sprint(engine, "-", n), ""
				if len(name)%2 == 0 {
					uri = `"uri":"` + catalog + `"`
				}
				if got, _ := send(t, "GET", url+tablePath+"?"+name, ""); got.body != bodyFor(name, uri) {
					t.Errorf("load %s returned %d: %.100s", name, got.status, got.body)
				}
			}
		})
	}
	group.Wait()
}

// BenchmarkLatency sends loads and commits to a catalog that responds at once: directly, through a
// plain ReverseProxy and through the proxy, in turn.
//
//	go test ./cmd/proxy -run '^$' -bench Latency
//
// In its own process, the proxy takes 1.1 times ReverseProxy's CPU to load 0.1 MB of metadata, and
// about twice for 1 MB. The largest extra cost is validating the JSON, so that a truncated response
// never reaches the engine. If the engine asks for gzip, the proxy also decompresses a response that
// ReverseProxy can pass on, and takes 2.6 and 5.5 times its CPU.
func BenchmarkLatency(b *testing.B) {
	for _, size := range []int{4_000, 100_000, 1_000_000} {
		metadata := `{"metadata-location":"m.json","metadata":` + string(metadatatest.WithSnapshots("s3://lake/t", 2, size/620)) + "}"
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			io.Copy(io.Discard, r.Body)
			w.Header().Set("Content-Type", "application/json")
			io.WriteString(w, map[bool]string{false: "{}", true: metadata}[r.URL.Path == tablePath])
		}))
		b.Cleanup(server.Close)
		forward := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: server.Listener.Addr().String()})
		plain := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			http.NewResponseController(w).EnableFullDuplex() // or a fast response may abort the request's body
			forward.ServeHTTP(w, r)
		}))
		b.Cleanup(plain.Close)
		for _, method := range []string{"GET", "POST"} {
			b.Run(fmt.Sprintf("%s/%dkB", method, size/1000), func(b *testing.B) {
				urls, times := []string{server.URL, plain.URL, startProxyOn(b, sockets, server.URL)}, [3][]time.Duration{}
				for id := 20; b.Loop(); id++ {
					body := map[string]string{"POST": appendCommit(id, "10")}[method]
					for i, url := range urls {
						start := time.Now()
						if got, _ := sendOn(b, engineSockets, method, url+tablePath, body); got.status != 200 {
							b.Fatalf("%s returned %v, want 200", method, got)
						}
						times[i] = append(times[i], time.Since(start))
					}
				}
				for i, unit := range []string{"direct-median-µs", "ReverseProxy-median-µs", "proxy-median-µs"} {
					slices.Sort(times[i])
					b.ReportMetric(float64(times[i][len(times[i])/2].Microseconds()), unit)
				}
			})
		}
	}
}

// Engines follow 301, 302 and 303 with a GET, and would take its success for the mutation's.
func TestRedirectedMutation(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		method, path, body string
		refused            []int
	}{
		{"POST", tablePath, secondAppend, []int{301, 302, 303}},
		{"POST", "/v1/tables/rename", "{}", []int{301, 302, 303}},
		{"POST", "/v1/namespaces/n/tables", `{"name":"t","stage-create":true}`, []int{301, 302, 303}},
		{"DELETE", tablePath, "", []int{301, 302, 303}},
		{"POST", "/v1/extension", "{}", []int{301, 302}},
		{"GET", tablePath, "", nil},
	} {
		for _, config := range []reply{withKeys, withoutKeys} {
			for _, status := range []int{301, 302, 303, 307, 308} {
				synctest.Test(t, func(t *testing.T) {
					moved := []reply{{status, "/api/v1/other"}}
					catalog := &scriptedCatalog{config: config, mutations: moved, loads: moved}
					got, header := send(t, c.method, startProxy(t, catalog.start(t))+c.path, c.body)
					switch location := header.Get("Location"); {
					case !slices.Contains(c.refused, status):
						if got.status != status || location != "/v1/other" {
							t.Errorf("%s %s: got %v to %q, want the %d", c.method, c.path, got, location, status)
						}
					case got.status < 500 || location != "" || !strings.Contains(got.body, "307 or 308"):
						t.Errorf("%s %s: %d became %v to %q, want a 5xx that names the remedy", c.method, c.path, status, got, location)
					}
				})
			}
		}
	}
}

func TestOutcomeIsLoggedWithItsKey(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		catalog := &scriptedCatalog{config: withKeys, mutations: []reply{lost, failure(http.StatusInternalServerError)}, loads: []reply{applied}}
		var log strings.Builder
		handler := newHandler(t, catalog.ServeHTTP, client.Options{}, &log)
		request := httptest.NewRequest(http.MethodPost, "http://localhost"+tablePath, strings.NewReader(appendCommit(20, "10")))
		request.Header.Set("Authorization", token)
		handler.ServeHTTP(httptest.NewRecorder(), request)
		if keys, _ := catalog.requests(); keys[0] == "" || !strings.Contains(log.String(), "key="+keys[0]+" applied=true") {
			t.Errorf("no line has the key %q and the outcome:\n%s", keys[0], &log)
		}
	})
}
