package iceberg_test

import (
	"net/http"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/internal/iceberg"
)

// An operation without a rule gets one from the table, which must agree with the generator.
func TestTableAgreesWithTheSpec(t *testing.T) {
	var reads []string
	for _, op := range generated.Operations {
		if op.Method == http.MethodGet {
			reads = append(reads, op.Path)
		}
	}
	for _, op := range generated.Operations {
		row := iceberg.ByID(op.ID)
		if op.Method == http.MethodGet || op.Method == http.MethodHead {
			if row.IsKnown() || op.Rule != nil {
				t.Errorf("%s is a read, but has the rules %+v and %+v", op.ID, row, op.Rule)
			}
			continue
		}
		if op.Idempotent && op.Rule == nil {
			t.Errorf("%s accepts a key, but has no rule", op.ID)
		}
		if !row.IsKnown() { // it is newer than the table
			continue
		}
		if got, _, _ := iceberg.Recognize(op.Method, op.Path); !reflect.DeepEqual(got, row) {
			t.Errorf("%s is %s, but its row is %+v", op.ID, op.Endpoint(), row)
		}
		if isCommit := row.Effect == iceberg.Commit || row.Effect == iceberg.Replace; isCommit != op.StateUnknown {
			t.Errorf("%s: StateUnknown is %v, but the effect is %s", op.ID, op.StateUnknown, row.Effect)
		}
		if op.Idempotent == (row.Effect == iceberg.NoChange) {
			t.Errorf("%s: Idempotent is %v, but the effect is %s", op.ID, op.Idempotent, row.Effect)
		}
		got, err := iceberg.Declared(*op.Rule).Resolve(op.Method, op.Path, op.Status)
		if err != nil || got.Effect != row.Effect || got.Kind != row.Kind || got.Name != row.Name || got.Read != row.Read ||
			got.ReturnsObject() != row.ReturnsObject() || got.ReturnsMember("config") != row.ReturnsMember("config") {
			t.Errorf("%s: the generated rule is %+v, error %v, but its row is %+v", op.ID, got, err, row)
		}
		if !op.Idempotent {
			continue
		}
		if !slices.Contains(reads, iceberg.BasePath+row.Read) {
			t.Errorf("%s: the spec has no GET %s", op.ID, row.Read)
		}
		if got := iceberg.Identify("renamed", op.Method, op.Path); !reflect.DeepEqual(got, row) {
			t.Errorf("%s is identified as %+v", op.ID, got)
		}
		if same := iceberg.ByID(row.StandardID()); same.Effect != row.Effect || same.Kind != row.Kind || same.Name != row.Name {
			t.Errorf("%s has the standard ID of %+v", op.ID, same)
		}
	}
}

// No combination of values may panic, and a rule that Resolve accepts must give paths without parameters.
func TestResolveAcceptsOnlyUsableRules(t *testing.T) {
	paths := []string{
		"", "/", "x", "//", "/{a}", "/{prefix}", "/{prefix}/", "/things", "/things/{a}", "/{a}/{b}", "/v1/{prefix}/namespaces", "/v1/{prefix}/namespaces/{a}",
		"/v1/{prefix}/namespaces/{a}/things", "/v1/{prefix}/namespaces/{a}/things/{b}", "/v1/{prefix}/namespaces/{a}/things/{b}/parts/{c}",
		"/v1/{prefix}/namespaces/{a}/tables/{b}", "/v2/{prefix}/namespaces/{a}/tables/{b}", "/v1/{prefix}/things/rename", "/namespaces/{a", "/{a}/namespaces/{prefix}",
	}
	body := func() []byte {
		const id = `{"namespace":["n"],"name":"t"}`
		return []byte(`{"name":"t","namespace":["n"],"source":` + id + `,"destination":` + id + `,"table-changes":[{"identifier":` + id + `}]}`)
	}
	accepted := 0
	for effect := range strings.SplitSeq(",Drop,unknown,none,create,register,commit,replace,update,set-properties,rename,drop,plan", ",") {
		for _, name := range []string{"", "query", "path", "body", "source-and-destination", "table-changes"} {
			for i := range len(paths) * len(paths) {
				template, rule := paths[i/len(paths)], iceberg.Declared{Effect: effect, Name: name, Load: paths[i%len(paths)]}
				op, err := rule.Resolve("POST", template, 200)
				if err != nil && op.IsKnown() {
					t.Fatalf("%+v for %s is invalid, but has the rule %+v", rule, template, op)
				}
				if op.Read == "" {
					continue
				}
				accepted++
				segments := strings.Split(strings.NewReplacer("{", "", "}", "").Replace(op.Path), "/")[1:]
				if _, path := op.ObjectPaths(segments, body, ""); strings.Count(path, "/") != strings.Count(op.Read, "/") {
					t.Fatalf("%+v for %s reads %q", rule, template, path)
				}
				if strings.HasPrefix(template, "/v1") && strings.HasPrefix(rule.Load, "/v2") {
					t.Fatalf("%+v for %s reads through another version", rule, template)
				}
			}
		}
	}
	if accepted == 0 {
		t.Error("Resolve accepts no rule")
	}
}

