package report_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/onceberg/onceberg/generator"
	"github.com/onceberg/onceberg/generator/report"
)

const shop = `openapi: 3.1.0
info: {title: Shop, version: '1'}
paths:
  /orders:
    parameters: [{name: idempotency-key, in: header, schema: {type: string}}]
    get:
      operationId: listOrders
      parameters: [{name: page, in: query, schema: {type: integer}}]
      responses: {'200': {description: ok, content: {application/json: {schema: {type: array, items: {$ref: '#/components/schemas/Order'}}}}}}
    post:
      operationId: createOrder
      responses: {'201': {description: ok, content: {application/json: {schema: {$ref: '#/components/schemas/Order'}}}}, '409': {description: no}, '502': {description: unknown}}
  /login:
    post: {operationId: logIn, responses: {'200': {description: ok}}}
components:
  schemas:
    Order:
      type: object
      required: [id]
      properties: {id: {type: integer}, token: {type: string, nullable: true}}
    Coupon: {type: object, required: [code], properties: {code: {type: string}}}
    Voucher: {allOf: [{$ref: '#/components/schemas/Coupon'}]}
`

func analyze(t *testing.T, spec string, c generator.Config) *generator.Analysis {
	t.Helper()
	a, err := generator.Settings{Config: c}.Analyze([]byte(spec))
	if err != nil {
		t.Fatal(err)
	}
	return a
}

func TestReport(t *testing.T) {
	t.Parallel()
	r := report.New(analyze(t, shop, generator.Config{Spec: "shop.yaml", Also: []string{"logIn"}}))
	var text bytes.Buffer
	if err := r.WriteText(&text); err != nil {
		t.Fatal(err)
	}
	want := `Shop 1: 3 operations, 2 idempotent (1 declares Idempotency-Key, and gen adds 1)
shop.yaml, OpenAPI 3.1.0, sha256 ` + r.Spec.SHA256 + `

The "two-phase" and "transactional" lines say what a retry gets in that mode after a 5xx, a timeout or a crash. The
starter server is transactional. "stored" lists the statuses that are replayed, and "released" those after which a
retry runs again. "permissions" names the read used to authorize the caller. If it rejects the caller, the retry gets a
401, a 403 or "state unknown"; if it fails, a 503. To decide yourself, set both Config.Authorize and a principal.

createOrder: POST /orders
  key            declared
  rule           no rule
  two-phase      gets "state unknown", because the effect of the operation is unknown
  transactional  runs again if the attempt was rolled back, and otherwise gets the replay
  permissions    no GET up the path loads a single object, so only your middleware and Config.Authorize check them
                 before a replay
  stored         201, 409
  secrets        /token
  sealed         every record is encrypted; set Config.SealKey

logIn: POST /login
  key            added by also
  rule           no rule
  two-phase      gets "state unknown", because the effect of the operation is unknown
  transactional  runs again if the attempt was rolled back, and otherwise gets the replay
  permissions    no GET up the path loads a single object, so only your middleware and Config.Authorize check them
                 before a replay
  stored         200
  sealed         every record is encrypted; set Config.SealKey

Operations without a key: 1
  listOrders: GET /orders (ignores the declared key)

Repairs: 1
  nullable at /components/schemas/Order/properties/token: OpenAPI 3.1 has no nullable keyword; the schema's types now
    include null
`
	if diff := cmp.Diff(want, text.String()); diff != "" {
		t.Errorf("WriteText mismatch (-want +got):\n%s", diff)
	}

	text.Reset()
	if err := report.WriteJSON(&text, r); err != nil {
		t.Fatal(err)
	}
	var decoded report.Report
	if err := json.Unmarshal(text.Bytes(), &decoded); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(r, decoded, cmpopts.IgnoreUnexported(report.Operation{})); diff != "" || strings.Contains(text.String(), ": null") {
		t.Errorf("JSON report must round-trip and contain no nulls (-want +got):\n%s\n%s", diff, &text)
	}
}

