package faulty

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/onceberg/onceberg/conformance"
	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/wire/keytime"
)

// retryCases are the cases that compare a replay with the first response in different ways.
var retryCases = []string{"replay", "undone", "concurrent", "disconnect", "refusal", "recreated", "key-case"}

var stateUnknown = errorResponse(http.StatusInternalServerError, "CommitStateUnknownException", "The request is still running")

// reuseCases send keys that a strict server rejects.
var reuseCases = []string{"replay", "other-operation", "other-resource", "other-body", "malformed-key"}

func casesOf(ids []string, operations ...string) (only []string) {
	for _, operation := range operations {
		for _, id := range ids {
			only = append(only, operation+"/"+id)
		}
	}
	return only
}

// Servers that differ from ours in ways that the spec allows fail no must or should case. None of
// them marks its replays with a header.
func TestConformingServerVariants(t *testing.T) {
	t.Parallel()
	testkit.SkipIfShort(t, "runs hundreds of conformance cases")
	commits := casesOf(retryCases, "updateTable")
	for name, test := range map[string]struct {
		install func(*guard) http.Handler
		only    []string
	}{
		"replays by loading the current state": {replayByLoading, casesOf(retryCases, "createNamespace", "createTable", "updateTable", "replaceView")},
		"has no replay header":                 {changeReplay(func(a *response) { a.header.Del("Idempotency-Replayed") }), commits},
		"does not check the key's format": {changeGuard(func(g *guard) {
			g.parseKey = func(values []string) (string, bool) { return values[0], true }
		}), append(casesOf(reuseCases, "updateTable"), "server/reads", "server/error-format")},
		"does not compare the body": {changeFingerprint(func(r *request) { r.body = "" }), casesOf(reuseCases, "createTable", "updateTable")},
		"scopes keys per operation": {changeGuard(func(g *guard) {
			g.recordName = func(key, fingerprint string) string {
				parts := strings.Split(fingerprint, "\n") // the principal, method and path come first
				return key + parts[1] + objectNames.ReplaceAllString(parts[2], "/$1/*")
			}
		}), casesOf(reuseCases, "createTable", "updateTable")},
		"returns 503 before the change":  {changeGuard(func(g *guard) { g.catalog = unavailableOnce(g.catalog) }), commits},
		"makes a duplicate wait":         {changeGuard((*guard).delayTested), []string{"updateTable/concurrent", "updateTable/disconnect"}},
		"returns 503 to a duplicate":     {respondWhileRunning(retryLater()), []string{"updateTable/concurrent", "updateTable/disconnect"}},
		"returns 500 to a duplicate":     {respondWhileRunning(stateUnknown), casesOf([]string{"concurrent", "disconnect"}, "createTable", "updateTable")},
		"shortens a large replay":        {changeReplayedBody(func([]byte) []byte { return []byte("{}") }), []string{"updateTable/large-table"}},
		"rejects keys that look expired": {addMiddleware(rejectOldKeys), []string{"server/clock-behind"}},
		"recomputes the replay of updateProperties": {changeReplayedBody(func(body []byte) []byte {
			lists := decode(string(body))
			lists["removed"], lists["missing"] = []any{}, lists["removed"]
			return []byte(encode(lists))
		}), casesOf([]string{"replay", "concurrent", "disconnect", "key-case"}, "updateProperties")},
		"replays the success after an applied 500": {hideFirstSuccess, casesOf([]string{"replay", "undone", "concurrent", "authorization"}, "createTable", "updateTable")},
		"returns 500 for a large replay": {changeReplay(func(a *response) {
			if len(a.body) > 400_000 {
				*a = *errorResponse(http.StatusInternalServerError, "CommitStateUnknownException", "The response was too large to store")
			}
		}), []string{"updateTable/large-table"}},
		"replays the newer state with its ETag": {replayByLoading, casesOf([]string{"later-etag"}, "createTable", "updateTable")},
		"vends new credentials for a replay": {
			vendCredentials(`"config":{"s3.secret-access-key":"first"}`, `"storage-credentials":[{"prefix":"s3","config":{"s3.secret-access-key":"second"}}]`),
			[]string{"createTable/vended-credentials"},
		},
		"restricts reads":        {restrictReads(rowFilter, rowFilter, rowFilter), casesOf(retryCases, "createTable")},
		"lifts a restriction":    {restrictReads(rowFilter, "{}", "{}"), []string{"createTable/replay", "createTable/later-commit"}},
		"rejects non-ASCII text": {addMiddleware(rejectNonASCII), casesOf([]string{"replay", "forms"}, "createNamespace", "replaceView")},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			expectLegal(t, runSuite(t, &Fault{install: test.install}, test.only...))
		})
	}
	t.Run("keeps keys for ten seconds", func(t *testing.T) {
		t.Parallel()
		only := append([]string{"server/clock-*", "updateTable/late-retry", "updateTable/dropped"}, commits...)
		expectLegal(t, runOnFakeClock(t, Fault{Operations: only, install: func(g *guard) http.Handler {
			g.lifetime = 10 * time.Second
			return changeConfig(func(config map[string]any) { config[lifetimeField] = "PT10S" })(g)
		}}))
	})
}

