package plan_test

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/plan"
	"github.com/onceberg/onceberg/generator/repair"
	"github.com/onceberg/onceberg/runtime"
)

// build parses, checks and repairs a spec, and returns its plan.
func build(t *testing.T, source string, opts plan.Options) (*plan.Plan, error) {
	t.Helper()
	read, _, err := document.Load("api.yaml", []byte(source))
	if err != nil {
		t.Fatal(err)
	}
	if err := read.Check(); err != nil {
		t.Fatal(err)
	}
	repaired := read.Clone()
	if _, err := repair.Run(repaired, repair.Options{}); err != nil {
		t.Fatal(err)
	}
	return plan.Build(read, repaired, opts)
}

// mustBuild is like build, but fails the test on an error.
func mustBuild(t *testing.T, source string, opts plan.Options) *plan.Plan {
	t.Helper()
	p, err := build(t, source, opts)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

const head = "openapi: 3.1.0\ninfo: {title: T, version: '2'}\n"

// post returns a spec with the operation POST /a.
func post(operation string) string {
	return head + "paths: {'/a': {post: {operationId: a, " + operation + "}}}\n"
}

func TestDeclaredAt(t *testing.T) {
	t.Parallel()
	const ok = "responses: {'200': {description: d}}"
	for _, c := range []struct {
		name, source string
		opts         plan.Options
		declaredAt   string
		idempotent   bool
	}{
		{"inline", post("parameters: [{name: a, in: query, schema: {}}, {name: Idempotency-Key, in: header, schema: {}}], " + ok), plan.Options{}, "/paths/~1a/post/parameters/1", true},
		{"in another case", post("parameters: [{name: iDEMPOTENCY-kEY, in: header, schema: {}}], " + ok), plan.Options{}, "/paths/~1a/post/parameters/0", true},
		{
			"by $ref", head + "paths: {/a: {post: {operationId: a, parameters: [{$ref: '#/components/parameters/k'}], " + ok + "}}}\ncomponents: {parameters: {k: {name: idempotency-key, in: header, schema: {}}}}\n",
			plan.Options{},
			"/paths/~1a/post/parameters/0", true,
		},
		{"on the path item", head + "paths: {/a: {parameters: [{name: Idempotency-Key, in: header, schema: {}}], post: {operationId: a, " + ok + "}}}\n", plan.Options{}, "/paths/~1a/parameters/0", true},
		{"in the query", post("parameters: [{name: Idempotency-Key, in: query, schema: {}}], " + ok), plan.Options{}, "", false},
		{"nowhere", post(ok), plan.Options{}, "", false},
		{"on a read", strings.Replace(post("parameters: [{name: Idempotency-Key, in: header, schema: {}}], "+ok), "post", "get", 1), plan.Options{}, "/paths/~1a/get/parameters/0", false},
		{"by configuration", post(ok), plan.Options{Also: []string{"a"}}, "also", true},
		{"declared and configured", post("parameters: [{name: Idempotency-Key, in: header, schema: {}}], " + ok), plan.Options{Also: []string{"a"}}, "/paths/~1a/post/parameters/0", true},
		{"excepted", post("parameters: [{name: Idempotency-Key, in: header, schema: {}}], " + ok), plan.Options{Except: []string{"a"}}, "/paths/~1a/post/parameters/0", false},
		{"another header", post("parameters: [{name: X-Key, in: header, schema: {}}], " + ok), plan.Options{Header: "x-key"}, "/paths/~1a/post/parameters/0", true},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			p := mustBuild(t, c.source, c.opts)
			op := p.Operations[0]
			if op.DeclaredAt != c.declaredAt || op.Idempotent != c.idempotent {
				t.Errorf("DeclaredAt = %q, Idempotent = %t; want %q, %t", op.DeclaredAt, op.Idempotent, c.declaredAt, c.idempotent)
			}
			if want := http.CanonicalHeaderKey(c.opts.Header); want != "" && p.KeyHeader != want {
				t.Errorf("KeyHeader = %q, want %q", p.KeyHeader, want)
			}
		})
	}
}

