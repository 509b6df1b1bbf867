// Package conformance_test runs the conformance suite against servers that are incomplete,
// unreliable or behind a proxy. Package faulty tests which bugs the suite detects.
package conformance_test

import (
	"context"
	"encoding/json"
	"io"
	"io/fs"
	"log/slog"
	"net/http"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/onceberg/onceberg/cmd/server/tests/faulty"
	"github.com/onceberg/onceberg/conformance"
	"github.com/onceberg/onceberg/internal/faultproxy"
	"github.com/onceberg/onceberg/internal/testkit"
	_ "github.com/onceberg/onceberg/internal/testkit/testenv"
)

func TestMain(m *testing.M) {
	slog.SetDefault(slog.New(slog.DiscardHandler)) // clients disconnect on purpose
	goleak.VerifyTestMain(m)
}

func run(t *testing.T, server string, options conformance.Options) *conformance.Report {
	t.Helper()
	options.Pause = time.Millisecond
	report, err := conformance.Run(t.Context(), conformance.Target{URL: server, Token: faulty.Token}, options)
	if err != nil {
		t.Fatal(err)
	}
	return report
}

// send sends a request and returns the body of the response.
func send(t *testing.T, method, url, body string) []byte {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	request.Header.Set("Authorization", "Bearer "+faulty.Token)
	request.Header.Set("Content-Type", "application/json")
	response, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != http.StatusOK {
		t.Fatalf("%s %s returned %s, %v, want 200: %s", method, url, response.Status, err, text)
	}
	return text
}

func namespaces(t *testing.T, server string) (names []string) {
	t.Helper()
	var listing struct{ Namespaces [][]string }
	if err := json.Unmarshal(send(t, http.MethodGet, server+"/v1/namespaces", ""), &listing); err != nil {
		t.Fatal(err)
	}
	for _, levels := range listing.Namespaces {
		names = append(names, strings.Join(levels, "."))
	}
	return names
}

func countFiles(t *testing.T, dir string) (files int) {
	t.Helper()
	err := filepath.WalkDir(dir, func(_ string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			files++
		}
		return nil // the server deletes files concurrently
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// A run removes all its namespaces and files, and keeps existing namespaces.
func TestCleanUp(t *testing.T) {
	t.Parallel()
	server := faulty.Start(t, nil)
	send(t, http.MethodPost, server.URL+"/v1/namespaces", `{"namespace":["conform_existing"]}`)
	var runs sync.WaitGroup
	for range 2 {
		runs.Go(func() {
			report, err := conformance.Run(t.Context(), conformance.Target{URL: server.URL, Token: faulty.Token},
				conformance.Options{Only: []string{"createNamespace/refusal", "*Table/replay", "*Table/undone"}})
			if err != nil || report.ExitCode() != conformance.ExitPass || len(report.Leftovers) > 0 {
				t.Errorf("Run returned error %v and report %+v, want a pass without leftovers", err, report)
			}
		})
	}
	runs.Wait()
	if names := namespaces(t, server.URL); !slices.Equal(names, []string{"conform_existing"}) {
		t.Errorf("namespaces = %q, want only conform_existing", names)
	}
	testkit.Wait(t, "the deletion of all files", func() bool { return countFiles(t, server.Warehouse) == 0 })
}

var forbid = faultproxy.Respond(faultproxy.Response{Status: http.StatusForbidden, Body: []byte("not allowed")})

func isNamespace(r *http.Request) bool {
	return strings.HasPrefix(r.URL.Path, "/v1/namespaces/") && strings.Count(r.URL.Path, "/") == 3
}

// The report lists everything that could not be removed.
func TestLeftovers(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		keep bool
		// rejects, if set, reports whether the server rejects the nth deletion.
		rejects func(r *http.Request, n int64) bool
		want    string
	}{
		"keep":               {true, nil, "namespaces conform_"},
		"no purge":           {false, func(r *http.Request, _ int64) bool { return r.URL.Query().Has("purgeRequested") }, "files of table conform_"},
		"no drop":            {false, func(r *http.Request, _ int64) bool { return isNamespace(r) }, "namespace conform_"},
		"no drop at first":   {false, func(_ *http.Request, n int64) bool { return n <= 3 }, ""},
		"everything removed": {false, nil, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			catalog := faulty.Start(t, nil).URL
			var deletions atomic.Int64
			proxy := testkit.StartHTTPProxy(t, catalog)
			if test.rejects != nil {
				proxy.SetFaultFor(func(r *http.Request) bool { return r.Method == http.MethodDelete && test.rejects(r, deletions.Add(1)) }, forbid)
			}
			report := run(t, proxy.URL, conformance.Options{Only: []string{"updateTable/replay"}, Keep: test.keep})
			leftovers := strings.Join(report.Leftovers, "\n")
			if !strings.Contains(leftovers, test.want) || test.want == "" && leftovers != "" {
				t.Errorf("leftovers: %q, want %q", leftovers, test.want)
			}
			for _, name := range namespaces(t, catalog) {
				if !strings.Contains(leftovers, name) {
					t.Errorf("the namespace %s remains, but the report does not contain it", name)
				}
			}
		})
	}
}

