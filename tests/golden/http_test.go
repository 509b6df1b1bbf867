package golden

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/onceberg/onceberg/generator"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

// startServers generates code from this repository's spec for each router, and serves it until the
// test ends. It returns the servers' addresses, keyed by router.
func startServers(t *testing.T, routers ...string) map[string]string {
	t.Helper()
	m := newModule(t)
	spec := filepath.Join(projectRoot(t), "spec", "rest-catalog-open-api.yaml")
	source := func(file, pkg string) []byte {
		text := read(t, filepath.Join("testdata", "server", file))
		return bytes.Replace(text, []byte("package generated"), []byte("package "+pkg), 1)
	}
	for _, router := range routers {
		c := specConfig(spec)
		c.DocComments, c.Router = generator.NoComments, router
		m.generate(t, router, read(t, spec), c)
		m.write(t, router+"/api.go", source("api.go", router))
		m.write(t, router+"/server.go", source(router+".go", router))
		const register = "package main\n\nimport %q\n\nfunc init() { handlers[%q] = %[2]s.NewServer() }\n"
		m.write(t, "server/"+router+".go", fmt.Appendf(nil, register, moduleName+"/"+router, router))
	}
	m.write(t, "server/main.go", source("main.go", "main"))
	m.vet(t)
	program := m.build(t, "./server")

	addresses := map[string]string{}
	for _, router := range routers {
		url, _ := testproc.Serve(t, exec.Command(program, router))
		addresses[router] = strings.TrimPrefix(url, "http://")
	}
	return addresses
}

// request is an HTTP request that is sent verbatim.
type request struct {
	method, target string
	headers        string // lines that end in \r\n
	body           string
}

type response struct {
	status int
	head   string // status line and headers, unchanged
	body   string
}

// send writes the request to a raw connection, because an HTTP client would normalize some paths
// and headers.
func (x request) send(t *testing.T, address string) response {
	t.Helper()
	conn, err := net.DialTimeout("tcp", address, time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(time.Minute)); err != nil {
		t.Fatal(err)
	}
	text := fmt.Sprintf("%s %s HTTP/1.1\r\nHost: test\r\nConnection: close\r\n%s", x.method, x.target, x.headers)
	if x.body != "" {
		text += fmt.Sprintf("Content-Length: %d\r\n", len(x.body))
	}
	if _, err := io.WriteString(conn, text+"\r\n"+x.body); err != nil {
		t.Fatal(err)
	}
	all, err := io.ReadAll(conn)
	if err != nil {
		t.Fatal(err)
	}
	parsed, err := http.ReadResponse(bufio.NewReader(bytes.NewReader(all)), &http.Request{Method: x.method})
	if err != nil {
		t.Fatalf("parsing the HTTP response: %v\n%s", err, all)
	}
	body, err := io.ReadAll(parsed.Body)
	if err != nil {
		t.Fatal(err)
	}
	head, rest, _ := strings.Cut(string(all), "\r\n\r\n")
	if x.method == http.MethodHead && rest != "" {
		t.Errorf("HEAD %s has a body: %q", x.target, rest)
	}
	return response{parsed.StatusCode, head, string(body)}
}

// errorBody checks that the response is an Iceberg error, and returns its message and type.
func (a response) errorBody(t *testing.T) (message, kind string) {
	t.Helper()
	var body struct {
		Error struct {
			Message, Type string
			Code          int
		}
	}
	decoder := json.NewDecoder(strings.NewReader(a.body))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&body); err != nil || body.Error.Code != a.status || body.Error.Type == "" || body.Error.Message == "" {
		t.Errorf("the body is not an error of status %d in Iceberg's form: %s (%v)", a.status, a.body, err)
	}
	if !strings.Contains(a.head, "\r\nContent-Type: application/json") {
		t.Errorf("the Content-Type is not JSON:\n%s", a.head)
	}
	return body.Error.Message, body.Error.Type
}

const jsonBody = "Content-Type: application/json\r\n"