// The plan and the runtime agree on which statuses are final.
func TestFinalStatuses(t *testing.T) {
	t.Parallel()
	var responses []string
	for status := 200; status < 600; status++ {
		responses = append(responses, "'"+strconv.Itoa(status)+"': {description: d}")
	}
	p := mustBuild(t, post("responses: {"+strings.Join(responses, ", ")+"}"), plan.Options{Also: []string{"a"}})
	for _, list := range []struct {
		statuses []string
		final    bool
	}{{p.Operations[0].FinalStatuses, true}, {p.Operations[0].ReleasedStatuses, false}} {
		for _, status := range list.statuses {
			code, err := strconv.Atoi(status)
			if err != nil {
				t.Fatal(err)
			}
			if (runtime.IsFinal(code) || code/100 == 3) != list.final { // a redirect is final, except in Iceberg's spec
				t.Errorf("status %d: final = %t in the plan, but runtime.IsFinal disagrees", code, list.final)
			}
		}
	}
	// After a 5xx, a 408 or a 499, the outcome is unknown.
	if op := p.Operations[0]; len(op.FinalStatuses) != 292 || strings.Join(op.ReleasedStatuses, " ") != "401 403 419 421 425 429" {
		t.Errorf("got %d FinalStatuses and ReleasedStatuses %v, want 292 and [401 403 419 421 425 429]", len(op.FinalStatuses), op.ReleasedStatuses)
	}
}

func TestStatuses(t *testing.T) {
	t.Parallel()
	responses := "responses: {default: {description: d}, 2XX: {description: d}, 4xx: {description: d}, 5XX: {description: d}, '409': {description: d}, '503': {description: d}}"
	for extra, unknown := range map[string]bool{"": false, ", '500': {description: d}": true, ", '502': {description: d}": true, ", '504': {description: d}": true} {
		op := mustBuild(t, post(strings.TrimSuffix(responses, "}")+extra+"}"), plan.Options{Also: []string{"a"}}).Operations[0]
		if diff := cmp.Diff([]string{"2XX", "409"}, op.FinalStatuses); diff != "" {
			t.Errorf("FinalStatuses mismatch (-want +got):\n%s", diff)
		}
		if op.StateUnknown {
			t.Errorf("extra response %q: StateUnknown is true outside Iceberg's spec", extra)
		}
		catalog := post(strings.TrimSuffix(responses, "}")+extra+"}") + "\ncomponents: {schemas: {IcebergErrorResponse: {type: object}}}\n"
		if op = mustBuild(t, catalog, plan.Options{}).Operations[0]; op.StateUnknown != unknown {
			t.Errorf("extra response %q: StateUnknown = %t, want %t", extra, op.StateUnknown, unknown)
		}
	}
	op := mustBuild(t, post(responses), plan.Options{}).Operations[0]
	if len(op.FinalStatuses)+len(op.ReleasedStatuses) > 0 {
		t.Errorf("operation without a key = %+v, want no final or released statuses", op)
	}
	if diff := cmp.Diff([]string{"2XX", "409", "4XX", "503", "5XX", "DEFAULT"}, op.Statuses); diff != "" {
		t.Errorf("Statuses mismatch (-want +got):\n%s", diff)
	}
}

func TestOAuthErrors(t *testing.T) {
	t.Parallel()
	body := func(schema string) string {
		return post("responses: {'400': {description: d, content: {application/json: {schema: " + schema + "}}}}")
	}
	for schema, want := range map[string]bool{
		"{type: object, properties: {error: {type: string}, error_description: {type: string}}}": true,
		"{type: object, properties: {error: {type: object}, error_description: {type: string}}}": false,
		"{type: object, properties: {error: {type: string}}}":                                    false,
	} {
		if got := mustBuild(t, body(schema), plan.Options{}).Operations[0].OAuthErrors; got != want {
			t.Errorf("schema %s: OAuthErrors = %t, want %t", schema, got, want)
		}
	}
}

