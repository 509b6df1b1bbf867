package generator_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"github.com/onceberg/onceberg/generator"
	"github.com/onceberg/onceberg/generator/emit"
	"github.com/onceberg/onceberg/generator/report"
)

// catalog is a small extension of Iceberg's spec. catalogSpec expands its placeholders, such as
// KEYED, body(X) and returns(X).
const catalog = `openapi: 3.1.0
info: {title: Catalog, version: '1'}
paths:
  /v2/{prefix}/namespaces/{ns}/tables:
    parameters: [PREFIX, NS]
    post: {operationId: makeTable, KEYED, body(Named), returns(Table)}
  /v2/{prefix}/namespaces/{ns}/tables/{name}:
    parameters: [PREFIX, NS, NAME]
    get: {operationId: getTable, returns(Table)}
    post: {operationId: commit, KEYED, body(Commit), returns(Committed)}
    delete: {operationId: removeTable, KEYED, EMPTY}
  /v2/{prefix}/namespaces/{ns}/tables/{name}/purge:
    parameters: [PREFIX, NS, NAME]
    post: {operationId: purgeTable, KEYED, EMPTY}
  /v2/{prefix}/namespaces/{ns}/indexes:
    parameters: [PREFIX, NS]
    post: {operationId: createIndex, KEYED, body(Named), returns(Index)}
  /v2/{prefix}/namespaces/{ns}/indexes/{name}:
    parameters: [PREFIX, NS, NAME]
    get: {operationId: loadIndex, returns(Index)}
    put: {operationId: updateIndex, KEYED, body(Commit), returns(Index)}
    delete: {operationId: dropIndex, KEYED, EMPTY}
  /v2/{prefix}/jobs:
    parameters: [PREFIX]
    post: {operationId: createJob, KEYED, body(Named), returns(Named)}
  /v2/{prefix}/jobs/{id}:
    parameters: [PREFIX, {name: id, in: path, required: true, schema: {type: string}}]
    get: {operationId: loadJob, returns(Named)}
    delete: {operationId: dropJob, KEYED, EMPTY}
components:
  schemas:
    Named: {properties: {name: {type: string}}}
    Commit: {properties: {requirements: {type: array}, updates: {type: array}}}
    Committed: {properties: {metadata: {type: object}, table-location: {type: string}}}
    Table: {allOf: [{$ref: '#/components/schemas/Committed'}, {properties: {etag: {type: string}}}]}
    Index: {properties: {metadata: {properties: {table-uuid: {type: string}, index-uuid: {type: string}, id: {type: string}}}}}
`

// catalogSpec applies the old, new replacement pairs to catalog and expands its placeholders.
func catalogSpec(replacements ...string) []byte {
	const parameter, content = ", in: path, required: true, schema: {type: string}}", "content: {application/json: {schema: {$ref: '#/components/schemas/"
	return []byte(strings.NewReplacer(
		"PREFIX", "{name: prefix"+parameter, "NS", "{name: ns"+parameter, "NAME", "{name: name"+parameter,
		"KEYED", "parameters: [{name: Idempotency-Key, in: header, schema: {type: string}}]", "EMPTY", "responses: {'204': {description: ok}}",
		"body(", "requestBody: {"+content, "),", "'}}}},", "returns(", "responses: {'200': {description: ok, "+content, ")}", "'}}}}}}",
	).Replace(strings.NewReplacer(replacements...).Replace(catalog)))
}

func catalogConfig(t *testing.T, settings string) generator.Config {
	t.Helper()
	c := generator.DefaultConfig()
	if err := yaml.Unmarshal([]byte("spec: catalog.yaml\n"+settings), &c); err != nil {
		t.Fatal(err)
	}
	return c
}