func TestHTTP(t *testing.T) {
	t.Parallel()
	testRouters(t, "echo")
}

func TestHeavyHTTP(t *testing.T) {
	t.Parallel()
	testRouters(t, "echo5", "http")
}

func testRouters(t *testing.T, routers ...string) {
	for router, address := range startServers(t, routers...) {
		t.Run(router, func(t *testing.T) {
			t.Run("paths", func(t *testing.T) { testPaths(t, address) })
			t.Run("bodies", func(t *testing.T) { testBodies(t, address) })
			t.Run("refused bodies", func(t *testing.T) { testRefusedBodies(t, address) })
			t.Run("parameters", func(t *testing.T) { testParameters(t, address) })
			t.Run("errors", func(t *testing.T) { testErrors(t, address) })
			t.Run("statuses", func(t *testing.T) { testStatuses(t, address) })
		})
	}
}

// testPaths checks that path parameters are decoded exactly once, with or without a prefix or a
// base path.
func testPaths(t *testing.T, address string) {
	for raw, want := range map[string]string{
		"a%252Fb":         "a%2Fb",
		"a%2Fb":           "a/b",
		"a%1Fb":           "a\x1fb",
		"a%1fb":           "a\x1fb",
		"%25":             "%",
		"a%2525%2Fb":      "a%25/b",
		"caf%c3%a9":       "café",
		"a+b":             "a+b",
		"a%20b":           "a b",
		"a%2Bb":           "a+b",
		"a%2bb%2fc":       "a+b/c",
		"x%2Fy":           "x/y",
		"50%25":           "50%",
		"%C3%BC":          "ü",
		"%E8%A1%A8":       "表",
		"ü":               "ü",
		"表%2F":            "表/",
		"a.b":             "a.b",
		"..":              "..",
		"%2e%2E":          "..",
		"a~*!$&'(),;=:@b": "a~*!$&'(),;=:@b",
		"%3F%23":          "?#",
		"tables":          "tables",
	} {
		for _, prefix := range []string{"", "p/", "a%2Fb/", "p+q/", "50%25/"} {
			base := ""
			if prefix == "p/" && raw != ".." { // http.ServeMux redirects such paths
				base = "/base"
			}
			a := request{method: "GET", target: base + "/v1/" + prefix + "namespaces/" + raw}.send(t, address)
			var body struct {
				Namespace  []string
				Properties map[string]string
			}
			if err := json.Unmarshal([]byte(a.body), &body); err != nil || a.status != 200 {
				t.Errorf("prefix %q, namespace %q: got %d %s (decode error: %v), want 200 with JSON", prefix, raw, a.status, a.body, err)
				continue
			}
			wantPrefix := map[string]string{"": "", "p/": "p", "a%2Fb/": "a/b", "p+q/": "p+q", "50%25/": "50%"}[prefix]
			if body.Namespace[0] != want || body.Properties["prefix"] != wantPrefix {
				t.Errorf("%s%s: decoded %q below %q, want %q below %q", prefix, raw, body.Namespace[0], body.Properties["prefix"], want, wantPrefix)
			}
			encodedPlus := strings.NewReplacer("+", "%2B", "/", "")
			if want := encodedPlus.Replace(raw); body.Properties["raw"] != want && body.Properties["raw"] != urlEncoded(want) || body.Properties["raw-prefix"] != encodedPlus.Replace(prefix) {
				t.Errorf("prefix %q, namespace %q: the handler saw raw namespace %q and raw prefix %q, want them as sent",
					prefix, raw, body.Properties["raw"], body.Properties["raw-prefix"])
			}
		}
	}
	for _, raw := range []string{"%zz", "%", "a%2", "%u0041"} {
		if a := (request{method: "GET", target: "/v1/namespaces/" + raw}).send(t, address); a.status != 400 {
			t.Errorf("GET /v1/namespaces/%s returned %d %s, want 400", raw, a.status, a.body)
		}
	}
}