func TestReportNamesSecretHeaders(t *testing.T) {
	t.Parallel()
	const spec = `openapi: 3.1.0
info: {title: Shop, version: '1'}
paths:
  /accounts:
    post:
      operationId: signUp
      responses:
        '201': {$ref: '#/components/responses/Account'}
        '401': {description: never replayed, headers: {X-Login-Token: {schema: {type: string}}}}
components:
  responses:
    Account:
      description: created
      content: {application/json: {schema: {type: object, properties: {password: {type: string}}}}}
      headers:
        authorization: {schema: {type: string}}
        ETag: {schema: {type: string}}
        Set-Cookie: {schema: {type: string}}
        X-Auth-Token: {schema: {type: string}}
        X-Pin: {schema: {type: string}}
`
	for want, c := range map[string]generator.Config{
		"/password, Authorization, Set-Cookie, X-Auth-Token": {},
		"/password, Authorization, Set-Cookie, X-Pin":        {SecretFields: []string{"X-Pin"}, StoredFields: []string{"X-Auth-Token"}},
	} {
		c.Also = []string{"signUp"}
		var text bytes.Buffer
		if err := report.New(analyze(t, spec, c)).WriteText(&text); err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(text.String(), "  secrets        "+want+"\n") {
			t.Errorf("want the secrets %s in the report:\n%s", want, &text)
		}
	}
}

func TestCompare(t *testing.T) {
	t.Parallel()
	none, clients, servers := []string{}, []string{report.Clients}, []string{report.Servers}
	both := []string{report.Clients, report.Servers}
	logIn, orders := []string{"logIn"}, []string{"listOrders", "createOrder"}
	for name, c := range map[string]struct {
		old, new string
		want     []report.Change
	}{
		"nothing":                         {"", "", []report.Change{}},
		"a description":                   {"description: no", "description: yes", []report.Change{}},
		"order of fields":                 {"{type: integer}, token: {type: string, nullable: true}", "{type: integer}, token: {nullable: true, type: string}", []report.Change{}},
		"a field that the allOf requires": {"schemas/Coupon'}]", "schemas/Coupon'}], required: [code]", []report.Change{}},
		"an operation": {
			"  /login:\n    post: {operationId: logIn, responses: {'200': {description: ok}}}\n", "",
			[]report.Change{{Place: "operations.logIn", Old: `{"route":"POST /login","idempotent":false,"operationId":"logIn","responses":{"200":{"description":""}},"parameters":[]}`, Breaks: clients, Operations: logIn}},
		},
		"a path": {"/login:", "/log-in:", []report.Change{{Place: "operations.logIn.route", Old: `"POST /login"`, New: `"POST /log-in"`, Breaks: both, Operations: logIn}}},
		"a key": {
			"    post: {operationId: logIn,", "    post: {operationId: logIn, parameters: [{name: Idempotency-Key, in: header, schema: {type: string}}],",
			[]report.Change{
				{Place: "operations.logIn.idempotent", Old: "false", New: "true", Breaks: none, Operations: logIn},
				{Place: "operations.logIn.parameters.Idempotency-Key", New: `{"name":"Idempotency-Key","in":"header","schema":{"type":"string"}}`, Breaks: none, Operations: logIn},
			},
		},
		"a parameter": {
			"in: query, schema", "in: query, required: true, schema",
			[]report.Change{{Place: "operations.listOrders.parameters.page.required", New: "true", Breaks: clients, Operations: []string{"listOrders"}}},
		},
		"a status":          {"'409': {description: no}, ", "", []report.Change{{Place: "operations.createOrder.responses.409", Old: `{"description":""}`, Breaks: servers, Operations: []string{"createOrder"}}}},
		"a field":           {"id: {type: integer}", "id: {type: integer}, note: {type: string}", []report.Change{{Place: "schemas.Order.note", New: `{"type":"string"}`, Breaks: none, Operations: orders}}},
		"a type":            {"id: {type: integer}", "id: {type: string}", []report.Change{{Place: "schemas.Order.id.type", Old: `"integer"`, New: `"string"`, Breaks: both, Operations: orders}}},
		"a required field":  {"required: [id]", "required: [token, id]", []report.Change{{Place: "schemas.Order.required", New: `"token"`, Breaks: servers, Operations: orders}}},
		"a member of allOf": {"type: object\n      required: [id]", "allOf: [{properties: {x: {type: string}}}]\n      type: object\n      required: [id]", []report.Change{{Place: "schemas.Order.allOf", New: `[{"properties":{"x":{"type":"string"}}}]`, Breaks: both, Operations: orders}}},
		"a parameter's enum": {
			"in: query, schema: {type: integer", "in: query, schema: {enum: [1, 2], type: integer",
			[]report.Change{{Place: "operations.listOrders.parameters.page.schema.enum", New: "[1,2]", Breaks: clients, Operations: []string{"listOrders"}}},
		},
		"an enum with one value": {"id: {type: integer}", "id: {type: integer, enum: [1]}", []report.Change{
			{Place: "schemas.Order.id.const", New: "1", Breaks: servers, Operations: orders},
		}},
		"a missing type": {"in: query, schema: {type: integer}", "in: query, schema: {}", []report.Change{
			{Place: "operations.listOrders.parameters.page.schema.type", Old: `"integer"`, Breaks: servers, Operations: []string{"listOrders"}},
		}},
		"a value of null": {
			"id: {type: integer}", "id: {type: [integer, 'null']}",
			[]report.Change{{Place: "schemas.Order.id.type", Old: `"integer"`, New: `["integer","null"]`, Breaks: clients, Operations: orders}},
		},
		"a type and the spelling of null": {
			"type: string, nullable: true", "type: [integer, 'null']",
			[]report.Change{{Place: "schemas.Order.token.type", Old: `"string"`, New: `"integer"`, Breaks: both, Operations: orders}},
		},
		"an unused schema": {
			"Order:", "Orders: {type: string}\n    Order:",
			[]report.Change{{Place: "schemas.Orders", New: `{"type":"string"}`, Breaks: none, Operations: none}},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if c.old != "" && strings.Count(shop, c.old) != 1 {
				t.Fatalf("bad test case: %q must occur exactly once in the spec", c.old)
			}
			config := generator.Config{Spec: "shop.yaml"}
			d := report.Compare(analyze(t, shop, config), analyze(t, strings.Replace(shop, c.old, c.new, 1), config))
			if diff := cmp.Diff(c.want, d.Changes); diff != "" {
				t.Errorf("Compare changes mismatch (-want +got):\n%s", diff)
			}
		})
	}
}

