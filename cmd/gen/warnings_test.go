package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/spec"
)

// expectWarning checks that gen succeeded with exactly one warning, which contains problem and ends
// with fix. If problem is empty, it expects no warning.
func expectWarning(t *testing.T, r result, problem, fix string) {
	t.Helper()
	if r.code != exitOK || strings.Count(r.stderr, "\n") != min(len(problem), 1) {
		t.Fatalf("exit %d, stderr %q; want the warning %q", r.code, r.stderr, problem)
	}
	if !strings.Contains(r.stderr, problem) || !strings.HasSuffix(strings.TrimSpace(r.stderr), fix) {
		t.Errorf("stderr %q; want %q, ending with %q", r.stderr, problem, fix)
	}
}

func reportOn(text string, flags ...string) result {
	return gen(text, append([]string{"report", "--spec", "-"}, flags...)...)
}

func saveFiles(t *testing.T, files map[string]string) (dir string) {
	t.Helper()
	dir = t.TempDir()
	for name, text := range files {
		writeFile(t, filepath.Join(dir, name), text)
	}
	return dir
}

// jobsSpec returns a spec with two keyed operations that respond with the given schema.
func jobsSpec(schema string) string {
	return `openapi: 3.1.0
paths:
  /jobs:
    parameters: [{name: Idempotency-Key, in: header, schema: {type: string}}]
    post: {operationId: addJob, responses: &job {200: {content: {application/json: {schema: {$ref: "#/components/schemas/Job"}}}}}}
    put: {operationId: putJob, responses: *job}
components: {schemas: {Job: ` + schema + "}}\n"
}

func TestHeavyShippedSettingsFollowTheSpec(t *testing.T) {
	t.Parallel()
	const line = "operationId: reportMetrics\n"
	original := string(spec.Document())
	keyed := strings.Replace(original, line, line+"      parameters: [{$ref: '#/components/parameters/idempotency-key'}]\n", 1)
	for _, dir := range []string{".", "examples/app", "examples/catalog"} {
		file := filepath.Join("../..", dir, "onceberg.yaml")
		expectWarning(t, reportOn(original, "--config", file), "", "")
		expectWarning(t, reportOn(keyed, "--config", file), "reportMetrics has no rule", "under rules in "+file+loadCaveat)
	}

	r := reportOn(keyed, "--also=createView", "--except=getToken,reportMetrics,signRequest")
	expectWarning(t, r, "again: reportMetrics;", "remove each from --except")
	if summary := strings.Join(strings.Fields(r.stdout), " "); !strings.Contains(summary, "adds 1 and excludes 1)") {
		t.Errorf("also and except cancel out: %.200s", summary)
	}
}

func TestKeylessIcebergMutations(t *testing.T) {
	t.Parallel()
	r := gen("", "--spec", icebergSpec, "--out", t.TempDir(), "--router=none")
	expectWarning(t, r, "", "")

	const catalog = "openapi: 3.1.0\npaths:\n  /v1/{prefix}/namespaces: {get: {parameters: [{name: prefix, in: path, schema: {type: string}}]}}\n"
	const moved = catalog + "  /signer: {post: {operationId: signRequest}}\n"
	expectWarning(t, reportOn(moved), "", "")
	old := filepath.Join(saveFiles(t, map[string]string{"old.yaml": catalog}), "old.yaml")
	expectWarning(t, gen(moved, "diff", old, "-"), "", "")

	nonIceberg := strings.Replace(moved, "namespaces", "contracts", 1)
	expectWarning(t, reportOn(nonIceberg), "no operation declares", "")
}

func TestRepeatedEntriesGetOneWarning(t *testing.T) {
	t.Parallel()
	jobs := jobsSpec("{type: string}")
	expectWarning(t, reportOn(jobs, "--also=addJob,addJob"), "already declares", "from --also")
	expectWarning(t, reportOn(jobs, "--also=addJob,putJob"), "already declares", "remove putJob, addJob from --also")
	expectWarning(t, reportOn(jobs, "--except=gone,gone"), `no operation "gone"`, "from --except")
	expectWarning(t, gen("", "diff", "--only=gone,createPayment,gone", payments, payments), "no operation gone", "from --only")
}