func TestIdentify(t *testing.T) {
	const table = "/namespaces/{namespace}/tables/{table}"
	for _, c := range []struct{ id, method, template, wantID, wantPath string }{
		{"commit", "POST", "/api/v1/{prefix}/namespaces/{ns}/tables/{name}", "updateTable", table},
		{"DropTable", "DELETE", "/catalog" + table, "dropTable", table},
		{"remove", "DELETE", "/catalog" + table, "", "/catalog" + table},
		{"remove", "DELETE", "/v1/{tenant}" + table, "", "/v1/{tenant}" + table},
		{"dropTable", "PUT", "/v1/{prefix}" + table, "", table},
		{"dropTable", "DELETE", "/v1/{prefix}/orders/{id}", "", "/orders/{id}"},
		{"reportMetrics", "POST", "/v1/{prefix}" + table + "/metrics", "", table + "/metrics"},
	} {
		got := iceberg.Identify(c.id, c.method, c.template)
		if got.ID != c.wantID || got.Path != c.wantPath || !reflect.DeepEqual(got.Rule, iceberg.ByID(c.wantID).Rule) {
			t.Errorf("Identify(%q, %q, %q) = %+v, want ID %q with its rule and path %q",
				c.id, c.method, c.template, got, c.wantID, c.wantPath)
		}
	}
}

func TestUnknownOperationHasNoPrivileges(t *testing.T) {
	var rule iceberg.Rule
	body := func() []byte { return []byte(`{"name":"t","stage-create":true}`) }
	before, after := rule.ObjectPaths([]string{"namespaces", "n"}, body, "")
	if rule.IsKnown() || rule.IsHarmless(body) || rule.ReturnsObject() || rule.StandardID() != "" || before+after != "" {
		t.Errorf("the zero Rule is not opaque; its paths are %q and %q", before, after)
	}
}

