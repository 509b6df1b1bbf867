package main

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestHeavyStubsExplainTablesAndViews(t *testing.T) {
	t.Parallel()
	p := newStubsProject(t, newStubsModule(t), "--spec", icebergSpec, "--raw", "TableMetadata")
	all := p.stubs("server", "--all")
	commitRule := []string{
		"requires the old location", "never an upsert", "repeat from", "503 after several rounds",
		"Never return 409 directly", "docs/library/handlers.md#commits",
	}
	tableCommit := slices.Concat(commitRule, []string{"commit.Creates()", "lock the namespace first", "FOR UPDATE", "handlers.md#mysql"})
	for file, want := range map[string][]string{
		"create_table": {
			"metadata.CreateTable(in.Body,", "FileLocation() is empty, the creation is staged", "plain INSERT",
			"result.Metadata = table.JSON()", "result.MetadataLocation.Set(table.FileLocation())", "!raw setting",
		},
		"update_table":       slices.Concat(tableCommit, []string{"result.MetadataLocation = table.FileLocation()"}),
		"commit_transaction": slices.Concat(tableCommit, []string{"metadata.Transaction", "RunInTx"}),
		"replace_view":       append(commitRule, "FOR UPDATE", "current.Replace(ctx, in.Body)", "list ViewMetadata under"),
		"register_table":     {"files.ParseTable("},
		"load_table":         {"table.SelectSnapshots"},
		"create_view":        {"metadata.CreateView("},
		"register_view":      {"files.ParseView("},
		"load_view":          {"files.LoadView("},
		"list_tables":        {"metadata.SelectPage("},
		"list_views":         {"metadata.SelectPage("},
		"drop_table":         {"!409 directly", "even if the client requests a purge"},
		"drop_view":          {"!requests a purge"},
	} {
		checkFragments(t, readText(t, p.path("server/"+file+".go")), append(want, "github.com/onceberg/onceberg/metadata")...)
	}
	checkFragments(t, readText(t, p.path("server/create_namespace.go")), "error) {\n\treturn nil, runtime.NotImplemented")

	// The compiler doesn't check comments, so look up the names that they use.
	sources, err := filepath.Glob("../../metadata/*.go")
	if err != nil {
		t.Fatal(err)
	}
	var declarations strings.Builder
	for _, file := range sources {
		declarations.WriteString(readText(t, file))
	}
	for _, use := range regexp.MustCompile(`\b(?:metadata|files|table|view|commit|current|tx)\.([A-Z]\w+)`).FindAllStringSubmatch(all, -1) {
		if !regexp.MustCompile(`\n(type|func|func \(.*?\)) ` + use[1] + `\b`).MatchString(declarations.String()) {
			t.Errorf("package metadata has no %s", use[0])
		}
	}
	checkFragments(t, readText(t, "../../docs/library/handlers.md"), "\n### Commits\n", "\n### MySQL\n")
}

func TestStubGuidanceFollowsTheSpec(t *testing.T) {
	t.Parallel()
	const spec = `openapi: 3.0.3
info: {title: Tables, version: "1"}
paths:
  /tables:
    post:
      operationId: createTable
      responses:
        "200": {description: ok, content: {application/json: {schema: {$ref: "#/components/schemas/Result"}}}}
components:
  schemas:
    Result: {type: object, properties: {metadata-location: {type: string}}}
`
	module := newStubsModule(t)
	for name, test := range map[string]struct {
		spec string
		want []string
	}{
		"other": {spec, []string{"error) {\n\treturn nil, runtime.NotImplemented"}},
		"catalog": {spec + "    IcebergErrorResponse: {type: object}\n", []string{
			"metadata.CreateTable(in.Body,", "MetadataLocation = new(table.FileLocation())", "list TableMetadata under",
		}},
	} {
		t.Run(name, func(t *testing.T) {
			file := filepath.Join(module, name+".yaml")
			writeFile(t, file, test.spec)
			checkFragments(t, newStubsProject(t, module, "--spec", file).stubs("server", "createTable"), test.want...)
		})
	}
}