func TestDiffWarnsOnceAboutLostKeys(t *testing.T) {
	t.Parallel()
	jobs := jobsSpec("{type: string}")
	old := filepath.Join(saveFiles(t, map[string]string{"old.yaml": jobs}), "old.yaml")
	diffWith := func(header string) result {
		return gen(strings.Replace(jobs, "Idempotency-Key", header, 1), "diff", old, "-")
	}
	expectWarning(t, diffWith("Other"), "for putJob, addJob, so a retry runs each again", "to opt out")
	expectWarning(t, diffWith("X-Idempotency-Key"), "sends the old header runs again", "choose one with --header")
}

// orderSpec returns a spec whose request body has one property for each schema. Property a refers
// to component A, and so on.
func orderSpec(schemas ...string) string {
	var properties, components []string
	for i, schema := range schemas {
		properties = append(properties, fmt.Sprintf("%c: {$ref: '#/components/schemas/%c'}", 'a'+i, 'A'+i))
		components = append(components, fmt.Sprintf("%c: %s", 'A'+i, schema))
	}
	body := bodyOf("application/json", "{schema: {properties: {"+strings.Join(properties, ", ")+"}}}")
	return strings.Replace(refundsSpec(body), "3.0.3", "3.1.0", 1) + "components: {schemas: {" + strings.Join(components, ", ") + "}}\n"
}

func TestOneCauseIsPrintedOnce(t *testing.T) {
	t.Parallel()
	const unclosed = "{type: string, pattern: '(a'}"
	for name, c := range map[string]struct {
		schema       string
		places       int
		problem, fix string
	}{
		"two patterns":  {unclosed, 2, "(in 2 places: #/components/schemas/A/pattern, #/components/schemas/B/pattern); ", "with an overlay"},
		"many patterns": {unclosed, 5, `#/components/schemas/C/pattern and 2 more, which "gen report" lists); `, "with an overlay"},
		"raw schemas":   {"{type: [string, integer]}", 4, "(in 4 places: ", "list each under --raw, after moving any inline ones to components/schemas" + rawCost},
		"collisions":    {"{properties: {user_id: {type: string}, userId: {type: string}}}", 4, "(in 4 places: ", "with x-go-name"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			text := orderSpec(slices.Repeat([]string{c.schema}, c.places)...)
			args := []string{"--spec=-", "--validate", "--out", t.TempDir()}
			expectWarning(t, gen(text, args...), c.problem, c.fix)
			expectWarning(t, gen(text, append(args, "check")...), c.problem, c.fix)

			r := reportOn(text, "--validate", "--format=json")
			var listed struct{ Warnings []string }
			if err := json.Unmarshal([]byte(r.stdout), &listed); err != nil {
				t.Fatal(err)
			}
			if len(listed.Warnings) != c.places || strings.Count(r.stderr, "\n") != c.places {
				t.Errorf("want %d warnings in each, got %q and %q", c.places, listed.Warnings, r.stderr)
			}
		})
	}
}

func TestOnlyConditionsImportResidual(t *testing.T) {
	t.Parallel()
	for keyword, want := range map[string]bool{
		"propertyNames: {$ref: '#/components/schemas/C'}": false,
		"patternProperties: {'^a': {type: string}}":       false,
		"unevaluatedProperties: {type: string}":           false,
		"oneOf: [{required: [a]}, {required: [a, b]}]":    false,
		"oneOf: [{required: [a]}, {required: [b]}]":       true,
		"propertyNames: {pattern: '^(?!a)'}":              true,
		"dependentRequired: {a: [b]}":                     true,
	} {
		t.Run(keyword, func(t *testing.T) {
			t.Parallel()
			out := t.TempDir()
			text := orderSpec("{type: object, "+keyword+"}", "{type: string}", "{type: string, enum: [a]}")
			expectWarning(t, gen(text, "--spec=-", "--out", out), "", "")
			shapes, err := os.ReadFile(filepath.Join(out, "shapes.gen.go"))
			if got := strings.Contains(string(shapes), "/residual"); err != nil || got != want {
				t.Errorf("imports residual: got %t, %v, want %t", got, err, want)
			}
		})
	}
}