func TestObjectPaths(t *testing.T) {
	const (
		table   = "/namespaces/n/tables/t"
		rename  = `{"source":{"namespace":["a","b"],"name":"x y"},"destination":{"namespace":["c"],"name":"x+/"}}`
		changes = `{"table-changes":[{"identifier":{"namespace":["n"],"name":"t"}},{"identifier":{"namespace":["n"],"name":"u"}}]}`
	)
	for _, c := range []struct {
		id, path, body string
		separator      iceberg.Separator
		before, after  string // after is empty if it equals before
	}{
		{id: "createNamespace", path: "namespaces", body: `{"namespace":["a","b"]}`, before: "/namespaces/a%1Fb"},
		{id: "createNamespace", path: "namespaces", body: `{"namespace":["a","b"]}`, separator: ".", before: "/namespaces/a.b"},
		{id: "createNamespace", path: "namespaces", body: `{"namespace":[],"name":"t"}`},
		{id: "dropNamespace", path: "namespaces/a%1fb", before: "/namespaces/a%1fb"},
		{id: "updateProperties", path: "namespaces/n/properties", before: "/namespaces/n"},
		{id: "createTable", path: "namespaces/n/tables", body: `{"namespace":1,"name":"t"}`, before: table},
		{id: "createTable", path: "namespaces/n/tables", body: `{"name":"t"`},
		{id: "registerTable", path: "namespaces/n/register", body: `{"name":"t"}`, before: table},
		{id: "createView", path: "namespaces/n/views", body: `{"name":"{v}"}`, before: "/namespaces/n/views/%7Bv%7D"},
		{id: "registerView", path: "namespaces/n/register-view", body: `{"name":"v"}`, before: "/namespaces/n/views/v"},
		{id: "updateTable", path: table[1:], before: table},
		{id: "unregisterTable", path: table[1:] + "/unregister", before: table},
		{id: "cancelPlanning", path: table[1:] + "/plan/1", before: table},
		{id: "dropView", path: "views/v", before: "/views/v"},
		{id: "commitTransaction", path: "transactions/commit", body: changes, before: table},
		{id: "commitTransaction", path: "transactions/commit", body: `{"table-changes":[]}`},
		{id: "renameTable", path: "tables/rename", body: rename, before: "/namespaces/a%1Fb/tables/x%20y", after: "/namespaces/c/tables/x%2B%2F"},
		{id: "renameView", path: "views/rename", body: rename, separator: ".", before: "/namespaces/a.b/views/x%20y", after: "/namespaces/c/views/x%2B%2F"},
	} {
		rule := iceberg.ByID(c.id).Rule
		before, after := rule.ObjectPaths(strings.Split(c.path, "/"), func() []byte {
			if rule.Name == iceberg.InPath {
				t.Errorf("%s: the body is read, although the path has the name", c.id)
			}
			return []byte(c.body)
		}, c.separator)
		if c.after == "" {
			c.after = c.before
		}
		if before != c.before || after != c.after {
			t.Errorf("%s %s: got %q and %q, want %q and %q", c.id, c.body, before, after, c.before, c.after)
		}
	}
}

func TestRuleProperties(t *testing.T) {
	staged := func() []byte { return []byte(`{"stage-create":true}`) }
	const objects = "createTable createView registerTable registerView replaceView"
	for name, c := range map[string]struct {
		holds func(iceberg.Rule) bool
		want  string
	}{
		"IsTransaction":     {iceberg.Rule.IsTransaction, "commitTransaction"},
		"ReturnsObject":     {iceberg.Rule.ReturnsObject, objects + " updateTable"},
		"ReturnsDetails":    {iceberg.Rule.ReturnsDetails, objects + " updateTable createNamespace planTableScan unregisterTable"},
		"returns metadata":  {func(r iceberg.Rule) bool { return r.ReturnsMember("metadata-location") }, objects + " updateTable"},
		"returns config":    {func(r iceberg.Rule) bool { return r.ReturnsMember("config") }, objects},
		"can be staged":     {func(r iceberg.Rule) bool { return r.IsStaged(staged) }, "createTable"},
		"can be harmless":   {func(r iceberg.Rule) bool { return r.IsHarmless(staged) }, "createTable planTableScan fetchScanTasks cancelPlanning"},
		"harmless for sure": {func(r iceberg.Rule) bool { return r.IsHarmless(func() []byte { return nil }) }, "planTableScan fetchScanTasks cancelPlanning"},
	} {
		for _, op := range generated.Operations {
			if got := c.holds(iceberg.ByID(op.ID).Rule); got != slices.Contains(strings.Fields(c.want), op.ID) {
				t.Errorf("property %q of %s = %t, want %t", name, op.ID, got, !got)
			}
		}
	}
}

