package schema_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/schema"
	"github.com/onceberg/onceberg/generated"
)

func TestCheck(t *testing.T) {
	t.Parallel()
	declared, err := schema.Load()
	if err != nil {
		t.Fatal(err)
	}
	table := func(member string) string { return `{"metadata":{"format-version":2,"table-uuid":"u",` + member + `}}` }
	column := func(columnType string) string {
		return table(`"schemas":[{"type":"struct","fields":[{"id":1,"name":"a","required":true,"type":` + columnType + `}]}]`)
	}
	const missing = `{"message":"m","type":"T","code":404}`
	for _, test := range []struct {
		operation string
		status    int
		body      string
		want      string // a part of the first violation
	}{
		{"loadTable", 200, column(`"variant"`), ""},
		{"loadTable", 200, column(`"int","write-default":1`), ""},
		{"loadTable", 200, table(`"current-snapshot-id":null,"extension":1`), ""},
		{"loadTable", 200, table(`"snapshots":null`), "/metadata/snapshots got null, want array true"},
		{"loadTable", 200, table(`"properties":{"a/b":1}`), "/metadata/properties/a~1b got number, want string false"},
		{"loadTable", 200, column(`{"type":"map","key":"int","value":"int","value-id":3}`), "/metadata/schemas/0/fields/0/type/key-id it is required"},
		{"loadTable", 200, `{"metadata":null}`, "/metadata it is required false"},
		{"loadTable", 200, "text", "body"},
		{"loadTable", 201, table(`"a":1`), "status"},
		{"loadTable", 304, "", ""},
		{"loadTable", 400, "text", ""},
		{"loadTable", 502, "text", ""},
		{"loadTable", 404, missing, "/error it is required"},
		{"loadTable", 400, `{"error":` + missing + `}`, "/error/code"},
		{"loadView", 404, missing, ""},
		{"loadView", 404, `{"error":` + missing + `}`, ""},
		{"tableExists", 404, "", ""},
		{"listTables", 200, `{"next-page-token":null}`, ""},
		{"planTableScan", 200, `{"status":"completed"}`, "/plan-id it is required"},
	} {
		got := rest.Response{Status: test.status, Body: []byte(test.body)}
		if strings.HasPrefix(test.body, "{") {
			got.Header = http.Header{"Content-Type": {"application/json"}}
		}
		violations := declared.Check(generated.FindOperation(test.operation), got)
		if (len(violations) == 0) != (test.want == "") || !strings.Contains(fmt.Sprint(violations), test.want) {
			t.Errorf("%s %d %s: %v; want %q", test.operation, test.status, test.body, violations, test.want)
		}
	}
}