func TestRoutingWarnings(t *testing.T) {
	t.Parallel()
	const versions = "/v1/{prefix}/a/{x} /v2/{prefix}/a/{y}"
	for _, c := range []struct{ paths, router, printed, reportOnly string }{
		{versions, "echo", "", "op0 for op1, op1 for op0, because"},
		{versions, "none", "don't use v1 or v2 as a segment of a prefix", ""},
		{versions + " /{a}/{b}/{c}/{d}", "http", "op0 for op2, op1 for op2", "op0 for op1, op1 for op0, because"},
		{"/v1/{prefix}/a /v2/{prefix}/{x}", "echo", "may mistake", ""},
	} {
		t.Run(c.router+" "+c.paths, func(t *testing.T) {
			t.Parallel()
			text := "openapi: 3.1.0\npaths:\n"
			for i, path := range strings.Fields(c.paths) {
				text += fmt.Sprintf("  %s: {get: {operationId: op%d}}\n", path, i)
			}
			r := gen(text, "--spec=-", "--router", c.router, "--out", t.TempDir())
			expectWarning(t, r, c.printed, "")
			rest := strings.Replace(reportOn(text, "--router", c.router).stderr, r.stderr, "", 1)
			expectWarning(t, result{stderr: rest}, c.reportOnly, "")
		})
	}
}

func TestColonParameterWarning(t *testing.T) {
	t.Parallel()
	const item = ": {parameters: [{name: id, in: path}, {name: Idempotency-Key, in: header}], get: {}, put: {}}\n"
	for path, fix := range map[string]string{
		"/pets/:id":      "write it as {id}",
		"/pets/:id.json": "write it as {id}",
		"/pets/:id/toys": "write it as {id}",
		"/pets/{id}:id":  "",
		"/pets:identify": "",
	} {
		for _, router := range []string{"echo", "none"} {
			expectWarning(t, reportOn("openapi: 3.1.0\npaths:\n  "+path+item, "--router", router), fix, fix)
		}
	}
}

func TestRawSchemaWarningEndsWithItsFix(t *testing.T) {
	t.Parallel()
	jobs := jobsSpec("{type: [string, integer]}")
	expectWarning(t, reportOn(jobs), "(operation putJob, at #/components/schemas/Job); ", "list Job under --raw"+rawCost)
	expectWarning(t, reportOn(jobs, "--raw=Job"), "", "")
}

const rawCost = ", which turns off validation there"

func TestEnforcedKeywordsNeedNoWarning(t *testing.T) {
	t.Parallel()
	jobs := jobsSpec("{type: object, patternProperties: {'^(?!a)': {type: string}}}")
	expectWarning(t, gen(jobs, "--spec=-", "--out", t.TempDir()), "", "")
	expectWarning(t, reportOn(jobs), "because it uses the keyword patternProperties", "at #/components/schemas/Job)")
}

func TestHeavyUnadvertisedKeysWarning(t *testing.T) {
	t.Parallel()
	older := strings.Replace(string(spec.Document()), " idempotency-key-lifetime:", " unrelated:", 1)
	r := reportOn(older, "--also=createView")
	expectWarning(t, r, "lacks idempotency-key-lifetime, so", "README.md#advertise-keys-with-an-older-spec under --overlays")
	expectWarning(t, r, "HideLifetime", "")
	oldest := strings.Replace(older, " endpoints:", " others:", 1)
	expectWarning(t, reportOn(oldest, "--also=createView"), "lacks idempotency-key-lifetime and endpoints", "")
	moved := strings.NewReplacer("/v1/", "/iceberg/v1/", "getConfig", "getSettings").Replace(older)
	expectWarning(t, reportOn(moved, "--also=createView"), "lacks idempotency-key-lifetime and the operationId getConfig", "")

	dir := saveFiles(t, map[string]string{"keys.yaml": `overlay: 1.0.0
info: {title: Keys, version: "1"}
actions:
  - target: $.components.schemas.CatalogConfig.properties
    update: {idempotency-key-lifetime: {type: string}}
`})
	expectWarning(t, reportOn(older, "--also=createView", "--overlays", filepath.Join(dir, "keys.yaml")), "", "")
	expectWarning(t, reportOn(older, "--also=createView", "--router=none"), "", "")
	expectWarning(t, reportOn(older, "--header=Undeclared"), "rather than Undeclared", "set --header Idempotency-Key")
}

