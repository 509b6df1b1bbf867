package main

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/onceberg/onceberg/conformance"
)

func TestListAsJSON(t *testing.T) {
	t.Parallel()
	_, stdout, stderr := conform(t, "--list", "--json", "--html", "-")
	if !strings.Contains(stderr, "--list ignores") {
		t.Errorf("stderr = %q, want a warning about --html", stderr)
	}
	var cases []struct{ ID, Sentence, Source string }
	if err := json.Unmarshal([]byte(stdout), &cases); err != nil || len(cases) != len(conformance.Cases()) {
		t.Fatalf("want a JSON list of all cases, got error %v for %s", err, stdout)
	}
	for _, c := range cases {
		if c.ID == "" || c.Sentence == "" || c.Source == "" {
			t.Errorf("case %+v lacks an ID, a sentence or a source", c)
		}
	}
}

// If no case can run because an option is missing or wrong, the error names the option.
func TestHints(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		path   string // of the request that fails
		status int
		body   string
		args   []string
		want   []string
	}{
		"token":      {"/v1/config", 401, `{"error":{"message":"no token","type":"NotAuthorizedException","code":401}}`, nil, []string{"no token", "use --token or --credential"}},
		"website":    {"/v1/config", 404, `<html>`, nil, []string{"base path"}},
		"echo":       {"/v1/config", 404, `{"message":"Not Found"}`, nil, []string{"base path"}},
		"problem":    {"/v1/config", 404, `{"type":"about:blank","status":404}`, nil, []string{"base path"}},
		"unknown":    {"/v1/config", 404, `{"error":{"type":"NoSuchWarehouseException","code":404}}`, nil, []string{"use --warehouse\n"}},
		"no route":   {"/v1/config", 400, `{"error":{"message":"No route for request: GET /v1/config"}}`, nil, []string{"; check that the URL", "without /v1\n"}},
		"ambiguous":  {"/v1/config", 404, `{"error":{"type":"NotFoundException","code":404}}`, nil, []string{"use --warehouse", "base path"}},
		"bad prefix": {"/v1/p/namespaces", 404, ``, []string{"--prefix", "p"}, []string{"check --prefix"}},
		"any prefix": {"/v1/config", 400, `{}`, []string{"--warehouse", "a", "--prefix", "p"}, []string{"check --warehouse"}},
		"warehouse":  {"/v1/config", 400, `{}`, nil, []string{"use --warehouse", "--token"}},
		"key auth":   {"/v1/config", 400, `{}`, []string{"--warehouse", "a"}, []string{"check --warehouse", "--token"}},
		"has token":  {"/v1/config", 400, `{}`, []string{"--token", "a"}, []string{"use --warehouse\n"}},
		"prefix":     {"/v1/namespaces", 404, ``, nil, []string{"use --warehouse or --prefix"}},
		"bucket":     {"/v1/namespaces", 500, `{"error":{"message":"no bucket","type":"InternalServerError","code":500}}`, nil, []string{"no bucket", "use --warehouse or --prefix"}},
		"parent":     {"/v1/namespaces/a\x1fb", 404, ``, []string{"--parent-namespace", "a.b"}, []string{"create the parent namespace"}},
		"scope":      {"/v1/oauth/tokens", 400, `{"error":"invalid_scope","error_description":"unknown scope"}`, []string{"--credential", "id:secret"}, []string{"unknown scope", "--scope"}},
		"credential": {"/v1/oauth/tokens", 401, `{"error":"invalid_client"}`, []string{"--credential", "id:secret"}, []string{"invalid_client", "check --credential"}},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == test.path {
				w.WriteHeader(test.status)
				_, _ = io.WriteString(w, test.body)
				return
			}
			_, _ = io.WriteString(w, `{}`)
		}))
		exitCode, _, stderr := conform(t, append(test.args, server.URL)...)
		server.Close()
		for _, want := range test.want {
			if exitCode != conformance.ExitInconclusive || !strings.Contains(stderr, want) || strings.Contains(stderr, "secret") {
				t.Errorf("%s: exit code %d, want %q: %s", name, exitCode, want, stderr)
			}
		}
	}
}

// The options come from the environment. The server is ready after some requests.
func TestEnvironment(t *testing.T) {
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if requests.Add(1) < 3 {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		if got := r.Header.Get("Authorization") + r.Header.Get("X-A") + r.Header.Get("X-B"); got != "Bearer secret12" {
			t.Errorf("the headers contain %q", got)
		}
		_, _ = io.WriteString(w, `{"idempotency-key-lifetime":"P1W"}`)
	}))
	defer server.Close()
	dir := t.TempDir()
	for name, value := range map[string]string{
		"URL": server.URL, "TOKEN": "secret", "HEADER": "X-A: 1\nX-B: 2", "ONLY": "server/lifetime*", "WAIT_READY": "30s",
		"MARKDOWN": filepath.Join(dir, "summary.md"), "ANNOTATIONS": "true", "VERSION": "v1.2.3",
	} {
		t.Setenv("CONFORM_"+name, value)
	}
	exitCode, stdout, stderr := conform(t)
	if exitCode != conformance.ExitPass || !strings.Contains(stdout, "The server passes the selected cases.") {
		t.Errorf("exit code %d: %s %s", exitCode, stdout, stderr)
	}
	if text, err := os.ReadFile(filepath.Join(dir, "summary.md")); err != nil || !strings.Contains(string(text), "| Full | pass | 0 of 1 |") {
		t.Errorf("want a passing grade in summary.md, got error %v and %s", err, text)
	}
	t.Setenv("CONFORM_TIMEOUT", "soon")
	if exitCode, _, stderr := conform(t); exitCode != conformance.ExitInconclusive || !strings.Contains(stderr, "CONFORM_TIMEOUT") {
		t.Errorf("exit code %d: %s", exitCode, stderr)
	}
}

