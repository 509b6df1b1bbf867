package report_test

import (
	"fmt"
	"strings"
	"testing"
)

// manyOperations returns a spec with n operations, each with a schema of its own.
func manyOperations(n int) string {
	var spec strings.Builder
	spec.WriteString("openapi: 3.1.0\ninfo: {title: Shop, version: '1'}\n" +
		"components: {securitySchemes: {key: {type: apiKey, in: header, name: X-Key}}}\npaths:\n")
	for i := range n {
		fmt.Fprintf(&spec, "  /a%d: {post: {operationId: call%[1]d, parameters: [], responses: {'204': {description: ok}},\n"+
			"    requestBody: {content: {application/json: {schema: {type: object, properties: {p%[1]d: {type: string}}}}}}}}\n", i)
	}
	return spec.String()
}

func TestBriefNamesWhatMayBreakOnOneScreen(t *testing.T) {
	t.Parallel()
	old := manyOperations(60)
	const security = "security: [{key: []}]\n"
	everything := strings.NewReplacer(
		"{type: string}", "{type: integer}, q: {type: string}", "[]", "[{name: Idempotency-Key, in: header}]", "call59", "other",
	).Replace(old)
	for _, c := range []struct {
		new  string
		want []string
	}{
		{old + security, []string{
			`added    operations.*.security: [{"key":[]}]`, "may break clients: call0, call1, call2, call3, call4 and 55 more",
		}},
		{everything + security, []string{
			"call0 gains the key", "p0 no longer allows the type string", "Call0Request.P0", "operations.call59", "operations.*.security",
			"operations.other: POST /a59", "Call0Request gains q", "(abridged)", " more\n",
		}},
	} {
		var text strings.Builder
		if err := compare(t, old, c.new).WriteBrief(&text); err != nil {
			t.Fatal(err)
		}
		for _, want := range c.want {
			if !strings.Contains(text.String(), want) {
				t.Errorf("want %q in:\n%s", want, &text)
			}
		}
		rows := 0
		for line := range strings.Lines(text.String()) {
			rows += 1 + (len(line)-2)/120
		}
		if rows > 50 {
			t.Errorf("got %d rows, want at most 50:\n%s", rows, &text)
		}
	}
}