func TestUnadvertisedKeysWarningInOtherLayouts(t *testing.T) {
	t.Parallel()
	const catalog = `openapi: 3.0.3
paths:
  /v1/config:
    get: {operationId: getConfig, responses: {200: {content: {application/json: {schema: {$ref: "#/components/schemas/Config"}}}}}}
  /v1/namespaces: {post: {operationId: add}}
components:
  schemas:
    IcebergErrorResponse: {type: object}
    Config:
      required: [defaults]
      properties:
        defaults: {type: object}
        overrides: {type: object}
        endpoints: {type: array, items: {type: string}}
        idempotency-key-lifetime: {type: string}
`
	const lifetime = "lifetime: {type: string"
	const ownConfig = "/v1/config: {get: {operationId: getSettings}}\n  /iceberg/v1/config:"
	required := []string{"[defaults]", "[endpoints]"}
	for name, c := range map[string]struct {
		edits      []string
		flag, want string
	}{
		"complete":      {},
		"required":      {edits: required, want: "lacks endpoints as an optional, non-nullable array"},
		"made optional": {edits: required, flag: "--optional=Config.endpoints"},
		"nullable":      {edits: []string{lifetime, lifetime + ", nullable: true"}, want: "non-nullable string"},
		"untyped":       {edits: []string{lifetime, "lifetime: {"}, want: "non-nullable string"},
		"raw":           {flag: "--raw=Config", want: "remove its schema from --raw"},
		"path and ID":   {edits: []string{"/v1/", "/iceberg/", "getConfig", "config"}, want: "lacks the operationId"},
		"second config": {edits: []string{"/v1/config:", ownConfig}},
		"no prefix":     {edits: []string{"Iceberg", "", "endpoints", "other"}, want: "lacks endpoints, so"},
		"non-Iceberg":   {edits: []string{"Iceberg", "", "endpoints", "other", "namespaces", "jobs"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			flags := append(strings.Fields(c.flag), "--also=add", "--rules=add: {effect: unknown}")
			expectWarning(t, reportOn(strings.NewReplacer(c.edits...).Replace(catalog), flags...), c.want, "")
		})
	}
}

func TestGoGenerateNamesSettingsFromModuleRoot(t *testing.T) {
	dir := saveFiles(t, map[string]string{
		"go.mod":             "module lake\n",
		"jobs/api.yaml":      jobsSpec("{type: string}"),
		"jobs/onceberg.yaml": "{spec: api.yaml, also: [addJob]}",
	})
	t.Chdir(filepath.Join(dir, "jobs"))
	expectWarning(t, gen(""), "already declares", " in onceberg.yaml")
	t.Setenv("GOFILE", "main.go")
	expectWarning(t, gen(""), "already declares", " in "+filepath.Join("jobs", "onceberg.yaml"))
}

func TestHeavySpecTooOldForCatalogServer(t *testing.T) {
	t.Parallel()
	checkout := saveFiles(t, map[string]string{
		"runtime/iceberg_operations.gen.go": "// Code generated by onceberg\npackage runtime\n",
		"cmd/server/catalog/plan.go":        "package catalog\nvar p generated.Predicate\nvar _, _ = generated.Routes, generated.Operations\n",
		"cmd/server/unfinished.go":          "package",
	})
	args := []string{"--config=../../onceberg.yaml", "--spec=-", "--out", filepath.Join(checkout, "generated")}
	expectWarning(t, gen(string(spec.Document()), args...), "", "")
	older := strings.ReplaceAll(string(spec.Document()), "Predicate", "Condition")
	expectWarning(t, gen(older, args...), "cmd/server will not compile, because - generates no Predicate;", "such a spec")
}

func TestIgnoredSettingsWarnings(t *testing.T) {
	t.Parallel()
	jobs := strings.Replace(jobsSpec("{properties: {voucher: {type: string}, iban: {type: string}}}"), "parameters: [",
		"parameters: [{name: host, in: header, schema: {type: string}}, {name: Region, in: header, schema: {type: string}}, ", 1)
	config := filepath.Join(t.TempDir(), "onceberg.yaml")
	writeFile(t, config, "validate: true\nsecret-fields: [voucher]\n")
	for flag, want := range map[string]string{
		"--secret-fields=iban":         "voucher may be stored",
		"--secret-fields=":             "voucher may be stored",
		"--secret-fields=iban,voucher": "",
		"--router=none":                "",
		"--compared-headers=HOST":      "",
		"--ignored-headers=Host":       "",
	} {
		r := reportOn(jobs, "--config", config, flag)
		expectWarning(t, r, want, "")
		if !strings.Contains(r.stdout, "Region") || strings.Contains(r.stdout, "Host") == (flag == "--ignored-headers=Host") {
			t.Errorf("%s: want Region to be compared, and Host unless it is ignored:\n%s", flag, r.stdout)
		}
	}
	if r := reportOn(jobs, "--header=host"); !strings.Contains(r.stderr, "cannot carry a key") {
		t.Errorf("want a warning about --header, got %q", r.stderr)
	}
}