// A wrong new token ends the run before the first case, even if the configuration is public.
func TestNewTokenIsChecked(t *testing.T) {
	jwt := func(claims string) string {
		return "e30." + base64.RawURLEncoding.EncodeToString([]byte(claims)) + ".secret"
	}
	first := jwt(`{"sub":"alice"}`)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		token := strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
		if status, ok := map[string]int{"unknown-secret": 401, "forbidden-secret": 403}[token]; ok && r.URL.Path != "/v1/config" {
			http.Error(w, "rejected "+token, status)
			return
		}
		_, _ = io.WriteString(w, `{"idempotency-key-lifetime":"PT30M"}`)
	}))
	defer server.Close()
	for token, want := range map[string]string{
		"unknown-secret":               "not with --new-token: 401",
		"forbidden-secret":             "not with --new-token: 403",
		"pasted-secret\n":              "not with --new-token",
		jwt(`{"sub":"bob"}`):           `"sub" claim differs`,
		jwt(`{"sub":"alice","iat":1}`): "",
		"opaque-secret":                "",
	} {
		t.Setenv("CONFORM_NEW_TOKEN", token)
		exitCode, stdout, stderr := conform(t, "--token", first, "--only", "server/lifetime", server.URL)
		if (exitCode == conformance.ExitPass) != (want == "") || !strings.Contains(stderr, want) || strings.Contains(stdout+stderr, "secret") {
			t.Errorf("%q: exit code %d, want %q and no token: %s%s", token, exitCode, want, stdout, stderr)
		}
	}
}

// A run writes the baseline, and the next run passes with it.
func TestBaselineFile(t *testing.T) {
	t.Parallel()
	server := startServer(t, `{"idempotency-key-lifetime":"soon"}`)
	baseline := filepath.Join(t.TempDir(), "known.txt")
	args := []string{"--all", "--only", "server/lifetime", "--baseline", baseline}
	for _, test := range []struct {
		args     []string
		exitCode int
		want     string
	}{
		{append(args, server), conformance.ExitInconclusive, "--baseline: open "},
		{append(args, "--write-baseline", server), conformance.ExitPass, "The server has no new problems."},
		{append(args, "--write-baseline", server), conformance.ExitPass, "wrote the baseline"},
		{append(args, server), conformance.ExitPass, "Known from the baseline: 1"},
		{append(args, startServer(t, `{"idempotency-key-lifetime":"PT1H"}`)), conformance.ExitPass, "server/lifetime"},
		{[]string{"--write-baseline", server}, conformance.ExitInconclusive, "--write-baseline needs --baseline"},
	} {
		exitCode, stdout, stderr := conform(t, test.args...)
		if exitCode != test.exitCode || !strings.Contains(stdout+stderr, test.want) {
			t.Errorf("%q: exit code %d, want %d and %q: %s%s", test.args, exitCode, test.exitCode, test.want, stdout, stderr)
		}
	}
}

// An interrupted run keeps the file, and a run with --only keeps the entries of other cases.
func TestBaselineKeepsEntries(t *testing.T) {
	t.Parallel()
	const known = "fail createTable/replay\n"
	baseline := writeTemp(t, known)
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			interrupt()
		}
		fmt.Fprint(w, configWithKeys)
	}))
	defer server.Close()
	args := []string{"--baseline", baseline, "--write-baseline", server.URL}
	exitCode := run(ctx, args, io.Discard, io.Discard)
	if text, err := os.ReadFile(baseline); err != nil || string(text) != known || exitCode == conformance.ExitPass {
		t.Errorf("after the interrupt: %q, %v, exit code %d", text, err, exitCode)
	}
	expectRun(t, conformance.ExitPass, "", append(args, "--only", "server/lifetime")...)
	if text, err := os.ReadFile(baseline); err != nil || !strings.HasSuffix(string(text), known+"pass server/lifetime\n") {
		t.Errorf("after --only: %q, %v", text, err)
	}
}