// urlEncoded percent-encodes non-ASCII bytes, as net/http does when the client didn't.
func urlEncoded(s string) string {
	var b strings.Builder
	for _, c := range []byte(s) {
		if c >= 0x80 {
			fmt.Fprintf(&b, "%%%02X", c)
		} else {
			b.WriteByte(c)
		}
	}
	return b.String()
}

// testBodies checks request bodies that a server must accept.
func testBodies(t *testing.T, address string) {
	for body, headers := range map[string]string{
		`{"namespace":["a","ü","表"],"unknown":{"x":1}}`:    jsonBody,
		` {"namespace" : [ "a" ] , "properties" : null } `: "Content-Type: application/json; charset=utf-8\r\n",
		`{"namespace":[]}`: jsonBody,
		`{"NAMESPACE":7,"namespace":["a"],"Namespace":{}}`:         jsonBody,
		`{"namespace":["a"],"properties":{"Namespace":"","a":""}}`: "Content-Type: application/vnd.iceberg+json\r\nIdempotency-Key: not a key\r\n",
	} {
		a := request{"POST", "/v1/namespaces", headers, body}.send(t, address)
		var got struct {
			Namespace  []string
			Properties map[string]string
		}
		if err := json.Unmarshal([]byte(a.body), &got); err != nil || a.status != 200 || got.Properties["raw"] != body {
			t.Errorf("sending %s returned %d %s (decode error: %v), want 200 and the unchanged raw body", body, a.status, a.body, err)
		}
		if !strings.Contains(a.head, "\r\nContent-Type: application/json\r\n") {
			t.Errorf("sending %s returned these headers, want Content-Type application/json:\n%s", body, a.head)
		}
	}
	for requirement, want := range map[string]string{
		`{"type":"assert-ref-snapshot-id","ref":"main","snapshot-id":9007199254740993}`: "main null=false 9007199254740993",
		`{"snapshot-id":null,"ref":"ü","type":"assert-ref-snapshot-id"}`:                "ü null=true",
		`{"type":"assert-ref-snapshot-id","ref":"main"}`:                                "main null=true",
		`{"type":"assert-create"}`:                                                      "",
	} {
		body := `{"requirements":[` + requirement + `],"updates":[]}`
		a := request{"POST", "/v1/namespaces/a/tables/t", jsonBody, body}.send(t, address)
		var got struct {
			Location string `json:"metadata-location"`
		}
		if err := json.Unmarshal([]byte(a.body), &got); err != nil || a.status != 200 || got.Location != want {
			t.Errorf("%s: %d %s, want %q", requirement, a.status, a.body, want)
		}
	}
}

// goNames matches Go implementation details, which must not leak into error messages.
var goNames = regexp.MustCompile(`\bGo\b|struct|int64|float64|\[\]string|iceberg\.|json:|unmarshal`)