// Only the server writes a view's files, so a client has none to delete after a 409.
func TestConflictLosesDataOnlyForTables(t *testing.T) {
	t.Parallel()
	busy := retryLater()
	busy.status = http.StatusConflict
	report := runSuite(t, &Fault{install: respondWhileRunning(busy)}, "updateTable/concurrent", "replaceView/concurrent")
	if table := report.Result("updateTable", "concurrent"); table.Harm != conformance.LostData {
		t.Errorf("updateTable is %s with the harm %q, want lost data", table.Status, table.Harm)
	}
	if view := report.Result("replaceView", "concurrent"); view.Status != conformance.Pass {
		t.Errorf("replaceView is %s, want a pass: %s", view.Status, view.Finding)
	}
}

// The spec promises keys only for mutations, and nothing shows whether a second plan was executed.
func TestScansThatIgnoreKeysViolateNoMust(t *testing.T) {
	t.Parallel()
	install := changeGuard(func(g *guard) {
		g.acceptsKey = func(r *http.Request) bool { return isMutation(r) && !strings.Contains(r.URL.Path+"/", "/plan/") }
	})
	report := runSuite(t, &Fault{install: install}, "planTableScan/*")
	for _, r := range report.Results {
		if r.Level == conformance.Must || strings.Contains(r.Finding, "neither executed") {
			t.Errorf("%s is %s at level %s: %s", r.Case, r.Status, r.Level, r.Finding)
		}
	}
	for id, level := range map[string]conformance.Level{"refusal": conformance.Should, "other-resource": conformance.Quality} {
		if r := report.Result("planTableScan", id); r.Status != conformance.Fail || r.Level != level {
			t.Errorf("%s is %s at level %s, want a failure at level %s", id, r.Status, r.Level, level)
		}
	}
}

// After a 4xx, the client would delete the files of the first attempt.
func TestExpiredCommitMayGetStateUnknown(t *testing.T) {
	t.Parallel()
	const lifetime = 5 * time.Second
	install := func(g *guard) http.Handler {
		g.lifetime = lifetime
		server := changeConfig(func(config map[string]any) { config[lifetimeField] = "PT5S" })(g)
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			// lifetime-end sends a commit only if creates ignore keys.
			if !strings.Contains(r.URL.Path, "/tables/") {
				r.Header.Del("Idempotency-Key")
			}
			if created, ok := keytime.Of(r.Header.Get("Idempotency-Key")); ok && g.now().Sub(created) > lifetime {
				stateUnknown.send(w)
				return
			}
			server.ServeHTTP(w, r)
		})
	}
	report := runOnFakeClock(t, Fault{Operations: []string{"server/lifetime-end", "server/clock-behind"}, install: install})
	if report.Summary().Pass != 2 {
		t.Errorf("got %+v, want 2 passed cases", report.Results)
	}
}

