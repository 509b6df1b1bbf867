package report_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/generator/report"
)

const secured = `openapi: 3.1.0
info: {title: Shop, version: '1'}
security: %s
paths:
  /orders:
    get: {operationId: list, responses: {'204': {description: ok}}}
    post: {operationId: create, security: %s, responses: {'204': {description: ok}}}
components:
  securitySchemes:
    key: {type: apiKey, in: header, name: X-Key}
    token: {type: http, scheme: bearer}
    admin: {type: http, scheme: bearer}
    oauth: {type: oauth2, flows: {clientCredentials: {tokenUrl: /token, scopes: {read: text, write: text}}}}
`

// brokenClients returns the operations whose clients may break. No security change breaks servers
// unless it also breaks clients.
func brokenClients(t *testing.T, d report.Diff) string {
	t.Helper()
	var ids []string
	for _, c := range d.Changes {
		if slices.Contains(c.Breaks, report.Clients) {
			ids = append(ids, c.Operations...)
		} else if len(c.Breaks) > 0 {
			t.Errorf("false alarm: %+v", c)
		}
	}
	slices.Sort(ids)
	return strings.Join(slices.Compact(ids), " ")
}

func TestSecurityRequirements(t *testing.T) {
	t.Parallel()
	const same, looser, stricter = 0, 1, 2
	for _, c := range []struct {
		old, new string
		want     int
	}{
		{"null", "[{key: []}]", stricter},
		{"[]", "[{key: []}]", stricter},
		{"[{}, {key: []}]", "[{key: []}]", stricter},
		{"[{key: []}, {token: []}]", "[{key: []}]", stricter},
		{"[{key: []}]", "[{token: []}]", stricter},
		{"[{key: []}]", "[{key: [], token: []}]", stricter},
		{"[{oauth: [read]}]", "[{oauth: [read, write]}]", stricter},
		{"[{token: []}]", "[{admin: []}]", stricter},
		{"[{key: []}]", "[{undefined: []}]", stricter},
		{"[{key: []}]", "null", looser},
		{"[{key: []}]", "[{key: []}, {}]", looser},
		{"[{key: []}]", "[{token: []}, {key: []}]", looser},
		{"[{key: [], token: []}]", "[{key: []}]", looser},
		{"[{oauth: [read, write]}]", "[{oauth: [write]}]", looser},
		{"null", "[{}, {key: []}]", looser},
		{"null", "[]", same},
		{"[]", "[{}]", same},
		{"[{key: [], oauth: [read, write]}, {token: []}]", "[{token: []}, {oauth: [write, read], key: []}]", same},
	} {
		// The spec-wide field applies only to list, because create overrides it.
		for id, layout := range map[string]string{"list": fmt.Sprintf(secured, "%s", "[]"), "create": fmt.Sprintf(secured, "null", "%s")} {
			d := compareWithoutCode(t, fmt.Sprintf(layout, c.old), fmt.Sprintf(layout, c.new))
			want := map[int]string{stricter: id}[c.want]
			if got := brokenClients(t, d); got != want || len(d.Changes) != min(c.want, 1) {
				t.Errorf("%s -> %s for %s: got %+v, want clients of %q to break", c.old, c.new, id, d.Changes, want)
			}
		}
	}

	if d := compareWithoutCode(t, fmt.Sprintf(secured, "[{key: []}]", "null"), fmt.Sprintf(secured, "[{key: []}]", "[{key: []}]")); len(d.Changes) > 0 {
		t.Errorf("repeating the spec-wide field in an operation: got %+v, want no changes", d.Changes)
	}
}

func TestSecuritySchemes(t *testing.T) {
	t.Parallel()
	openAPI := fmt.Sprintf(secured, "[{key: []}]", "[{oauth: [read]}, {token: []}]")
	const swagger = `swagger: '2.0'
info: {title: Shop, version: '1'}
security: []
paths: {/orders: {get: {operationId: list, security: [{key: []}], responses: {'204': {description: ok}}}}}
securityDefinitions: {key: {type: apiKey, in: header, name: X-Key}, basic: {type: basic}}
`
	for _, c := range []struct {
		spec  string
		edits []string
		want  string
	}{
		{openAPI, []string{"X-Key", "X-Other"}, "list"},
		{openAPI, []string{"in: header", "in: query"}, "list"},
		{openAPI, []string{"key:", "apiKey:", "X-Key", "X-Other"}, "list"},
		{openAPI, []string{"bearer", "basic"}, "create"},
		{openAPI, []string{"/token", "/oauth"}, "create"},
		{openAPI, []string{"clientCredentials", "password"}, "create"},
		{openAPI, []string{", write: text", ""}, "create"},
		{openAPI, []string{"X-Key", "x-key"}, ""},
		{openAPI, []string{"bearer", "Bearer, bearerFormat: JWT"}, ""},
		{openAPI, []string{"key:", "apiKey:"}, ""},
		{openAPI, []string{"key:", "token:", "token:", "key:"}, ""},
		{openAPI, []string{"oauth:", "oauth2:", "write: text", "write: text, admin: text"}, ""},
		{openAPI, []string{"write: text", "write: other, admin: text"}, ""},
		{openAPI, []string{"flows: {", "flows: {password: {tokenUrl: /token, scopes: {}}, "}, ""},
		{swagger, []string{"X-Key", "X-Other"}, "list"},
		{swagger, []string{"security: []", "security: [{basic: []}]", "security: [{key: []}], ", ""}, "list"},
		{swagger, []string{"key:", "apiKey:"}, ""},
	} {
		d := compareWithoutCode(t, c.spec, strings.NewReplacer(c.edits...).Replace(c.spec))
		if got := brokenClients(t, d); got != c.want {
			t.Errorf("edits %q: got %+v, want clients of %q to break", c.edits, d.Changes, c.want)
		}
	}
}
