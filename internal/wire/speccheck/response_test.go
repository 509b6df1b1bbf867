package speccheck_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/wire/speccheck"
	"github.com/onceberg/onceberg/spec"
)

func TestCheckResponse(t *testing.T) {
	t.Parallel()
	declared, err := speccheck.New(spec.Document(), speccheck.AllowNullSnapshotID)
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
		{"loadTable", 200, table(`"snapshots":null`), "/metadata/snapshots got null, want array minor"},
		{"loadTable", 200, table(`"properties":{"a/b":1}`), "/metadata/properties/a~1b got number, want string serious"},
		{"loadTable", 200, column(`{"type":"map","key":"int","value":"int","value-id":3}`), "/metadata/schemas/0/fields/0/type/key-id required but missing"},
		{"loadTable", 200, `{"metadata":null}`, "/metadata required but missing serious"},
		{"loadTable", 200, "text", "body"},
		{"loadTable", 201, table(`"a":1`), "status"},
		{"loadTable", 304, "", ""},
		{"loadTable", 400, "text", "not valid JSON tolerated"},
		{"loadTable", 502, "text", "not valid JSON tolerated"},
		{"loadTable", 503, "text", "not valid JSON minor"},
		{"loadTable", 410, `{"error":{"message":"m","type":"T","code":410}}`, "status not declared for this operation tolerated"},
		{"loadTable", 200, table(`"last-updated-ms":9223372036854775807`), ""},
		{"loadTable", 200, table(`"last-updated-ms":9223372036854775808`), "/metadata/last-updated-ms"},
		{"loadTable", 200, table(`"encryption-keys":[{"key-id":"k","encrypted-key-metadata":"?"}]`), "/0/encrypted-key-metadata"},
		{"loadTable", 200, table(`"a":1`) + "}", "body"},
		{"planTableScan", 200, `{"status":"submitted"}`, "/plan-id required but missing"},
		{"planTableScan", 200, `{"status":"failed","error":` + missing + `}`, ""},
		{"planTableScan", 200, `{"status":"other"}`, "/status"},
		{"loadTable", 404, missing, "/error required but missing"},
		{"loadTable", 400, `{"error":` + missing + `}`, "/error/code"},
		{"loadView", 404, missing, ""},
		{"loadView", 404, `{"error":` + missing + `}`, ""},
		{"tableExists", 404, "", ""},
		{"listTables", 200, `{"next-page-token":null}`, ""},
		{"planTableScan", 200, `{"status":"completed"}`, "/plan-id required but missing"},
	} {
		header := http.Header{}
		if strings.HasPrefix(test.body, "{") {
			header.Set("Content-Type", "application/json")
		}
		var violations []string
		for _, v := range declared.CheckResponse(test.operation, test.status, header, []byte(test.body)) {
			violations = append(violations, v.Place+" "+v.Reason+" "+[]string{"tolerated", "minor", "serious"}[v.Severity])
		}
		if (len(violations) == 0) != (test.want == "") || !strings.Contains(fmt.Sprint(violations), test.want) {
			t.Errorf("%s %d %s: %v; want %q", test.operation, test.status, test.body, violations, test.want)
		}
	}
}