func TestSecrets(t *testing.T) {
	t.Parallel()
	source := head + `paths:
  /a:
    post:
      operationId: a
      responses:
        "200": {description: d, content: {application/json: {schema: {$ref: "#/components/schemas/Result"}}}}
        "201": {description: d, content: {text/plain: {schema: {$ref: "#/components/schemas/Token"}}}}
        "400": {description: d, content: {application/json: {schema: {properties: {password: {type: string}}}}}}
components:
  schemas:
    Result:
      allOf: [{$ref: "#/components/schemas/Base"}]
      properties:
        config: {type: object, additionalProperties: {type: string}}
        list: {type: array, items: {$ref: "#/components/schemas/Token"}}
        map: {type: object, additionalProperties: {$ref: "#/components/schemas/Token"}}
        either: {oneOf: [{$ref: "#/components/schemas/Token"}, {type: string}]}
        again: {$ref: "#/components/schemas/Result"}
        PIN: {type: string}
        names: {type: object, properties: {accessToken: {}, apiKey: {}, private_key: {}, cardToken: {}, authorization_code: {}, APIKeys: {}, config: {}}}
        others: {type: object, properties: {nextPageToken: {}, token_type: {}, encryption-keys: {}, key: {}, configured: {}, mediaTokens: {}}}
        base: {$ref: "#/components/schemas/Base2"}
        a/b: {type: object, properties: {password: {type: string}}}
    Base: {type: object, properties: {storage-credentials: {type: array, items: {type: object}}}}
    Base2: {type: object, discriminator: {propertyName: t, mapping: {s: Sub}}, properties: {t: {type: string}}}
    Sub: {allOf: [{$ref: "#/components/schemas/Base2"}], properties: {secret: {type: string}}}
    Token: {type: object, properties: {token: {type: string}, name: {type: string}}}
`
	op := mustBuild(t, source, plan.Options{SecretFields: []string{"PIN"}, StoredFields: []string{"mediaTokens"}}).Operations[0]
	got := map[string]bool{}
	for _, s := range op.Secrets {
		if strings.HasPrefix(s.Pointer, "/again") || strings.Contains(s.Pointer, "/**/") {
			continue // see TestSecretsInRecursiveSchema
		}
		got[s.Pointer] = s.Entries
	}
	want := map[string]bool{
		"/list/*/token": false, "/map/*/token": false, "/either/token": false, "/PIN": false,
		"/storage-credentials": false, "/a~1b/password": false, "/base/secret": false, "/token": false,
		"/names/accessToken": false, "/names/apiKey": false, "/names/private_key": false, "/names/cardToken": false,
		"/names/authorization_code": false, "/names/APIKeys": false,
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("Secrets mismatch (-want +got):\n%s", diff)
	}
}

// Declared headers are stored with the response, except those with secrets.
func TestHeaders(t *testing.T) {
	t.Parallel()
	source := post(`parameters: [{name: Idempotency-Key, in: header, required: true, schema: {type: string}}], responses: {
		'201': {description: d, headers: {x-jws-signature: {schema: {}}, Set-Cookie: {schema: {}}, X-Api-Key: {schema: {}}, X-Pin: {schema: {}}, ETag: {schema: {}}}},
		'409': {description: d, headers: {X-Conflict: {schema: {}}, Content-Length: {schema: {}}}}}`)
	op := mustBuild(t, source, plan.Options{SecretFields: []string{"X-Pin"}}).Operations[0]
	if diff := cmp.Diff([]string{"X-Conflict", "X-Jws-Signature"}, op.Headers); diff != "" {
		t.Errorf("Headers mismatch (-want +got):\n%s", diff)
	}
	if !op.KeyRequired || mustBuild(t, source, plan.Options{Except: []string{"a"}}).Operations[0].KeyRequired {
		t.Errorf("KeyRequired = %t, want true by default and false if the operation is listed under except", op.KeyRequired)
	}
}

