package stubs

import (
	"strings"
	"testing"

	"github.com/onceberg/onceberg/generator"
	"github.com/onceberg/onceberg/spec"
)

func TestSuggestions(t *testing.T) {
	t.Parallel()
	settings := generator.Settings{Config: generator.DefaultConfig()}
	settings.DocComments = generator.NoComments
	a, err := settings.Analyze(spec.Document())
	if err != nil {
		t.Fatal(err)
	}
	const nothing = `"gen report" lists the operations`
	for args, want := range map[string]string{ // | separates arguments
		"POST /v1/{prefix}/namespaces":          `did you mean "createNamespace"?`,
		"POST|/v1/{prefix}/namespaces":          `did you mean "createNamespace"?`,
		"get /v1/namespaces/":                   `did you mean "listNamespaces"?`,
		"DELETE /v1/{p}/namespaces/{ns}":        `did you mean "dropNamespace"?`,
		"POST /v1/namespaces/sales/tables/t":    `did you mean "updateTable"?`,
		"POST /v1/tables/rename":                `did you mean "renameTable"?`,
		"/v1/{prefix}/namespaces":               `that path has "listNamespaces" for GET, "createNamespace" for POST`,
		"PUT /v1/config":                        `that path has "getConfig" for GET`,
		"POST /v1/{prefix}/nope":                nothing,
		"configuration api":                     "for the operations with that tag, name getConfig",
		"CreateTable":                           `did you mean "createTable"?`,
		"list_tables":                           `did you mean "listTables"?`,
		"dorpView":                              `did you mean "dropView"?`,
		"loadNamespace":                         `did you mean "loadNamespaceMetadata"?`,
		"rename":                                `did you mean "renameTable" or "renameView"?`,
		"createTable,dropTable":                 "separate operations with spaces, not commas",
		"nope":                                  nothing,
		"table":                                 nothing,
		"deleteTable":                           nothing,
		"updateNamespace":                       nothing,
		"":                                      nothing,
		"createTable|/nope|loadTable|getConfig": nothing,
	} {
		err := checkOperations(strings.Split(args, "|"), a, settings)
		if err == nil || !strings.HasSuffix(err.Error(), "; "+want) || strings.Contains(err.Error(), "\n") {
			t.Errorf("%s: got %v, want one line that ends with %s", args, err, want)
		}
	}

	err = checkOperations([]string{"Catalog API"}, a, settings)
	if err == nil || !strings.Contains(err.Error(), "name listNamespaces createNamespace ") || strings.Contains(err.Error(), "getConfig") {
		t.Errorf("got %v, want the operations with the tag", err)
	}
	for _, op := range a.Plan.Operations {
		if got := suggest(op.Method+" "+op.Path, a); got != `did you mean "`+op.ID+`"?` {
			t.Errorf("%s %s: got %s, want %s", op.Method, op.Path, got, op.ID)
		}
	}
}
