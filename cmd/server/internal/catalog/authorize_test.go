package catalog_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/iotest"

	"github.com/google/go-cmp/cmp"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/limits"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/runtime"
)

// authorizer delegates to allow, and records the accesses it was asked about. If allow is nil, it
// allows everything.
type authorizer struct {
	allow    func(principal string, a catalog.Access) (bool, error)
	mu       sync.Mutex
	accesses []string
}

func (z *authorizer) Allows(_ context.Context, principal string, a catalog.Access) (bool, error) {
	z.mu.Lock()
	defer z.mu.Unlock()
	z.accesses = append(z.accesses, accessText(a))
	if z.allow == nil {
		return true, nil
	}
	return z.allow(principal, a)
}

// accessText describes an access unambiguously, unlike catalog.Access.String.
func accessText(a catalog.Access) string {
	return fmt.Sprintf("%s %s %q %q", a.Action, a.Kind, a.Namespace, a.Name)
}

// newAuthorizedHandler returns a catalog that uses an authorizer and ignores idempotency keys.
func newAuthorizedHandler(t testing.TB, config catalog.Config, a catalog.Authorizer) http.Handler {
	t.Helper()
	h, _ := newHandler(t, config, "", nil, a)
	return h
}

const (
	testNamespace = "/v1/namespaces/a%1Fb.c"
	testTable     = testNamespace + "/tables/o%20%2F"
	testView      = testNamespace + "/views/o%20%2F"
	oldName       = `{"namespace":["a","b.c"],"name":"o /"}`
	newName       = `{"namespace":["d"],"name":"p"}`
)

// accessCases lists the accesses that each operation needs. "TABLE", "VIEW" and "NS" stand for the
// table, view and namespace in the path.
var accessCases = []struct {
	operation, method, path, body string
	want                          []string
}{
	{"getConfig", "GET", "/v1/config", "", nil},
	{"getToken", "POST", "/v1/oauth/tokens", "grant_type=client_credentials&client_id=i&client_secret=s", nil},
	{"listNamespaces", "GET", "/v1/namespaces", "", []string{`list namespace [] ""`}},
	{"listNamespaces", "GET", "/v1/namespaces?parent=a%1Fb.c", "", []string{"list NS"}},
	{"createNamespace", "POST", "/v1/namespaces", `{"namespace":["a","b.c"]}`, []string{"create NS"}},
	{"loadNamespaceMetadata", "GET", testNamespace, "", []string{"read NS"}},
	{"loadNamespaceMetadata", "GET", "/v1/some-prefix/namespaces/a%1fb.c", "", []string{"read NS"}},
	{"namespaceExists", "HEAD", testNamespace, "", []string{"read NS"}},
	{"dropNamespace", "DELETE", testNamespace, "", []string{"drop NS"}},
	{"updateProperties", "POST", testNamespace + "/properties", `{}`, []string{"write NS"}},
	{"listTables", "GET", testNamespace + "/tables", "", []string{"list NS"}},
	{"createTable", "POST", testNamespace + "/tables", newTable("o /"), []string{"create TABLE"}},
	{"listFunctions", "GET", testNamespace + "/functions", "", nil},
	{"loadFunction", "GET", testNamespace + "/functions/o%20%2F", "", nil},
	{"planTableScan", "POST", testTable + "/plan", `{}`, []string{"read TABLE"}},
	{"fetchPlanningResult", "GET", testTable + "/plan/1", "", []string{"read TABLE"}},
	{"cancelPlanning", "DELETE", testTable + "/plan/1", "", []string{"read TABLE"}},
	{"fetchScanTasks", "POST", testTable + "/tasks", `{"plan-task":"1"}`, []string{"read TABLE"}},
	{"registerTable", "POST", testNamespace + "/register", registration("o /", "file:/x"), []string{"create TABLE"}},
	{"registerTable", "POST", testNamespace + "/register", registration("o /", "file:/x", `"overwrite":true`), []string{"create TABLE", "write TABLE"}},
	{"loadTable", "GET", testTable, "", []string{"read TABLE"}},
	{"updateTable", "POST", testTable, setProperty("a", "b"), []string{"write TABLE"}},
	{"updateTable", "POST", testTable, `{"requirements":[{"type":"assert-create"}],"updates":[]}`, []string{"create TABLE"}},
	{"dropTable", "DELETE", testTable, "", []string{"drop TABLE"}},
	{"tableExists", "HEAD", testTable, "", []string{"read TABLE"}},
	{"unregisterTable", "POST", testTable + "/unregister", "", []string{"drop TABLE", "read TABLE"}},
	{"loadCredentials", "GET", testTable + "/credentials", "", []string{"read TABLE"}},
	{"signRequest", "POST", testTable + "/sign", `{"method":"GET","region":"x","uri":"s3://a","headers":{}}`, nil},
	{
		"renameTable", "POST", "/v1/tables/rename", `{"source":` + oldName + `,"destination":` + newName + `}`,
		[]string{"drop TABLE", "read TABLE", `create table ["d"] "p"`},
	},
	{"reportMetrics", "POST", testTable + "/metrics", scanReport, []string{"read TABLE"}},
	{
		"commitTransaction", "POST", "/v1/transactions/commit",
		`{"table-changes":[{"identifier":` + oldName + `,"requirements":[],"updates":[]},` +
			`{"identifier":` + newName + `,"requirements":[{"type":"assert-create"}],"updates":[]}]}`,
		[]string{"write TABLE", `create table ["d"] "p"`},
	},
	{"listViews", "GET", testNamespace + "/views", "", []string{"list NS"}},
	{"createView", "POST", testNamespace + "/views", newView("o /"), []string{"create VIEW"}},
	{"loadView", "GET", testView, "", []string{"read VIEW"}},
	{"replaceView", "POST", testView, setProperty("a", "b"), []string{"write VIEW"}},
	{"dropView", "DELETE", testView, "", []string{"drop VIEW"}},
	{"viewExists", "HEAD", testView, "", []string{"read VIEW"}},
	{
		"renameView", "POST", "/v1/views/rename", `{"source":` + oldName + `,"destination":` + newName + `}`,
		[]string{"drop VIEW", "read VIEW", `create view ["d"] "p"`},
	},
	{"registerView", "POST", testNamespace + "/register-view", registration("o /", "file:/x"), []string{"create VIEW"}},
}