func TestRules(t *testing.T) {
	t.Parallel()
	const none = "no rule"
	for name, c := range map[string]struct {
		replacements []string
		settings     string
		want         map[string]string // the line "rule" of the report
	}{
		"plain shapes": {want: map[string]string{
			"makeTable": "create, reads getTable", "commit": "commit, reads getTable", "removeTable": "drop, reads getTable",
			"createIndex": "unknown, reads loadIndex by index-uuid (derived)", "updateIndex": "update, reads loadIndex by index-uuid (derived)",
			"dropIndex": "drop, reads loadIndex by index-uuid (derived)", "dropJob": none,
			"purgeTable": none, "createJob": none,
		}},
		"another base path": {replacements: []string{"/v2/", "/api/catalog/v3/"}, want: map[string]string{"commit": "commit, reads getTable"}},
		"raw schemas":       {settings: "raw: [Index, Commit]", want: map[string]string{"updateIndex": "update, reads loadIndex by index-uuid (derived)"}},
		"only the UUID of a parent": {
			replacements: []string{"index-uuid", "other"}, want: map[string]string{"dropIndex": none, "updateIndex": "update, reads loadIndex (derived)"},
		},
		"a member named uuid": {
			replacements: []string{"index-uuid", "uuid"}, want: map[string]string{"dropIndex": "drop, reads loadIndex by uuid (derived)"},
		},
		"a stated load without an effect": {
			settings: "rules: {purgeTable: {effect: unknown, load: getTable}}", want: map[string]string{"purgeTable": "unknown, reads getTable (stated)"},
		},
		"the loads are left out": {
			settings: "only: [makeTable, removeTable, dropIndex]", want: map[string]string{"makeTable": none, "removeTable": none, "dropIndex": none},
		},
		"below v1 the load may be elsewhere": {
			replacements: []string{"/v2/", "/v1/"}, settings: "only: [removeTable]",
			want: map[string]string{"removeTable": "drop, reads /v1/{prefix}/namespaces/{namespace}/tables/{table}"},
		},
		"the load has another version": {
			replacements: []string{"/v2/{prefix}/namespaces/{ns}/tables:", "/v3/{prefix}/namespaces/{ns}/tables:"}, want: map[string]string{"makeTable": none},
		},
		"the name has moved": {replacements: []string{"{name: {type", "{title: {type"}, want: map[string]string{"makeTable": none, "createIndex": none}},
		"the load returns no table": {
			replacements: []string{"getTable, returns(Table)", "getTable, returns(Named)"}, want: map[string]string{"makeTable": none, "removeTable": none},
		},
		"segments after the prefix": {
			replacements: []string{"/{prefix}/namespaces", "/{prefix}/trash/namespaces", "components:\n  schemas:", "components:\n  schemas:\n    IcebergErrorResponse: {type: object}"},
			want:         map[string]string{"removeTable": none, "dropIndex": "drop, reads loadIndex by index-uuid (derived)"},
		},
		"non-Iceberg API with the same shape": {
			replacements: []string{"/{prefix}", "", "[PREFIX, ", "[", "[PREFIX]", "[]"}, want: map[string]string{"removeTable": none, "dropIndex": none},
		},
		"stated": {
			settings: "rules: {purgeTable: {effect: drop, load: getTable}, dropIndex: {effect: drop, load: loadIndex, uuid: id}, commit: {effect: unknown}}",
			want: map[string]string{
				"purgeTable": "drop, reads getTable (stated)", "dropIndex": "drop, reads loadIndex by id (stated)", "commit": "unknown (stated)",
			},
		},
		"stated for an operation that is left out": {
			settings: "only: [dropJob, loadJob, getTable]\nrules: {purgeTable: {effect: drop, load: getTable}}", want: map[string]string{"dropJob": none},
		},
	} {
		a, err := generator.Settings{Config: catalogConfig(t, c.settings)}.Analyze(catalogSpec(c.replacements...))
		var text strings.Builder
		if err != nil || report.New(a).WriteText(&text) != nil {
			t.Fatalf("%s: Analyze or WriteText failed; Analyze error = %v", name, err)
		}
		for id, want := range c.want {
			if reportLine(text.String(), id, "rule") != want {
				t.Errorf("%s: want rule %q for %s in the report, got:\n%s", name, want, id, &text)
			}
			isNamed := strings.Contains(strings.Join(a.Warnings, "\n"), id+" has no rule, because ")
			if isNamed != (want == none && !strings.HasPrefix(name, "non-Iceberg API")) {
				t.Errorf("%s: %s has rule %q; warned about a missing rule = %t, want %t; warnings: %q", name, id, want, isNamed, !isNamed, a.Warnings)
			}
		}
	}
}

// reportLine returns the unwrapped text that follows label in an operation's report paragraph.
func reportLine(text, id, label string) string {
	_, paragraph, _ := strings.Cut(text, "\n"+id+": ")
	paragraph, _, _ = strings.Cut(paragraph, "\n\n")
	_, line, _ := strings.Cut(strings.ReplaceAll(paragraph, "\n"+strings.Repeat(" ", 17), " "), "\n  "+label+" ")
	line, _, _ = strings.Cut(line, "\n")
	return strings.TrimSpace(line)
}