func expectLegal(t *testing.T, report *conformance.Report) {
	t.Helper()
	for _, r := range report.Results {
		isAllowed := r.Status == conformance.Pass || r.Status == conformance.Fail && r.Level == conformance.Quality && r.Case != "replay"
		if !isAllowed {
			t.Errorf("%s/%s is %s (%s), want a pass or a quality finding: %s", r.Operation, r.Case, r.Status, r.Level, r.Finding)
		}
	}
}

// A server may hold a key for a whole lease if the first attempt's response never reached the
// client, so that is not a stuck key.
func TestLeaseAfterDisconnectDoesNotFail(t *testing.T) {
	t.Parallel()
	var pending disconnects
	var leased sync.Map
	holdsLease := &Fault{retryTimeout: shortRetryTimeout, install: func(g *guard) http.Handler {
		return pending.serveFirst(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			key := r.Header.Get("Idempotency-Key")
			if willDisconnect(r) {
				leased.Store(key, true)
				// An immediate response could reach the client before it disconnects.
				_, _ = io.Copy(io.Discard, r.Body) // net/http notices the disconnect only after the body
				<-r.Context().Done()
			}
			if _, isLeased := leased.Load(key); isLeased {
				retryLater().send(w)
				return
			}
			g.ServeHTTP(w, r)
		}))
	}}
	options := conformance.Options{Only: []string{"updateTable/disconnect"}}
	r := runSuiteAt(pending.watch(t.Context()), t, Start(t, holdsLease), holdsLease, options).Results[0]
	if r.Status != conformance.Inconclusive {
		t.Errorf("disconnect is %s, want inconclusive: %s", r.Status, r.Finding)
	}
}

// hideFirstSuccess returns 500 to a first attempt, although it records the success.
func hideFirstSuccess(g *guard) http.Handler {
	var seen sync.Map
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, isRetry := seen.LoadOrStore(r.Header.Get("Idempotency-Key")+principalOf(r), true)
		isHidden := !isRetry && isUnderTest(r)
		a := serve(g, r)
		if isHidden && a.status == http.StatusOK {
			a = errorResponse(http.StatusInternalServerError, "RuntimeException", "A listener failed")
		}
		a.send(w)
	})
}

// A 5xx for both an applied request and its retry is safe, but the case has nothing to compare.
func TestUnknownOutcomeIsInconclusive(t *testing.T) {
	t.Parallel()
	for _, status := range []int{http.StatusInternalServerError, http.StatusServiceUnavailable} {
		keepsKey := changeGuard(func(g *guard) {
			g.failAfterChange(status)
			g.isFinal = func(*http.Request, *response) bool { return true }
		})
		report := runSuite(t, &Fault{install: keepsKey, retryTimeout: shortRetryTimeout}, "updateTable/replay", "updateTable/undone")
		if got := report.Result("updateTable", "replay"); got.Status != conformance.Inconclusive || report.ExitCode() != conformance.ExitInconclusive {
			t.Errorf("with status %d, replay is %s with exit code %d, want inconclusive: %s", status, got.Status, report.ExitCode(), got.Finding)
		}
	}
}

// A server may refuse a large table or credentials in any way, without affecting the verdict.
func TestRefusedSetupIsSkipped(t *testing.T) {
	t.Parallel()
	for _, status := range []int{http.StatusRequestEntityTooLarge, http.StatusInternalServerError, http.StatusServiceUnavailable, 0} {
		refuses := addMiddleware(func(g *guard, w http.ResponseWriter, r *http.Request) {
			switch {
			case r.ContentLength < 32<<10 && r.Header.Get("X-Iceberg-Access-Delegation") == "":
				g.ServeHTTP(w, r)
			case status == 0:
				panic(http.ErrAbortHandler)
			default:
				w.WriteHeader(status)
			}
		})
		report := runSuite(t, &Fault{install: refuses, retryTimeout: shortRetryTimeout}, "updateTable/large-table", "createTable/vended-credentials")
		for _, r := range report.Results {
			if r.Status != conformance.Skipped {
				t.Errorf("with status %d, %s is %s, want a skip: %s", status, r.Case, r.Status, r.Finding)
			}
		}
		r := runSuite(t, &Fault{install: refuses, retryTimeout: shortRetryTimeout}, "updateTable/renamed").Results[0]
		if r.Status != conformance.Pass || !strings.Contains(r.Finding, "not tested with a table with over 1 MiB") {
			t.Errorf("with status %d, renamed is %s, want a pass that names the untested table: %s", status, r.Status, r.Finding)
		}
	}
}