// alternativeActions lists the operations that another action also allows.
var alternativeActions = map[string]catalog.Action{"namespaceExists": catalog.ActionList}

// Each operation needs all of its accesses.
func TestAccesses(t *testing.T) {
	t.Parallel()
	config := newConfig(t, catalog.Config{}, "sqlite")
	untested := map[string]bool{}
	for _, op := range generated.Operations {
		untested[op.ID] = true
	}
	names := strings.NewReplacer("TABLE", `table ["a" "b.c"] "o /"`, "VIEW", `view ["a" "b.c"] "o /"`, "NS", `namespace ["a" "b.c"] ""`)
	for _, c := range accessCases {
		delete(untested, c.operation)
		want := strings.Split(names.Replace(strings.Join(c.want, "\n")), "\n")
		if c.want == nil {
			want = nil
		}
		all := &authorizer{}
		if r := send(newAuthorizedHandler(t, config, all), "ann", c.method, c.path, c.body); r.status == 403 {
			t.Errorf("%s with full access returned %d %s, want anything but 403", c.operation, r.status, r.text)
		}
		got := all.accesses[max(0, len(all.accesses)-len(want)):] // the accesses for the path come first
		if !slices.Equal(got, want) {
			t.Errorf("%s needs %q; want %q", c.operation, got, want)
		}
		for _, denied := range want {
			allBut := &authorizer{allow: func(_ string, a catalog.Access) (bool, error) {
				return accessText(a) != denied && a.Action != alternativeActions[c.operation], nil
			}}
			r := send(newAuthorizedHandler(t, config, allBut), "ann", c.method, c.path, c.body)
			if r.status != 403 || c.method != "HEAD" && !strings.Contains(r.text, "ForbiddenException") {
				t.Errorf("%s without %q returned %d %s, want 403 ForbiddenException", c.operation, denied, r.status, r.text)
			}
		}
	}
	if len(untested) > 0 {
		t.Errorf("not tested: %v", untested)
	}
}