func TestBaselineKeepsComments(t *testing.T) {
	t.Parallel()
	const header = "# Results of conform. A run fails if a case has a worse result than here.\n" +
		"# Create this file again with --write-baseline.\n"
	const old = `# Reviewed in March.

# The lifetime is misspelled.
fail server/lifetime   # issue 3
# A case of another release.
pass createTable/unknown # issue 4
fail updateTable/replay should lost-data 500 # second
# Waits for the vendor.
fail updateTable/replay must wrong-status 400 # first, see #12
# fail dropTable/replay
`
	const want = header + `# Reviewed in March.

# Waits for the vendor.
fail updateTable/replay must wrong-status 400 # first, see #12
fail updateTable/replay should lost-data 500 # second
# The lifetime is misspelled.
pass server/lifetime # issue 3
# A case of another release.
# issue 4
# fail dropTable/replay
`
	server := startServer(t, configWithKeys)
	for name, text := range map[string]string{
		"plain":         old,
		"with a header": header + old,
		"from Windows":  "\ufeff" + strings.ReplaceAll(header+old, "\n", "\r\n"),
		"written again": want,
	} {
		baseline := writeTemp(t, text)
		expectRun(t, conformance.ExitPass, "", "--baseline", baseline, "--write-baseline", "--only", "server/lifetime", server)
		if got, err := os.ReadFile(baseline); err != nil || string(got) != want {
			t.Errorf("%s: got %v and\n%s\nwant\n%s", name, err, got, want)
		}
	}
}

func TestDescribeAccepted(t *testing.T) {
	t.Parallel()
	got := describeAccepted(&conformance.Report{Results: []conformance.Result{
		{Operation: "updateTable", Case: "sample-tag", Status: conformance.Fail, Harm: conformance.LostData},
		{Operation: "updateTable", Case: "values-tag", Status: conformance.Skipped, Symptoms: []string{"repeated"}},
		{Operation: "createTable", Case: "exists", Status: conformance.Fail, Harm: conformance.WrongStatus},
	}})
	if !strings.Contains(got, "lose data: updateTable/sample-tag.") || !strings.HasSuffix(got, "block: updateTable/values-tag") {
		t.Error(got)
	}
}

func expectFile(t *testing.T, name, want string) {
	t.Helper()
	if got, err := os.ReadFile(name); err != nil || string(got) != want {
		t.Errorf("%s contains %q (error: %v), want %q", name, got, err, want)
	}
}

func TestReportsKeepTheBaseline(t *testing.T) {
	t.Parallel()
	const known = "pass server/lifetime\n"
	baseline := writeTemp(t, known)
	dir := filepath.Dir(baseline)
	if err := os.Link(baseline, dir+"/link"); err != nil {
		t.Fatal(err)
	}
	args := []string{"--only", "server/lifetime", "--baseline", baseline, startServer(t, configWithKeys)}
	for _, flag := range []string{"--json", "--junit", "--html", "--markdown"} {
		for _, name := range []string{baseline, dir + "/link", dir + "/new/../link"} {
			expectRun(t, 2, flag+" and --baseline name the same file", append(args, flag, name)...)
		}
	}
	expectRun(t, 0, "", append(args, "--json", os.DevNull, "--markdown", os.DevNull)...)
	expectFile(t, baseline, known)
}

func TestJSONArgument(t *testing.T) {
	report := writeTemp(t, "report")
	t.Setenv("CONFORM_JSON", report)
	_, list, _ := conform(t, "--list")
	expectRun(t, 2, "--json and --baseline name the same file", "--list", "--json", report, "--baseline", report)
	expectFile(t, report, "report")
	t.Setenv("CONFORM_JUNIT", report+"/not-a-directory/junit.xml")
	for _, file := range []string{report, filepath.Join(t.TempDir(), "new", "list.json")} {
		expectRun(t, 0, list, "--list", "--json", file)
		expectFile(t, file, list)
	}
	t.Setenv("CONFORM_JUNIT", "")
	expectRun(t, 0, `"results"`, "--only", "server/lifetime", "--json", startServer(t, configWithKeys))
}

func TestRunThatTestsNothing(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		if strings.HasSuffix(r.URL.Path, "/v1/config") {
			fmt.Fprint(w, configWithKeys)
			return
		}
		w.WriteHeader(http.StatusForbidden)
		fmt.Fprint(w, `{"error":{"message":"no","type":"ForbiddenException","code":403}}`)
	}))
	defer server.Close()
	for _, suite := range [][]string{
		{},
		{"--only", "createTable"},
		{"catalog", "--only", "getConfig", "--only", "createNamespace/no-name", "--only", "dropTable"},
		{"cluster", "--duration", "1ms", server.URL + "/second"},
	} {
		const known = "pass createTable/replay\n"
		old := writeTemp(t, known)
		args := slices.Concat(suite, []string{server.URL, "--pause", "1ms", "--baseline"})
		if exitCode, _, stderr := conform(t, append(args, old, "--write-baseline")...); exitCode == 0 || !strings.Contains(stderr, "not replaced") {
			t.Errorf("%q: exit code %d: %s", suite, exitCode, stderr)
		}
		expectFile(t, old, known)
		expectRun(t, 0, "warning: the run passes", append(args, old+".new", "--write-baseline")...)
		expectRun(t, 0, "warning: the run passes", append(args, old+".new")...)
	}
}