// The lifetime is optional, so only a misplaced or invalid one violates the spec.
func TestMissingLifetimeIsQualityFinding(t *testing.T) {
	t.Parallel()
	fault := &Fault{install: changeConfig(func(config map[string]any) { delete(config, lifetimeField) })}
	for isStrict, want := range map[bool]int{false: conformance.ExitPass, true: conformance.ExitFail} {
		options := conformance.Options{All: true, Strict: isStrict, Only: []string{"server/lifetime", "dropTable/replay"}}
		report := runSuiteAt(t.Context(), t, Start(t, fault), fault, options)
		if got := report.Results[0]; got.Status != conformance.Fail || got.Level != conformance.Quality || report.ExitCode() != want {
			t.Errorf("strict %v: %s (%s) with exit code %d, want a quality failure and %d", isStrict, got.Status, got.Level, report.ExitCode(), want)
		}
	}
}

// Only a response with a load's schema may be replaced by a load.
func TestReplayByLoadWithDifferentSchemaFails(t *testing.T) {
	t.Parallel()
	loadsNamespace := addMiddleware(func(g *guard, w http.ResponseWriter, r *http.Request) {
		if g.hasRecord(r) {
			g.load(path.Dir(r.URL.Path)).send(w)
			return
		}
		g.ServeHTTP(w, r)
	})
	if r := runSuite(t, &Fault{install: loadsNamespace}, "updateProperties/replay").Results[0]; r.Status != conformance.Fail {
		t.Errorf("replay is %s, want a failure: %s", r.Status, r.Finding)
	}
}

var objectPathPattern = regexp.MustCompile(`/(tables|views)/[^/]+$`)

// replayByLoading replays a success by loading its object, if that still exists. Its loads include
// a property that the first response lacks.
func replayByLoading(g *guard) http.Handler {
	load := func(r *http.Request) *response {
		a := serve(g.catalog, r)
		body := decode(string(a.body))
		for _, holder := range []members{body, object(body["metadata"])} {
			if properties := object(holder["properties"]); properties != nil {
				properties["location"] = "file:/warehouse"
				a.setBody([]byte(encode(body)))
			}
		}
		return a
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet && principalOf(r) != "" {
			load(r).send(w)
			return
		}
		q, isRetry := readRequest(r), g.hasRecord(r)
		a := serve(g, r)
		if isRetry && a.status == http.StatusOK {
			get, _ := http.NewRequestWithContext(context.WithoutCancel(r.Context()), http.MethodGet, targetOf(q), nil)
			if current := load(get); current.status == http.StatusOK {
				a = current
			}
		}
		a.send(w)
	})
}

// targetOf returns the path of the object that a request creates or changes.
func targetOf(q request) string {
	if objectPathPattern.MatchString(q.path) {
		return q.path
	}
	var body struct {
		Name      string
		Namespace []string
	}
	_ = json.Unmarshal([]byte(q.body), &body)
	return q.path + "/" + body.Name + strings.Join(body.Namespace, "%1F")
}

func rejectOldKeys(g *guard, w http.ResponseWriter, r *http.Request) {
	if looksExpired(r.Header.Get("Idempotency-Key")) {
		errorResponse(http.StatusBadRequest, "BadRequestException", "The key is too old").send(w)
		return
	}
	g.ServeHTTP(w, r)
}

func rejectNonASCII(g *guard, w http.ResponseWriter, r *http.Request) {
	if slices.ContainsFunc([]byte(readRequest(r).body), func(b byte) bool { return b >= 0x80 }) {
		errorResponse(http.StatusBadRequest, "BadRequestException", "Only ASCII is allowed").send(w)
		return
	}
	g.ServeHTTP(w, r)
}