// testRefusedBodies checks that invalid bodies get a 400 that names the field.
func testRefusedBodies(t *testing.T, address string) {
	commit := func(requirement string) string { return `{"requirements":[` + requirement + `],"updates":[]}` }
	for _, c := range []struct{ target, body, message string }{
		{"/v1/namespaces", `{}`, "Field /namespace is required"},
		{"/v1/namespaces", `{"namespace":null}`, "Field /namespace must not be null"},
		{"/v1/namespaces", `{"Namespace":["a"]}`, "Field /namespace is required"},
		{"/v1/namespaces", `{"namespace":"a"}`, "Field /namespace must be an array, not a string"},
		{"/v1/namespaces", `{"namespace":["a",1]}`, "Field /namespace/1 must be a string, not an integer"},
		{"/v1/namespaces", `{"namespace":["a",null]}`, "Field /namespace/1 must not be null"},
		{"/v1/namespaces", `{"namespace":["a"],"properties":{"a/b~":1.5}}`, "Field /properties/a~1b~0 must be a string, not a number"},
		{"/v1/namespaces", `{"namespace":["a"],"properties":{"a":null}}`, "Field /properties/a must not be null"},
		{"/v1/namespaces", `{"namespace":["a"],"properties":[]}`, "Field /properties must be an object, not an array"},
		{"/v1/namespaces", `null`, "Request body must not be null"},
		{"/v1/namespaces", `[]`, "Request body must be an object, not an array"},
		{"/v1/namespaces", `true`, "Request body must be an object, not a boolean"},
		{"/v1/namespaces", `{`, "Request body is not valid JSON"},
		{"/v1/namespaces", `{"namespace":["a"]} x`, "Request body is not valid JSON"},
		{"/v1/namespaces", `{"namespace":["a"]}{"namespace":["b"]}`, "Request body is not valid JSON"},
		{"/v1/namespaces", "{\"namespace\":[\"\xff\"]}", "Request body is not valid UTF-8"},
		{"/v1/namespaces", "\ufeff{\"namespace\":[\"a\"]}", "Request body is not valid JSON"},
		{"/v1/namespaces", ``, "Request body is required"},
		{"/v1/namespaces", ` `, "Request body is required"},
		{"/v1/namespaces/a/tables/t", commit(`{}`), "Field /requirements/0/type is required"},
		{"/v1/namespaces/a/tables/t", commit(`{"type":1}`), "Field /requirements/0/type must be a string, not an integer"},
		{"/v1/namespaces/a/tables/t", commit(`{"type":"assert-nothing"}`), `Field /requirements/0/type has the unknown value "assert-nothing"`},
		{"/v1/namespaces/a/tables/t", commit(`null`), "Field /requirements/0 must not be null"},
		{"/v1/namespaces/a/tables/t", commit(`{"type":"assert-ref-snapshot-id","snapshot-id":null}`), "Field /requirements/0/ref is required"},
		{"/v1/namespaces/a/tables/t", commit(`{"type":"assert-ref-snapshot-id","ref":1,"snapshot-id":1}`), "Field /requirements/0/ref must be a string, not an integer"},
		{"/v1/namespaces/a/tables/t", commit(`{"snapshot-id":1.5,"ref":"main","type":"assert-ref-snapshot-id"}`), "Field /requirements/0/snapshot-id must be an integer or null, not a number"},
		{
			"/v1/namespaces/a/tables/t", `{"requirements":[],"updates":[{"action":"add-schema","schema":{"type":"struct","fields":[{"id":1,"name":"a","required":"yes","type":"int"}]}}]}`,
			"Field /updates/0/schema/fields/0/required must be a boolean, not a string",
		},
		{"/v1/namespaces/a/tables", `{"name":"t","schema":{"type":"struct","fields":[]},"stage-create":"yes"}`, "Field /stage-create must be a boolean, not a string"},
		{"/v1/namespaces/a/tables", `{"name":"t","schema":{"type":"struct","fields":[{"id":99999999999999999999,"name":"a","required":true,"type":"int"}]}}`, "Field /schema/fields/0/id is out of range"},
	} {
		a := request{"POST", c.target, jsonBody, c.body}.send(t, address)
		message, kind := a.errorBody(t)
		if a.status != 400 || kind != "BadRequestException" || !strings.Contains(message, c.message) {
			t.Errorf("%q: %d %s, want 400 %q", c.body, a.status, a.body, c.message)
		}
		if goNames.MatchString(a.body) {
			t.Errorf("%q: the message contains a word from Go: %s", c.body, a.body)
		}
	}
	for _, mediaType := range []string{"text/plain", "application/x-www-form-urlencoded", "application/xml", "nonsense", ""} {
		a := request{"POST", "/v1/namespaces", "Content-Type: " + mediaType + "\r\n", `{"namespace":["a"]}`}.send(t, address)
		if message, kind := a.errorBody(t); a.status != 415 || kind != "UnsupportedMediaTypeException" || !strings.Contains(message, mediaType) {
			t.Errorf("POST with Content-Type %q returned %d %s, want a 415 that names the media type", mediaType, a.status, a.body)
		}
	}
}