// A principal without rights is refused before the body is read. Only for createNamespace, the body
// contains the whole name.
func TestBodyIsReadAfterAuthorization(t *testing.T) {
	t.Parallel()
	nothing := &authorizer{allow: func(principal string, _ catalog.Access) (bool, error) {
		if principal != "ann" {
			t.Errorf("principal = %q, want ann", principal)
		}
		return false, nil
	}}
	handler := newAuthorizedHandler(t, newConfig(t, catalog.Config{}, "sqlite"), nothing)
	for _, c := range accessCases {
		if len(c.want) == 0 || c.operation == "createNamespace" {
			continue
		}
		r := httptest.NewRequest(c.method, c.path, iotest.ErrReader(errors.New("the body was read")))
		r.Header.Set("X-Principal", "ann")
		tx := httptest.NewRecorder()
		handler.ServeHTTP(tx, r)
		if tx.Code != http.StatusForbidden {
			t.Errorf("%s returned %d %s, want 403", c.operation, tx.Code, tx.Body)
		}
	}
}

// The table in the documentation lists the operations for each action.
func TestDocumentedActions(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("../../../../docs/server/access.md")
	if err != nil {
		t.Fatal(err)
	}
	operations := map[string][]string{}
	for operation, action := range alternativeActions {
		operations[string(action)] = append(operations[string(action)], operation)
	}
	for _, c := range accessCases {
		for _, access := range c.want {
			action, _, _ := strings.Cut(access, " ")
			if !slices.Contains(operations[action], c.operation) {
				operations[action] = append(operations[action], c.operation)
			}
		}
	}
	for _, action := range catalog.Actions {
		_, row, found := strings.Cut(string(text), fmt.Sprintf("\n| `%s` | ", action))
		row, _, _ = strings.Cut(row, " |")
		documented := strings.Split(row, ", ")
		slices.Sort(documented)
		slices.Sort(operations[string(action)])
		if !found || !cmp.Equal(documented, operations[string(action)]) {
			t.Errorf("operations documented for %s differ (-want +got):\n%s", action, cmp.Diff(operations[string(action)], documented))
		}
	}
}

// An error of the authorizer refuses the request. The client does not see its text.
func TestAuthorizerError(t *testing.T) {
	t.Parallel()
	config := newConfig(t, catalog.Config{}, "sqlite")
	for want, err := range map[int]error{
		403: errors.New("s3cr3t"),
		503: runtime.Errorf(http.StatusServiceUnavailable, "", "Later"),
	} {
		failing := &authorizer{allow: func(string, catalog.Access) (bool, error) { return true, err }}
		if r := send(newAuthorizedHandler(t, config, failing), "ann", "GET", testNamespace, ""); r.status != want || strings.Contains(r.text, "s3cr3t") {
			t.Errorf("with authorizer error %v, GET returned %d %s, want %d without the secret", err, r.status, r.text, want)
		}
	}
}

// Long lists and large objects are refused before they are decoded.
func TestBodyLimits(t *testing.T) {
	t.Parallel()
	config := newConfig(t, catalog.Config{Limits: limits.Limits{Properties: 3, Updates: 2}}, "sqlite")
	handler := newAuthorizedHandler(t, config, &authorizer{})
	for body, want := range map[string]string{
		`{"namespace":["a","b"],"properties":{"a":",,,,","b":"\\\",{,,,","c":""}}`: "",
		`{"namespace":["a"],"properties":{"a":"","b":"","c":"","d":""}}`:           "more than 3 fields in an object",
		`{"namespace":["a"],"unknown":[1,2,3]}`:                                    "more than 2 elements in a list",
	} {
		r := send(handler, "ann", "POST", "/v1/namespaces", body)
		if refused := r.status == 400 && strings.Contains(r.text, want); refused != (want != "") {
			t.Errorf("request with body %s returned %d %s, want rejection %q (empty for none)", body, r.status, r.text, want)
		}
	}
}