func TestDiffText(t *testing.T) {
	t.Parallel()
	config := generator.Config{Spec: "shop.yaml"}
	changed := strings.NewReplacer("id: {type: integer}", "id: {type: string}, note: {type: string}", ", '409': {description: no}", "").Replace(shop)
	var text bytes.Buffer
	if err := report.Compare(analyze(t, shop, config), analyze(t, changed, config)).WriteText(&text); err != nil {
		t.Fatal(err)
	}
	want := `old  Shop 1: 3 operations, 1 declares Idempotency-Key, 1 idempotent
new  Shop 1: 3 operations, 1 declares Idempotency-Key, 1 idempotent

removed  operations.createOrder.responses.409: {"description":""}
         may break servers: createOrder
changed  schemas.Order.id.type: "integer" -> "string"
         may break clients and servers: listOrders, createOrder
added    schemas.Order.note: {"type":"string"}
3 differences, 2 may break clients or servers
`
	if diff := cmp.Diff(want, text.String()); diff != "" {
		t.Errorf("WriteText mismatch (-want +got):\n%s", diff)
	}
}

func TestSummaryCountsExcludedOperations(t *testing.T) {
	t.Parallel()
	got := report.Describe(analyze(t, shop, generator.Config{Spec: "shop.yaml", Except: []string{"createOrder"}})).String()
	if want := "Shop 1: 3 operations, 0 idempotent (1 declares Idempotency-Key, but the configuration excludes 1)"; got != want {
		t.Errorf("Describe() = %q, want %q", got, want)
	}
}

func TestSingular(t *testing.T) {
	t.Parallel()
	got := report.Spec{Title: "Shop", Version: "1", Operations: 1, KeyHeader: "Key"}.String()
	if want := "Shop 1: 1 operation, 0 declare Key, 0 idempotent"; got != want {
		t.Errorf("Spec.String() = %q, want %q", got, want)
	}
}