func TestMutualDependentSchemasAreLimited(t *testing.T) {
	t.Parallel()
	spec := func(count int) string {
		var dependents, schemas string
		for i := range count {
			dependents += fmt.Sprintf("k%d: {$ref: '#/components/schemas/S%[1]d'},", i)
		}
		for i := range count {
			schemas += fmt.Sprintf("S%d: {dependentSchemas: {%s}},", i, dependents)
		}
		const body = "requestBody: {content: {application/json: {schema: {$ref: '#/components/schemas/S0'}}}}"
		return post("responses: {'204': {description: d}}, "+body) + "components: {schemas: {" + schemas + "}}"
	}
	mustBuild(t, spec(5), plan.Options{Validate: true})
	mustBuild(t, spec(16), plan.Options{Validate: true, Raw: []string{"S0"}})
	for _, count := range []int{16, 60} {
		_, err := build(t, spec(count), plan.Options{Validate: true})
		if err == nil || !strings.Contains(err.Error(), "limit is 200000 steps") || !strings.Contains(err.Error(), "schemas/S0") {
			t.Errorf("%d schemas: Build error = %v, want a refusal that names the limit and the outermost schema", count, err)
		}
	}
}

func TestManyShallowConditionsAreAccepted(t *testing.T) {
	t.Parallel()
	const inner = "{if: {required: [company]}, then: {required: [vat]}}, {if: {required: [person]}, then: {required: [ssn]}}"
	var countries strings.Builder
	for i := range 250 {
		fmt.Fprintf(&countries, "{if: {properties: {country: {const: c%d}}}, then: {allOf: [%s]}},", i, inner)
	}
	body := "requestBody: {content: {application/json: {schema: {type: object, allOf: [" + countries.String() + "]}}}}"
	mustBuild(t, post("responses: {'204': {description: d}}, "+body), plan.Options{Validate: true})
}

func TestBuildErrors(t *testing.T) {
	t.Parallel()
	const ok = "responses: {'200': {description: d}}"
	for _, c := range []struct {
		source string
		opts   plan.Options
		want   string
	}{
		{post(ok), plan.Options{Also: []string{"b"}}, `also: the spec has no operation "b"; it has a`},
		{post(ok), plan.Options{Also: []string{"A"}}, `also: the spec has no operation "A"; did you mean "a"?`},
		{post(ok), plan.Options{Except: []string{"b"}}, `except: the spec has no operation "b"; it has a`},
		{strings.Replace(post(ok), "post", "head", 1), plan.Options{Also: []string{"a"}}, "also: a is a HEAD, and reads ignore idempotency keys"},
		{post(ok), plan.Options{Also: []string{"a"}, Except: []string{"a"}}, "the operation a is listed under both also and except"},
		{strings.Replace(post(ok), "/a'", "/a-{bc'", 1), plan.Options{}, `api.yaml:3:19: path segment "a-{bc" has a brace that is not part of a parameter (at #/paths/~1a-{bc)`},
		{strings.Replace(post(ok), "/a'", "/{b}{c}'", 1), plan.Options{}, `api.yaml:3:20: path segment "{b}{c}" has no text between two parameters (at #/paths/~1{b}{c})`},
		{strings.Replace(post(ok), "/a'", "/*'", 1), plan.Options{}, `api.yaml:3:15: path segment "*" contains a *, which Echo treats as a wildcard (at #/paths/~1*)`},
	} {
		if _, err := build(t, c.source, c.opts); err == nil || err.Error() != c.want {
			t.Errorf("Build error = %v, want %s", err, c.want)
		}
	}
}