// An interrupted run waits for its last request, so that it can remove the effect.
func TestInterrupt(t *testing.T) {
	t.Parallel()
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	catalog := faulty.Start(t, nil).URL
	proxy := testkit.StartHTTPProxy(t, catalog)
	isFirstMutation := func(r *http.Request) bool { return r.Method == http.MethodPost && ctx.Err() == nil }
	proxy.SetFaultFor(isFirstMutation, func(_ http.ResponseWriter, r *http.Request, _ faultproxy.Upstream) {
		body := faultproxy.ReadBody(r)
		interrupt()
		<-time.After(3 * time.Second)
		send(t, r.Method, catalog+r.URL.Path, string(body))
	})
	report, err := conformance.Run(ctx, conformance.Target{URL: proxy.URL, Token: faulty.Token},
		conformance.Options{Only: []string{"updateTable"}, Parallel: 1, Pause: time.Millisecond})
	if err != nil {
		t.Fatal(err)
	}
	if !report.Interrupted || report.ExitCode() != conformance.ExitInconclusive || report.Summary().Skipped != len(report.Results) {
		t.Errorf("got interrupted = %v, exit code %d and %+v; want an interrupted, inconclusive run with every case skipped",
			report.Interrupted, report.ExitCode(), report.Summary())
	}
	if names := namespaces(t, catalog); len(names) > 0 || len(report.Leftovers) > 0 {
		t.Errorf("namespaces %q remain and the report lists leftovers %q, want none", names, report.Leftovers)
	}
}

// If the server becomes unreachable, the run ends without failures.
func TestUnreachableServer(t *testing.T) {
	t.Parallel()
	var hasPassed atomic.Bool
	proxy := testkit.StartHTTPProxy(t, faulty.Start(t, nil).URL)
	proxy.SetFaultFor(func(*http.Request) bool { return hasPassed.Load() }, faultproxy.DropRequest)
	report := run(t, proxy.URL, conformance.Options{
		Only: []string{"server", "createTable"},
		OnResult: func(r conformance.Result, _, _ int) {
			if r.Status == conformance.Pass {
				hasPassed.Store(true)
			}
		},
	})
	s := report.Summary()
	if report.Unreachable == "" || report.ExitCode() != conformance.ExitInconclusive || s.Fail+s.Inconclusive > 0 || s.Pass == 0 {
		t.Errorf("got unreachable = %q, exit code %d and %+v; want an unreachable, inconclusive run with only passed and skipped cases",
			report.Unreachable, report.ExitCode(), s)
	}
}

const (
	createNamespace = "POST /v1/{prefix}/namespaces"
	loadNamespace   = "GET /v1/{prefix}/namespaces/{namespace}"
	createTable     = "POST /v1/{prefix}/namespaces/{namespace}/tables"
	loadTable       = "GET /v1/{prefix}/namespaces/{namespace}/tables/{table}"
	dropTable       = "DELETE /v1/{prefix}/namespaces/{namespace}/tables/{table}"
)

var pathParameter = regexp.MustCompile(`\\\{[a-z]+\\\}`)

// startPartial starts a server that implements only the given endpoints.
func startPartial(t *testing.T, endpoints ...string) string {
	t.Helper()
	var served []*regexp.Regexp
	for _, e := range endpoints {
		pattern := regexp.QuoteMeta(strings.Replace(e, "/{prefix}", "", 1))
		served = append(served, regexp.MustCompile("^"+pathParameter.ReplaceAllString(pattern, "[^/]+")+"$"))
	}
	return testkit.Intercept(t, faulty.Start(t, nil).URL, func(w http.ResponseWriter, r *http.Request, next faultproxy.Upstream) {
		if r.URL.Path == "/v1/config" {
			_ = json.NewEncoder(w).Encode(map[string]any{"endpoints": endpoints, "idempotency-key-lifetime": "PT30M"})
			return
		}
		if slices.ContainsFunc(served, func(p *regexp.Regexp) bool { return p.MatchString(r.Method + " " + r.URL.Path) }) {
			next.ServeHTTP(w, r)
			return
		}
		http.NotFound(w, r)
	})
}