func TestReportNamesOnlyReadsThatAreSent(t *testing.T) {
	t.Parallel()
	const spec = `openapi: 3.1.0
info: {title: Shop, version: '1'}
paths:
  %s:
    parameters: [{name: id, in: path, required: true, schema: {type: string}}]
    get: {operationId: load, responses: {'200': {description: ok}}}
    put: {operationId: change, responses: {'200': {description: ok}}}
    post: {operationId: touch, responses: {'204': {description: ok}}}
    delete: {operationId: remove, responses: {'200': {description: ok}}}
`
	for id, want := range map[string]string{
		"change": "checked before a body is replayed, with load", "touch": "a 204 has no body", "remove": "other than the deleted one",
	} {
		for _, path := range []string{"/orders/{id}", "/orders/{id}/", "/orders/{id}.json", "/Orders({id})"} {
			var text bytes.Buffer
			err := report.New(analyze(t, fmt.Sprintf(spec, path), generator.Config{Spec: "shop.yaml", Also: []string{id}})).WriteText(&text)
			if err != nil || !bytes.Contains(text.Bytes(), []byte(want)) {
				t.Errorf("WriteText for %s %s: error = %v, output:\n%s\nwant it to contain %q", id, path, err, &text, want)
			}
		}
	}
}

func TestReportNamesInvalidReads(t *testing.T) {
	t.Parallel()
	const spec = `openapi: 3.1.0
info: {title: Shop, version: '1'}
paths:
  /orders/{id}:
    parameters: [{name: id, in: path, required: true, schema: {type: string}}]
    get: {operationId: load, parameters: [%s], responses: {'200': {description: ok}}}
    put: {operationId: change, parameters: [%s], responses: {'200': {description: ok}}}
`
	parameter := func(in, name string, isRequired bool) string {
		return fmt.Sprintf("{in: %s, name: %s, required: %t, schema: {type: string}}", in, name, isRequired)
	}
	for _, c := range []struct{ ofRead, ofMutation, missing string }{
		{parameter("query", "view", true), "", `query parameter "view"`},
		{parameter("query", "view", true), parameter("query", "view", false), `query parameter "view"`},
		{parameter("cookie", "shop", true), "", `cookie parameter "shop"`},
		{parameter("header", "If-Match", true), parameter("header", "If-Match", true), `header parameter "If-Match"`},
		{parameter("query", "view", false), "", ""},
		{parameter("query", "view", true), parameter("query", "view", true), ""},
		{parameter("header", "x-shop", true), parameter("header", "X-Shop", true), ""},
	} {
		config := generator.Config{Spec: "shop.yaml", Package: "shop", Router: "none", Runtime: generator.DefaultConfig().Runtime, Also: []string{"change"}}
		analysis := analyze(t, fmt.Sprintf(spec, c.ofRead, c.ofMutation), config)
		var text bytes.Buffer
		if err := report.New(analysis).WriteText(&text); err != nil {
			t.Fatal(err)
		}
		isPromised := bytes.Contains(text.Bytes(), []byte("checked before"))
		if isPromised != (c.missing == "") || !bytes.Contains(text.Bytes(), []byte(c.missing)) {
			t.Errorf("case %+v: the report must either promise a permission check or name what is missing, got:\n%s", c, &text)
		}
		files, err := analysis.Render()
		if err != nil {
			t.Fatal(err)
		}
		if isListed := bytes.Contains(files[0].Text, []byte(`InvalidReads: []string{"/orders/{id}"}`)); isListed == isPromised {
			t.Errorf("case %+v: InvalidReads in the generated code disagrees with the report:\n%s", c, files[0].Text)
		}
	}
}

