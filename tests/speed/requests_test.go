package speed

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/wire/jsonread"
)

// operation is a request and the body of its 200 response, or no body for a 204.
type operation struct {
	name, method, target string
	request, response    string
	requestsPerTurn      int
}

const (
	tables     = "/v1/namespaces/sales/tables"
	register   = "/v1/register"
	owner      = "/v1/owner"
	identifier = `{"namespace":"sales","name":"orders","version":100}`
)

// keylessOperations returns four small requests, and two with 2 and 20 kB of JSON in each direction.
func keylessOperations() []operation {
	table, _ := bodies(18)
	wideTable, wideCommit := bodies(200)
	return []operation{
		{"smallGET", http.MethodGet, tables + "?pageToken=orders&pageSize=100", "", identifier, 40},
		{"smallJSON", http.MethodPost, register, identifier, identifier, 40},
		{"smallForm", http.MethodPost, owner, "name=Data+Platform&team=analytics&level=3", `{"name":"Data Platform","team":"analytics","level":3}`, 40},
		{"smallDELETE", http.MethodDelete, tables + "/orders", "", "", 40},
		{"objects2kB", http.MethodPost, tables + "?stage=false", table, table, 20},
		{"unions20kB", http.MethodPost, tables + "/orders", wideCommit, wideTable, 3},
	}
}

// bodies returns a table, and the commit that results in that table.
func bodies(columnCount int) (table, commit string) {
	columns := repeat(columnCount, `{"id":%[1]d,"name":"column_%[1]d","type":"string","required":true,"doc":"The meaning of column %[1]d"}`)
	properties := repeat(8, `"write.parquet.setting-%[1]d":"value number %[1]d"`)
	table = fmt.Sprintf(`{"name":"orders","columns":[%s],"properties":{%s}}`, columns, properties)
	commit = fmt.Sprintf(`{"updates":[{"action":"add-schema","columns":[%s]},{"action":"set-properties","updates":{%s}}]}`,
		columns, properties)
	return table, commit
}

func repeat(count int, format string) string {
	var parts []string
	for i := range count {
		parts = append(parts, fmt.Sprintf(format, i+1))
	}
	return strings.Join(parts, ",")
}

// send sends the request with an optional key.
func (op operation) send(b *testing.B, s *server, key string) (*http.Response, []byte) {
	r, err := http.NewRequestWithContext(b.Context(), op.method, s.url+op.target, strings.NewReader(op.request))
	check(b, err)
	if op.target == owner {
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	} else if op.request != "" {
		r.Header.Set("Content-Type", "application/json")
	}
	if key != "" {
		r.Header.Set("Idempotency-Key", key)
	}
	response, err := http.DefaultClient.Do(r)
	check(b, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	check(b, err)
	return response, body
}

// mustSucceed sends the request and checks the response, so that no error path is ever measured.
func (op operation) mustSucceed(b *testing.B, s *server, key string, isRetry bool) {
	response, body := op.send(b, s, key)
	got, isJSON := jsonread.AppendCanonical(nil, body)
	want, _ := jsonread.AppendCanonical(nil, []byte(op.response))
	isRight := response.StatusCode == http.StatusOK && isJSON && bytes.Equal(got, want)
	if op.response == "" {
		isRight = response.StatusCode == http.StatusNoContent
	}
	if !isRight {
		b.Fatalf("%s returned %d %s, want a success with the body %q", s.name, response.StatusCode, body, op.response)
	}
	if isReplay := response.Header.Get("Idempotency-Replayed") == "true"; isReplay != isRetry {
		b.Fatalf("%s: replayed is %t, want %t", s.name, isReplay, isRetry)
	}
}

// checkValidates fails if the server saves time by not validating requests.
func checkValidates(b *testing.B, s *server, key string) {
	invalid := operation{method: http.MethodPost, target: register, request: `{"namespace":"sales","name":"orders","version":0}`}
	if response, body := invalid.send(b, s, key); response.StatusCode != http.StatusBadRequest {
		b.Fatalf("%s returned %d %s for an invalid request, want 400", s.name, response.StatusCode, body)
	}
}