func TestReportDescribesRetries(t *testing.T) {
	t.Parallel()
	spec := catalogSpec("operationId: purgeTable", "operationId: purgeTable"+strings.Repeat("Now", 50))
	config := catalogConfig(t, "rules: {dropJob: {effect: drop, load: loadJob}, updateIndex: {effect: unknown}}")
	a, err := generator.Settings{Config: config}.Analyze(spec)
	var text strings.Builder
	if err != nil || report.New(a).WriteText(&text) != nil {
		t.Fatal(err)
	}
	for _, c := range [][3]string{
		{"removeTable", "two-phase", `runs again if getTable shows the same object as before; otherwise gets "state unknown"`},
		{"dropIndex", "two-phase", `gets "state unknown"; with ConsistentReads, runs again if loadIndex returns the same UUID and metadata as before`},
		{"dropJob", "two-phase", `gets "state unknown", because loadJob does not return the object's UUID`},
		{"createIndex", "two-phase", `gets "state unknown", because the effect of the operation is unknown`},
		{"createIndex", "transactional", "runs again if the attempt was rolled back, and otherwise gets the replay"},
		{"createIndex", "permissions", "checked before a replay with loadIndex"},
		{"updateIndex", "permissions", "checked before a replay with loadIndex"},
	} {
		if got := reportLine(text.String(), c[0], c[1]); got != c[2] {
			t.Errorf("report for %s: %s line = %q, want %q", c[0], c[1], got, c[2])
		}
	}
	for line := range strings.SplitSeq(text.String(), "\n") {
		if len(line) > 120 {
			t.Errorf("report line is %d columns wide, want at most 120: %s", len(line), line)
		}
	}
}

// singleSpaced collapses whitespace, which removes line breaks and gofmt's alignment.
func singleSpaced(code string) string { return strings.Join(strings.Fields(code), " ") }

func TestGeneratedCodeContainsRules(t *testing.T) {
	t.Parallel()
	_, files, err := generator.Settings{Config: catalogConfig(t, "")}.Render(catalogSpec())
	if err != nil {
		t.Fatal(err)
	}
	code := string(files[slices.IndexFunc(files, func(f emit.File) bool { return f.Name == "operations.gen.go" })].Text)
	for _, want := range []string{
		`{ Effect: "commit", Name: "path", Load: "/v2/{prefix}/namespaces/{ns}/tables/{name}", Returns: []string{"metadata", "table-location"}, }`,
		`{ Effect: "unknown", Name: "body", Load: "/v2/{prefix}/namespaces/{ns}/indexes/{name}", UUID: "index-uuid", Returns: []string{"*"}, }`,
		`{ Effect: "unknown", }`,
	} {
		if !strings.Contains(singleSpaced(code), "Rule: &runtime.Rule"+want) {
			t.Errorf("generated code does not contain the rule %s:\n%s", want, code)
		}
	}
}

// Clients send keys only if the configuration has their lifetime.
func TestConfigIsRecognizedByItsPath(t *testing.T) {
	t.Parallel()
	spec := catalogSpec("paths:", "paths:\n  /v1/config: {get: {operationId: settings, returns(Named)}}")
	_, files, err := generator.Settings{Config: catalogConfig(t, "")}.Render(spec)
	if err != nil || !slices.ContainsFunc(files, func(f emit.File) bool {
		return strings.Contains(string(f.Text), "codec.WithConfigDefaults(api.Settings,")
	}) {
		t.Errorf("Render error = %v, want nil and a GET /v1/config handler wrapped in codec.WithConfigDefaults", err)
	}
}

