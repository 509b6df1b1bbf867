package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/runtime"
)

// An operator can find every attempt of a request by its key, even one that failed authentication.
func TestRequestAndAuditLinesHaveTheKey(t *testing.T) {
	t.Parallel()
	const (
		table  = "/v1/namespaces/ns/tables/t1"
		commit = `{"requirements":[],"updates":[{"action":"set-properties","updates":{"a":"1"}}]}`
	)
	p, key := startWithRules(t, "--log.format=json"), newKey(t)
	var want []string
	for _, c := range []struct {
		principal, sent, logged string
		status                  int
		errorType               string
	}{
		{"bob", key, key, 200, ""},
		{"nobody", key, key, 500, runtime.TypeStateUnknown},
		{"bob", strings.ToUpper(key), key, 200, ""},
		{"bob", "a \"b\"\tlevel=ERROR\xff", "a%20%22b%22%09level=ERROR%FF", 400, "BadRequestException"},
	} {
		if a := p.doAs(c.principal, http.MethodPost, table, commit, "Idempotency-Key", c.sent); a.status != c.status || a.errorType() != c.errorType {
			t.Fatalf("commit by %s with key %q returned %d %s, want %d %s", c.principal, c.sent, a.status, a.text, c.status, c.errorType)
		}
		want = append(want, fmt.Sprintln("request", c.status, c.logged), fmt.Sprintln("audit", c.status, c.logged))
	}
	p.doAs("bob", http.MethodPost, table, commit) // without a key, the lines have no such field
	p.stop()

	var got []string
	for text := range strings.Lines(p.stderr.String()) {
		var line struct {
			Msg    string
			Status int
			Key    *string
		}
		if err := json.Unmarshal([]byte(text), &line); err != nil || strings.Contains(text, `"":`) {
			t.Fatalf("log line is not valid JSON or has an empty field name: %s", text)
		}
		if line.Key != nil && (line.Msg == "request" || line.Msg == "audit") {
			got = append(got, fmt.Sprintln(line.Msg, line.Status, *line.Key))
		}
	}
	slices.Sort(got) // the next request may begin before a line is written
	if slices.Sort(want); !slices.Equal(got, want) {
		t.Errorf("lines with a key:\n%s\nwant:\n%s", strings.Join(got, ""), strings.Join(want, ""))
	}
}