// A principal can't bypass authorization by spelling a name in an unusual way. The authorizer and
// the handler always see the same name.
func TestNamesCannotBeDisguised(t *testing.T) {
	t.Parallel()
	const good, bad = `{"namespace":["good"],"name":"t"}`, `{"namespace":["bad"],"name":"t"}`
	commit := setProperty("x", "y")[1:]
	goodChange, badChange := `{"identifier":`+good+`,`+commit, `{"identifier":`+bad+`,`+commit
	for label, c := range map[string]struct{ path, body string }{
		"twice":              {"/v1/namespaces", `{"namespace":["bad","new"],"namespace":["good","new"]}`},
		"twice, bad last":    {"/v1/namespaces", `{"namespace":["good","new"],"namespace":["bad","new"]}`},
		"twice, null last":   {"/v1/namespaces", `{"namespace":["bad","new"],"namespace":null}`},
		"escaped":            {"/v1/namespaces", `{"namespace":["good","new"],"\u006eamespace":["bad","new"]}`},
		"other case":         {"/v1/namespaces", `{"namespace":["good","new"],"NAMESPACE":["bad","new"]}`},
		"long s":             {"/v1/namespaces", `{"namespace":["good","new"],"name` + "\u017f" + `pace":["bad","new"]}`},
		"source twice":       {"/v1/tables/rename", `{"source":` + good + `,"source":` + bad + `,"destination":{"namespace":["good"],"name":"n"}}`},
		"source other case":  {"/v1/tables/rename", `{"source":` + good + `,"Source":` + bad + `,"destination":{"namespace":["good"],"name":"n"}}`},
		"source, long s":     {"/v1/tables/rename", `{"source":` + good + `,"` + "\u017f" + `ource":` + bad + `,"destination":{"namespace":["good"],"name":"n"}}`},
		"destination twice":  {"/v1/tables/rename", `{"source":` + good + `,"destination":{"namespace":["good"],"name":"n"},"destination":{"namespace":["bad"],"name":"n"}}`},
		"name twice":         {"/v1/tables/rename", `{"source":` + good + `,"destination":{"namespace":["good"],"name":"n","namespace":["bad"]}}`},
		"changes twice":      {"/v1/transactions/commit", `{"table-changes":[` + goodChange + `],"table-changes":[` + badChange + `]}`},
		"changes left over":  {"/v1/transactions/commit", `{"table-changes":[` + badChange + `],"table-changes":[{` + commit + `]}`},
		"identifier twice":   {"/v1/transactions/commit", `{"table-changes":[{"identifier":` + good + `,"identifier":` + bad + `,` + commit + `]}`},
		"in path and body":   {"/v1/namespaces/good/tables/t", badChange},
		"slash in the path":  {"/v1/namespaces/good/tables/t%2F..%2F..%2Fbad", setProperty("x", "y")},
		"separators at once": {"/v1/namespaces/good%1F..%2Fbad/properties", `{"updates":{"x":"y"}}`},
	} {
		t.Run(label, func(t *testing.T) {
			t.Parallel()
			config := newConfig(t, catalog.Config{}, "sqlite")
			handler := newAuthorizedHandler(t, config, &authorizer{allow: func(principal string, a catalog.Access) (bool, error) {
				return principal == "owner" || len(a.Namespace) > 0 && a.Namespace[0] == "good", nil
			}})
			for _, name := range []string{"good", "bad"} {
				send(handler, "owner", "POST", "/v1/namespaces", `{"namespace":["`+name+`"]}`)
				if r := send(handler, "owner", "POST", "/v1/namespaces/"+name+"/tables", newTable("t")); r.status != 200 {
					t.Fatalf("create table returned %s, want 200", r.text)
				}
			}
			state := func() (all string) {
				for _, path := range []string{
					"/v1/namespaces/bad", "/v1/namespaces?parent=bad", "/v1/namespaces/bad/tables", "/v1/namespaces/bad/tables/t",
				} {
					all += send(handler, "owner", "GET", path, "").text
				}
				return all
			}
			before := state()
			r := send(handler, "ann", "POST", c.path, c.body)
			if after := state(); after != before || r.status >= 500 {
				t.Errorf("request returned %d %s, want no 5xx and no change; the state was\n%s and is now\n%s", r.status, r.text, before, after)
			}
		})
	}
}

