package plan_test

import (
	"strings"
	"testing"

	"github.com/onceberg/onceberg/generator/plan"
)

func withHeader(name string) string {
	return post("parameters: [{name: Idempotency-Key, in: header, schema: {}}, {name: " + name + ", in: header, schema: {}}], responses: {}")
}

func TestSelectors(t *testing.T) {
	t.Parallel()
	for want, names := range []string{
		"Authorization X-API-Key X-Auth-Token Signature Timestamp Request-Id X-Correlation-ID traceparent X-B3-SpanId User-Agent Accept-Language",
		"X-Account X-Tenant-ID If-Match API-Version X-Author X-Booking-Date X-Pull-Request-Id X-Payment-Token X-Object-Key Content-Range",
	} {
		for name := range strings.FieldsSeq(names) {
			if got := mustBuild(t, withHeader(name), plan.Options{}).Operations[0].Selectors; len(got) != want {
				t.Errorf("header %s: Selectors = %v, want %d of them", name, got, want)
			}
			opposite := []plan.Options{{ComparedHeaders: []string{name}}, {IgnoredHeaders: []string{name}}}[want]
			if got := mustBuild(t, withHeader(name), opposite).Operations[0].Selectors; len(got) == want {
				t.Errorf("header %s with %+v: Selectors = %v, want %d of them", name, opposite, got, 1-want)
			}
		}
	}
	if _, err := build(t, withHeader("X-Shop"), plan.Options{ComparedHeaders: []string{"X-Shoe"}}); err == nil || !strings.Contains(err.Error(), "X-Shoe") {
		t.Errorf("Build with a misspelled header name: error = %v, want it to name X-Shoe", err)
	}
}

func TestRequiresAuth(t *testing.T) {
	t.Parallel()
	const schemes = "security: [{badge: []}]\ncomponents: {securitySchemes: {badge: {type: apiKey, in: header, name: x-badge}}}\n"
	for own, want := range map[string]bool{"": true, "security: [], ": false, "security: [{}, {badge: []}], ": false} {
		op := mustBuild(t, strings.Replace(withHeader("X-Badge"), "responses:", own+"responses:", 1)+schemes, plan.Options{}).Operations[0]
		if op.RequiresAuth != want || len(op.Credentials)+len(op.Selectors) != 1 {
			t.Errorf("operation with %q: RequiresAuth = %t, Credentials = %v, Selectors = %v; want %t and exactly one credential or selector",
				own, op.RequiresAuth, op.Credentials, op.Selectors, want)
		}
	}
}
