package specwatch

import (
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func contentType(body string) string {
	if strings.HasPrefix(body, "grant_type") {
		return "application/x-www-form-urlencoded"
	}
	return "application/json"
}

func (e example) exchange(t *testing.T) exchange {
	t.Helper()
	method, path, _ := strings.Cut(e.operation, " ")
	request, err := http.NewRequestWithContext(t.Context(), method, "http://127.0.0.1"+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	if e.requestBody != "" {
		request.Header.Set("Content-Type", contentType(e.requestBody))
	}
	if e.key != "" {
		request.Header.Set("Idempotency-Key", e.key)
	}
	return exchange{
		request: request, requestBody: []byte(e.requestBody), status: e.status, responseBody: []byte(e.responseBody),
		header: http.Header{"Content-Type": {"application/json"}},
	}
}

// Each correction is necessary: its example is invalid without it.
func TestCorrections(t *testing.T) {
	t.Parallel()
	corrected, err := correctedSpec()
	if err != nil {
		t.Fatal(err)
	}
	for i, c := range corrections {
		if violations := corrected.check(c.example.exchange(t)); len(violations) > 0 {
			t.Errorf("%s: the example is invalid: %v", c.reason, violations)
		}
		others, err := newSpecification(append(append([]correction{}, corrections[:i]...), corrections[i+1:]...))
		if err != nil {
			t.Fatal(err)
		}
		if violations := others.check(c.example.exchange(t)); len(violations) == 0 {
			t.Errorf("%s: the example is valid without the correction", c.reason)
		}
	}
}

// fakeTest collects the errors of a test.
type fakeTest struct {
	testing.TB
	mu     sync.Mutex
	errors []string
}

func (f *fakeTest) Errorf(format string, args ...any) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.errors = append(f.errors, fmt.Sprintf(format, args...))
}

// nestedFilter returns a scan plan request with nested conditions.
func nestedFilter(levels int, innermostType string) string {
	text := fmt.Sprintf(`{"type":%q,"term":"c"}`, innermostType)
	for range levels {
		text = fmt.Sprintf(`{"type":"and","left":{"type":"is-null","term":"c"},"right":%s}`, text)
	}
	return `{"filter":` + text + `}`
}

func TestViolations(t *testing.T) {
	t.Parallel()
	const (
		plan  = `{"status":"completed","plan-id":"p"}`
		token = `{"access_token":"secret","token_type":"bearer"}`
	)
	for name, test := range map[string]struct {
		operation, requestBody string
		status                 int
		responseBody, want     string
	}{
		"valid":               {"GET /v1/namespaces/a%1Fb", "", 200, `{"namespace":["a","b"]}`, ""},
		"prefix":              {"GET /v1/prefix/namespaces/a", "", 200, `{"namespace":1}`, "loadNamespaceMetadata, response (status 200), /namespace: "},
		"missing member":      {"GET /v1/namespaces/a", "", 200, `{"properties":{}}`, "/namespace: required but missing"},
		"status":              {"GET /v1/namespaces/a", "", 201, `{"namespace":["a"]}`, "status: not declared for this operation"},
		"error without error": {"GET /v1/namespaces/a/views/v", "", 404, `{"message":"m","type":"T","code":404}`, "loadView, response (status 404), /"},
		"error of a view":     {"GET /v1/namespaces/a/views/v", "", 404, exampleError(404), ""},
		"undeclared error":    {"GET /v1/namespaces/a", "", 410, exampleError(410), "status: not declared for this operation"},
		"partition value":     {"POST /v1/namespaces/a/tables/t/plan", "{}", 200, scanPlanExample("1").responseBody, ""},
		"code of an error":    {"GET /v1/namespaces/a", "", 404, `{"error":{"message":"m","type":"T","code":1}}`, "/error/code: "},
		"query":               {"GET /v1/namespaces?pageSize=0", "", 200, `{"namespaces":[]}`, "request (status 200), query pageSize: "},
		"refused request":     {"GET /v1/namespaces?pageSize=0", "", 400, exampleError(400), ""},
		"accepted request":    {"POST /v1/namespaces", `{"namespace":"a"}`, 200, `{"namespace":["a"]}`, "request (status 200), /namespace: "},
		"failed request":      {"POST /v1/namespaces", `{"namespace":"a"}`, 500, exampleError(500), "request (status 500), /namespace: "},
		"table update": {
			"POST /v1/namespaces/a/tables/t", `{"requirements":[],"updates":[{"action":"set-location","location":1}]}`,
			200, `{"metadata-location":"f",` + exampleTable[1:], "/updates/0/location: ",
		},
		"constant":              {"POST /v1/namespaces/a/tables/t/plan", `{"filter":{"type":"and","left":true}}`, 200, plan, "request (status 200), /filter/right: "},
		"invalid JSON":          {"POST /v1/namespaces", strings.Repeat("[", 99), 200, `{"namespace":["a"]}`, "body: not valid JSON"},
		"nested filter":         {"POST /v1/namespaces/a/tables/t/plan", nestedFilter(60, "not-null"), 200, plan, ""},
		"invalid nested filter": {"POST /v1/namespaces/a/tables/t/plan", nestedFilter(60, "maybe"), 200, plan, "planTableScan, request (status 200), /filter/right/right"},
		"secret":                {"GET /v1/config?warehouse=a", "", 200, `{"defaults":{"token":["secret"]},"overrides":{}}`, "/defaults/token: got array, want string"},
		"token":                 {"POST /v1/oauth/tokens", "grant_type=client_credentials&client_id=a&client_secret=b", 200, token, ""},
		"token, wrong grant":    {"POST /v1/oauth/tokens", "grant_type=password&client_secret=secret", 200, token, "getToken, request (status 200), /"},
		"non-Iceberg API":       {"GET /metrics", "", 200, "x 1", ""},
		"unknown path":          {"GET /v1/unknown", "", 200, "{}", "no operation, response (status 200), status: "},
		"refused path":          {"PUT /v1/namespaces", "", 405, exampleError(405), ""},
		"refused without error": {"GET /v1/unknown", "", 404, `{"message":"m"}`, "no operation, response (status 404), /error"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if text, err := io.ReadAll(r.Body); err != nil || string(text) != test.requestBody {
					t.Errorf("the server got %q, %v", text, err)
				}
				w.Header().Set("Content-Type", "application/json")
				w.WriteHeader(test.status)
				_, _ = io.WriteString(w, test.responseBody)
			}))
			defer server.Close()
			fake := &fakeTest{TB: t}
			method, path, _ := strings.Cut(test.operation, " ")
			request, err := http.NewRequestWithContext(t.Context(), method, Proxy(fake, server.URL)+path, strings.NewReader(test.requestBody))
			if err != nil {
				t.Fatal(err)
			}
			request.Header.Set("Content-Type", contentType(test.requestBody))
			response, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(request)
			if err != nil {
				t.Fatal(err)
			}
			defer response.Body.Close()
			if text, err := io.ReadAll(response.Body); err != nil || string(text) != test.responseBody || response.StatusCode != test.status {
				t.Errorf("the client got %s %q, %v", response.Status, text, err)
			}
			report := strings.Join(fake.errors, "\n")
			if strings.Contains(report, "secret") {
				t.Errorf("the report contains a value: %s", report)
			}
			if (report == "") != (test.want == "") || !strings.Contains(report, test.want) {
				t.Errorf("reported: %q, want %q", report, test.want)
			}
		})
	}
}