// Clients encode spaces and plus signs in different ways. The authorizer and the handler
// see the name that the client meant, for tables and for each level of a namespace.
func TestClientNameEncodings(t *testing.T) {
	t.Parallel()
	z := &authorizer{}
	handler := newAuthorizedHandler(t, newConfig(t, catalog.Config{}, "sqlite"), z)
	for _, name := range []string{"a b", "a+b"} {
		if r := send(handler, "ann", "POST", "/v1/namespaces", `{"namespace":["top","`+name+`"]}`); r.status != 200 {
			t.Fatalf("create namespace returned %s, want 200", r.text)
		}
	}
	const java, python, others = "Apache Iceberg 1.11.0 (commit 0123456789)", "PyIceberg 0.11.0", ""
	for _, c := range []struct{ client, sent, want string }{
		{java, "a+b", "a b"},
		{java, "a%20b", "a b"},
		{java, "a%2Bb", "a+b"},
		{python, "a+b", "a+b"},
		{python, "a%20b", "a b"},
		{python, "a%2Bb", "a+b"},
		{others, "a+b", "a+b"},
		{others, "a%20b", "a b"},
		{others, "a%2Bb", "a+b"},
	} {
		namespace, header := "/v1/namespaces/top%1F"+c.sent, []string{"X-Client-Version", c.client}
		created := send(handler, "ann", "POST", namespace+"/tables", newTable(c.want), header...)
		z.accesses = nil
		dropped := send(handler, "ann", "DELETE", namespace+"/tables/"+c.sent, "", header...)
		if created.status != 200 || dropped.status != 204 {
			t.Errorf("%+v: create returned %d %s and drop %d %s, want 200 and 204", c, created.status, created.text, dropped.status, dropped.text)
		}
		if want := []string{fmt.Sprintf("drop table %q %q", []string{"top", c.want}, c.want)}; !slices.Equal(z.accesses, want) {
			t.Errorf("%+v: the authorizer got %q; want %q", c, z.accesses, want)
		}
	}
}

// The authorizer is called with the name that the handler looks for. The 404 contains that name.
func FuzzAccesses(f *testing.F) {
	f.Add("a%1Fb", "o+%2F", `{"namespace":["a","b"]}`, "%1F")
	f.Add("a.b%2Ec", "x", `{"namespace":["a"],"namespace":["b.c"]}`, "%2E")
	f.Add("%", "%zz", `{`, "")
	f.Add("a%1fb.c", "é", `{"name\u017fpace":["a"],"namespace":[]}`, "%2E")
	config := newConfig(f, catalog.Config{}, "sqlite")
	f.Fuzz(func(t *testing.T, segment, table, body, separator string) {
		config.Separator = separator
		if _, err := catalog.New(config); err != nil {
			return
		}
		var last catalog.Access
		calls := 0
		handler := newAuthorizedHandler(t, config, &authorizer{allow: func(_ string, a catalog.Access) (bool, error) {
			last, calls = a, calls+1
			return true, nil
		}})
		oneSegment := strings.NewReplacer("/", "", "?", "")
		segment, table = oneSegment.Replace(segment), oneSegment.Replace(table)
		for _, target := range []string{"/v1/namespaces/" + segment + "/tables/" + table, "/v1/namespaces/" + segment + "/views/" + table} {
			calls = 0
			r := send(handler, "ann", "GET", target, "")
			if segment == "" {
				continue // names no object, so the authorizer isn't asked
			}
			if name := strings.Join(append(slices.Clone(last.Namespace), last.Name), "."); r.status == 404 && (calls != 1 || !strings.HasSuffix(r.message(), ": "+name)) {
				t.Errorf("%s: the authorizer saw %+v, but the 404 names another object: %s", target, last, r.text)
			}
		}
		calls = 0
		r := send(handler, "ann", "POST", "/v1/namespaces", body)
		if calls == 0 && r.status < 400 || r.status == 200 && toJSON(r.body["namespace"]) != toJSON(last.Namespace) {
			t.Errorf("%s: the authorizer saw %+v, which does not match the response %d %s", body, last, r.status, r.text)
		}
	})
}

// Any namespace, parent and page token has a response that the spec declares.
func FuzzNames(f *testing.F) {
	f.Add("a%1Fb", "a\x1fb", "AAAA")
	f.Add("%", "", "")
	f.Add("a.b%2Ec", "a.b", "x+y")
	f.Add("%ff%00", "\xff", "====")
	config := newConfig(f, catalog.Config{}, "sqlite")
	f.Fuzz(func(t *testing.T, segment, parent, token string) {
		query := url.Values{"parent": {parent}, "pageToken": {token}, "pageSize": {"2"}}.Encode()
		for _, separator := range []string{"", "%2E"} {
			config.Separator = separator
			handler := newAuthorizedHandler(t, config, nil)
			for _, target := range []string{"/v1/namespaces/" + strings.NewReplacer("/", "%2F", "?", "%3F").Replace(segment), "/v1/namespaces?" + query} {
				r := send(handler, "", "GET", target, "")
				if !slices.Contains([]int{200, 400, 404}, r.status) || !json.Valid([]byte(r.text)) {
					t.Errorf("request for %q returned %d %s, want 200, 400 or 404 with a JSON body", target, r.status, r.text)
				}
			}
		}
	})
}