func TestInvalidRules(t *testing.T) {
	t.Parallel()
	for rule, want := range map[string]string{
		"purgetable: {effect: unknown}":                           `rules: the spec has no operation "purgetable"; did you mean "purgeTable"?`,
		"purgeTable: {}":                                          `rules: purgeTable: effect: "" is not one of unknown, create,`,
		"purgeTable: {effect: delete}":                            `rules: purgeTable: effect: "delete" is not one of`,
		"purgeTable: {effect: none}":                              "rules: purgeTable: effect: none is for operations without a key",
		"purgeTable: {effect: unknown, uuid: id}":                 "rules: purgeTable: load: missing",
		"purgeTable: {effect: unknown, load: loadIndex}":          "rules: purgeTable: load: a request to",
		"getTable: {effect: unknown}":                             "rules: getTable: it is a GET",
		"purgeTable: {effect: drop}":                              "rules: purgeTable: load: missing",
		"purgeTable: {effect: drop, load: gettable}":              `rules: purgeTable: load: the spec has no operation "gettable"`,
		"purgeTable: {effect: drop, load: commit}":                "rules: purgeTable: load: commit is a POST",
		"purgeTable: {effect: drop, load: loadIndex}":             "rules: purgeTable: load: a request to /namespaces/{ns}/tables/{name}/purge with the name in path cannot",
		"purgeTable: {effect: drop, load: getTable, name: query}": `rules: purgeTable: name: "query" is not one of path, body,`,
		"purgeTable: {effect: commit, load: getTable}":            `rules: purgeTable: the body of purgeTable has no property "updates"`,
		"updateIndex: {effect: commit, load: loadIndex}":          "rules: updateIndex: effect: commit with the name in path is not possible",
		"dropIndex: {effect: drop, load: loadIndex, uuid: x}":     `rules: dropIndex: uuid: the response of loadIndex has no property "x"`,
	} {
		config := catalogConfig(t, "rules: {"+rule+"}")
		if _, err := (generator.Settings{Config: config}).Analyze(catalogSpec()); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("Analyze with rule %s: error = %v, want prefix %q", rule, err, want)
		}
		// The rule may fit the other spec of a comparison.
		if _, err := (generator.Settings{Config: config}).AnalyzeForComparison(catalogSpec()); err != nil {
			t.Errorf("AnalyzeForComparison with rule %s: error = %v, want nil", rule, err)
		}
	}
}

func TestDiffShowsRules(t *testing.T) {
	t.Parallel()
	config := catalogConfig(t, "rules: {purgeTable: {effect: drop, load: getTable}}")
	oldSpec := catalogSpec("purgeTable", "wipe", "createJob", "start", "index-uuid", "other")
	old, oldErr := generator.Settings{Config: config}.AnalyzeForComparison(oldSpec)
	updated, err := generator.Settings{Config: config}.AnalyzeForComparison(catalogSpec())
	var text strings.Builder
	if oldErr != nil || err != nil || report.Compare(old, updated).WriteText(&text) != nil {
		t.Fatalf("comparing the specs failed: old spec error = %v, new spec error = %v", oldErr, err)
	}
	for _, want := range []string{
		"Rules:\npurgeTable: drop, reads getTable (stated)\n", "\ndropIndex: no rule -> drop, reads loadIndex by index-uuid (derived)\ncreateJob: no rule\n\n",
	} {
		if !strings.Contains(text.String(), want) {
			t.Errorf("diff output does not contain %q:\n%s", want, &text)
		}
	}
}

// Regenerating from onceberg's own spec must update runtime.IcebergOperations, and generating any
// other package must leave that table alone.
func TestRuntimeTableIsUpdatedOnlyForGeneratedPackage(t *testing.T) {
	t.Parallel()
	root, config := t.TempDir(), catalogConfig(t, "")
	table, outdated := filepath.Join(root, "runtime", emit.RuntimeTableFile), "// Code generated by onceberg\npackage runtime\n"
	if os.Mkdir(filepath.Dir(table), 0o700) != nil || os.WriteFile(table, []byte(outdated), 0o600) != nil {
		t.Fatalf("failed to write %s", table)
	}
	for _, out := range []string{"other", "generated"} {
		config.Out = filepath.Join(root, out)
		stale, err := findStale(catalogSpec(), config)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := generate(catalogSpec(), config); err != nil {
			t.Fatal(err)
		}
		text, err := os.ReadFile(table)
		isStale := slices.Contains(stale, emit.StaleFile{Name: filepath.Join("..", "runtime", emit.RuntimeTableFile), Why: emit.Differs})
		if isOwn := out == "generated"; err != nil || isStale != isOwn || strings.Contains(singleSpaced(string(text)), `ID: "dropIndex"`) != isOwn {
			t.Errorf("output directory %s: stale files = %v, read error = %v; want the runtime table stale and rewritten = %t, got:\n%s", out, stale, err, isOwn, text)
		}
	}
}