// If the server closes the connection, the proxy does it too.
func TestProxyAfterDisconnect(t *testing.T) {
	t.Parallel()
	for name, partOfResponse := range map[string]string{"no response": "", "half a response": `{"defaults":`} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if partOfResponse != "" {
				w.Header().Set("Content-Length", "100")
				_, _ = io.WriteString(w, partOfResponse)
				_ = http.NewResponseController(w).Flush()
			}
			panic(http.ErrAbortHandler)
		}))
		request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, Proxy(t, server.URL)+"/v1/config", nil)
		if err != nil {
			t.Fatal(err)
		}
		response, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(request)
		if err == nil {
			_, err = io.ReadAll(response.Body)
			response.Body.Close()
		}
		if !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("%s: the client got the error %v", name, err)
		}
		server.Close()
	}
}

func TestCompressedResponse(t *testing.T) {
	t.Parallel()
	const body = `{"defaults":{}}`
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("Content-Encoding", "gzip")
		compressed := gzip.NewWriter(w)
		defer compressed.Close()
		_, _ = io.WriteString(compressed, body)
	}))
	defer server.Close()
	fake := &fakeTest{TB: t}
	response, err := server.Client().Get(Proxy(fake, server.URL) + "/v1/config")
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if text, err := io.ReadAll(response.Body); err != nil || string(text) != body || !strings.Contains(fmt.Sprint(fake.errors), "/overrides") {
		t.Errorf("the client got %q, %v; reported: %q", text, err, fake.errors)
	}
}