// A server with few operations passes if they are correct. Cases that need missing
// operations are skipped.
func TestPartialServer(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		endpoints []string
		exitCode  int
		skipped   []string
	}{
		"with dropTable":    {[]string{createNamespace, loadNamespace, createTable, loadTable, dropTable}, conformance.ExitPass, nil},
		"without dropTable": {[]string{createNamespace, loadNamespace, createTable, loadTable}, conformance.ExitPass, []string{"createTable/undone"}},
		"without reads":     {[]string{createNamespace, createTable, dropTable}, conformance.ExitInconclusive, []string{"createTable/replay", "server/reads"}},
		"without createNamespace": {
			[]string{createTable, loadTable, dropTable}, conformance.ExitInconclusive, []string{"createTable/replay", "server/error-format"},
		},
		"empty": {[]string{}, conformance.ExitInconclusive, []string{"server/reads", "server/error-format"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			report := run(t, startPartial(t, test.endpoints...), conformance.Options{Only: []string{"server", "createTable"}, Parallel: 8})
			for _, r := range report.Results {
				if r.Status == conformance.Fail || r.Status == conformance.Inconclusive {
					t.Errorf("case %s/%s has status %s, want neither failed nor inconclusive: %s", r.Operation, r.Case, r.Status, r.Finding)
				}
			}
			for _, name := range test.skipped {
				operation, id, _ := strings.Cut(name, "/")
				if r := report.Result(operation, id); r.Status != conformance.Skipped || !strings.Contains(r.Finding, "does not advertise") {
					t.Errorf("case %s has status %s and finding %q, want it skipped as not advertised", name, r.Status, r.Finding)
				}
			}
			if got := report.ExitCode(); got != test.exitCode {
				t.Errorf("exit code %d, want %d", got, test.exitCode)
			}
		})
	}
}

// The case other-principal is inconclusive if the second principal has no permissions.
func TestSecondPrincipal(t *testing.T) {
	t.Parallel()
	proxy := testkit.StartHTTPProxy(t, faulty.Start(t, nil).URL)
	proxy.SetFaultFor(func(r *http.Request) bool {
		return r.Header.Get("Authorization") == "Bearer "+faulty.OtherToken && r.Method != http.MethodGet
	}, forbid)
	target := conformance.Target{URL: proxy.URL, Token: faulty.Token, SecondToken: faulty.OtherToken}
	report, err := conformance.Run(t.Context(), target, conformance.Options{Only: []string{"createTable/other-principal"}})
	if err != nil {
		t.Fatal(err)
	}
	if r := report.Results[0]; r.Status != conformance.Inconclusive || !strings.Contains(r.Finding, "needs the same permissions as the first") {
		t.Errorf("got status %s and finding %q, want inconclusive because the second principal lacks permissions", r.Status, r.Finding)
	}
	target.SecondToken = "unknown"
	if _, err := conformance.Run(t.Context(), target, conformance.Options{}); err == nil || !strings.Contains(err.Error(), "rejected the second token") {
		t.Errorf("Run with an unknown second token = %v, want an error about that token", err)
	}
}

// Each field of the target affects the requests of the run.
func TestTarget(t *testing.T) {
	t.Parallel()
	catalog := faulty.Start(t, nil).URL
	tokens := map[string]string{"id": faulty.Token, "second": faulty.OtherToken}
	server := testkit.Intercept(t, catalog, func(w http.ResponseWriter, r *http.Request, next faultproxy.Upstream) {
		if got := r.Header.Get("X-Realm"); got != "east" {
			t.Errorf("%s %s has X-Realm %q, want east", r.Method, r.URL, got)
		}
		if r.URL.Path == "/deep/catalog/v1/oauth/tokens" {
			token := tokens[r.PostFormValue("client_id")]
			if token == "" || r.PostFormValue("client_secret") != "se:cret" || r.PostFormValue("scope") != "catalog" {
				t.Errorf("token request form = %v, want the client's ID, secret and scope", r.PostForm)
			}
			_, _ = io.WriteString(w, `{"access_token":"`+token+`","token_type":"bearer"}`)
			return
		}
		if r.URL.Path == "/deep/catalog/v1/config" {
			if got := r.URL.Query().Get("warehouse"); got != "big one" {
				t.Errorf(`warehouse = %q, want "big one"`, got)
			}
			_, _ = io.WriteString(w, `{"defaults":{"prefix":"west"},"overrides":{"prefix":"east/one"},"idempotency-key-lifetime":"PT30M"}`)
			return
		}
		path, found := strings.CutPrefix(r.URL.Path, "/deep/catalog/v1/east/one/")
		if !found {
			t.Errorf("%s %s does not have the prefix", r.Method, r.URL)
		}
		r.URL.Path = "/v1/" + path
		next.ServeHTTP(w, r)
	})
	report, err := conformance.Run(t.Context(), conformance.Target{
		URL: server + "/deep/catalog/", Warehouse: "big one",
		OAuth:       &conformance.OAuth{ClientID: "id", ClientSecret: "se:cret"},
		SecondOAuth: &conformance.OAuth{ClientID: "second", ClientSecret: "se:cret"},
		Header:      http.Header{"X-Realm": {"east"}},
	}, conformance.Options{Only: []string{"createNamespace/replay", "createNamespace/other-principal"}})
	if err != nil || report.Summary().Pass != 2 {
		t.Errorf("Run returned error %v and report %+v, want 2 passed cases", err, report)
	}
}