func TestCompareIgnoresSpellingOfNull(t *testing.T) {
	t.Parallel()
	withToken := func(schema string) *generator.Analysis {
		return analyze(t, strings.Replace(shop, "type: string, nullable: true", schema, 1), generator.Config{Spec: "shop.yaml"})
	}
	groups := [][]string{
		{
			"type: string, nullable: true",
			"type: [string, 'null']",
			"type: ['null', string], nullable: true",
			"anyOf: [{type: string}, {type: 'null'}]",
			"oneOf: [{enum: [null]}, {type: string}]",
			"anyOf: [{type: [string, 'null']}, {nullable: true}]",
		},
		{
			"type: string, enum: [a, b], nullable: true",
			"type: [string, 'null'], enum: [a, b, null]",
			"anyOf: [{type: string, enum: [a, b]}, {const: null}]",
		},
		{"type: string, enum: [a, b, 'null'], nullable: true"},
		{"oneOf: [{type: string}, {type: integer}], nullable: true", "oneOf: [{type: 'null'}, {type: string}, {type: integer}]"},
		{"type: array, items: {type: string}, nullable: true", "type: [array, 'null'], items: {type: string}"},
		{"anyOf: [{type: array, items: {type: integer}}, {type: 'null'}]"},
		{"type: string"},
		{"type: string, anyOf: [{type: string}, {type: 'null'}]"},
	}
	type spelling struct {
		group  int
		schema string
		spec   *generator.Analysis
	}
	var all []spelling
	for i, group := range groups {
		for _, schema := range group {
			all = append(all, spelling{i, schema, withToken(schema)})
		}
	}
	for _, old := range all {
		for _, new := range all {
			changes := report.Compare(old.spec, new.spec).Changes
			if wantNone := old.group == new.group; wantNone != (len(changes) == 0) {
				t.Errorf("Compare({%s}, {%s}) = %+v, want no changes: %t", old.schema, new.schema, changes, wantNone)
			}
		}
	}
}

// Wrapping a $ref in an allOf is not a change, so only its sibling keywords count.
func TestCompareWrappedReference(t *testing.T) {
	t.Parallel()
	const ref = "{$ref: '#/components/schemas/Coupon'}"
	const nullable = "{nullable: true, allOf: [" + ref + "]}"
	withField := func(schema string) *generator.Analysis {
		body := "requestBody: {content: {application/json: {schema: {$ref: '#/components/schemas/Login'}}}},"
		spec := strings.Replace(shop, "logIn,", "logIn, "+body, 1) + "    Login: {type: object, properties: {coupon: " + schema + "}}\n"
		config := generator.DefaultConfig()
		config.Spec = "shop.yaml"
		return analyze(t, spec, config)
	}
	const place = "schemas.Login.coupon.nullable"
	logIn := []string{"logIn"}
	for _, c := range []struct {
		old, new string
		want     []report.Change
	}{
		{ref, "{description: text, allOf: [" + ref + "]}", []report.Change{}},
		{ref, nullable, []report.Change{{Place: place, New: "true", Breaks: []string{report.Servers}, Operations: logIn}}},
		{nullable, ref, []report.Change{{Place: place, Old: "true", Breaks: []string{report.Clients}, Operations: logIn}}},
		{"{type: [string, 'null'], enum: [a, b, null]}", "{type: [string, 'null'], enum: [a, b]}", []report.Change{
			{Place: "schemas.Login.coupon.enum", Old: "null", Breaks: []string{report.Clients}, Operations: logIn},
		}},
		{nullable, "{oneOf: [" + ref + ", {type: 'null'}]}", []report.Change{}},
		{"{properties: {properties: {type: string}}}", "{properties: {properties: {type: string, deprecated: true}}}", []report.Change{
			{Place: "schemas.Login.coupon.properties.deprecated", New: "true", Breaks: []string{}, Operations: logIn},
		}},
	} {
		got := report.Compare(withField(c.old), withField(c.new)).Changes
		if diff := cmp.Diff(c.want, got); diff != "" {
			t.Errorf("Compare(%s, %s) mismatch (-want +got):\n%s", c.old, c.new, diff)
		}
	}

	d, err := report.CompareWithCode(withField(nullable), withField("{anyOf: ["+ref+", {type: 'null'}]}"))
	if err != nil || len(d.Requests)+len(d.Go) > 0 {
		t.Errorf("a respelled nullable reference changes the requests %v and the code %v (error %v), want neither", d.Requests, d.Go, err)
	}
}