func TestEngineQuirks(t *testing.T) {
	habits := map[string]func(iceberg.Engine) bool{
		"AcceptsBareSuccess":       iceberg.Engine.AcceptsBareSuccess,
		"RepeatsOnlyBrokenPost":    iceberg.Engine.RepeatsOnlyBrokenPost,
		"DecodesSeparator":         iceberg.Engine.DecodesSeparator,
		"DeletesAfterAnyError":     iceberg.Engine.DeletesAfterAnyError,
		"RepeatsWithoutKey":        iceberg.Engine.RepeatsWithoutKey,
		"ReplacesKeyAfterRenewal":  iceberg.Engine.ReplacesKeyAfterRenewal,
		"RenewsToken":              iceberg.Engine.RenewsToken,
		"DeletesAfterExpiredToken": iceberg.Engine.DeletesAfterExpiredToken,
		"DeletesAfterUnavailable":  iceberg.Engine.DeletesAfterUnavailable,
		"ResendsAfterBadGateway":   iceberg.Engine.ResendsAfterBadGateway,
		"HasFewRetries":            iceberg.Engine.HasFewRetries,
		"EncodesSpaceAsPlus":       iceberg.Engine.EncodesSpaceAsPlus,
	}
	const (
		java          = "DeletesAfterExpiredToken HasFewRetries EncodesSpaceAsPlus"
		oldJava       = java + " DeletesAfterUnavailable"
		resendingJava = oldJava + " ResendsAfterBadGateway"
		duckDB        = "AcceptsBareSuccess RepeatsWithoutKey RenewsToken"
		duckDB1       = duckDB + " DeletesAfterAnyError"
		pyIceberg     = "RenewsToken DecodesSeparator ReplacesKeyAfterRenewal"
		unknown       = "DeletesAfterExpiredToken DeletesAfterUnavailable"
	)
	for _, c := range []struct{ userAgent, clientVersion, want string }{
		{"Apache-HttpClient/5.6", "Apache Iceberg 2.0.0", java},
		{"Apache-HttpClient/5.6", "Apache Iceberg 1.12.0", java},
		{"Apache-HttpClient/5.6", "Apache Iceberg 1.11.0-SNAPSHOT (commit 0123456)", java},
		{"Apache-HttpClient/5.5", "Apache Iceberg 1.10.1 (commit 0123456)", oldJava},
		{"Apache-HttpClient/5.4", "Apache Iceberg 1.9.1 (commit 0123456)", resendingJava},
		{"Apache-HttpClient/5.4", "Apache Iceberg unspecified (commit 0123456)", resendingJava},
		{"Apache-HttpClient/5.4", "Apache Iceberg unknown (commit unknown)", resendingJava},
		{"Apache-HttpClient/5.3", "Apache Iceberg 1.5.2-amzn-0 (commit 0123456)", resendingJava},
		{"Apache-HttpClient/5.2", "Apache Iceberg 1.4.3 (commit 0123456)", oldJava},
		{"Apache-HttpClient/5.1", "Apache Iceberg 0.14.1 (commit 0123456)", oldJava},
		{"Trino/490 iceberg-java/1.13.0 (jvm 25)", "", java},
		{"Trino/438 iceberg-java/1.9.0 (jvm 17.0.9)", "", resendingJava},
		{"duckdb/v1.4.1(linux_amd64) cli", "", duckDB1},
		{"duckdb/v1.5.5(linux_amd64) python/3.11", "", duckDB1},
		{"app/1 (linux; (x) y) DuckDB/v1.5.6(linux_amd64)", "", duckDB1},
		{"duckdb/v1.50.0(linux_amd64)", "", duckDB + " DeletesAfterExpiredToken"},
		{"cpp-httplib DuckDB", "", duckDB + " DeletesAfterExpiredToken"},
		{"duckdb/v2.0.0(linux_amd64) python/3.14", "", duckDB + " DeletesAfterExpiredToken RepeatsOnlyBrokenPost"},
		{"PyIceberg/0.12.0", "PyIceberg 0.12.0", pyIceberg},
		{"dlt/2 pyiceberg/0.13.0 (cpython 3.14.8)", "", pyIceberg},
		{"PyIceberg/0.12.0 onceberg-proxy", "PyIceberg 0.12.0", "RenewsToken DecodesSeparator"},
		{"gateway", "PyIceberg 0.12.0 onceberg-proxy", "RenewsToken DecodesSeparator"},
		{"gateway/1", "PyIceberg 0.13.0", pyIceberg},
		{"duckdb-loader/1 iceberg-go/0.8.0 (go 1.27; duckdb/v1.5.5 (x) pyiceberg/0.13)", "0.14.1", unknown},
		{"Apache-HttpClient/5.3", "", unknown},
		{"Go-http-client/1.1", "", unknown},
		{"", "", unknown},
	} {
		engine := iceberg.EngineOf(http.Header{"User-Agent": {c.userAgent}, "X-Client-Version": {c.clientVersion}})
		for name, has := range habits {
			if got := has(engine); got != slices.Contains(strings.Fields(c.want), name) {
				t.Errorf("User-Agent %q, version %q: %s = %t, want %t", c.userAgent, c.clientVersion, name, got, !got)
			}
		}
	}
}
