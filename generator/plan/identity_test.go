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
				t.Errorf("%s: selectors %v", name, got)
			}
			opposite := []plan.Options{{ComparedHeaders: []string{name}}, {IgnoredHeaders: []string{name}}}[want]
			if got := mustBuild(t, withHeader(name), opposite).Operations[0].Selectors; len(got) == want {
				t.Errorf("%s with %+v: selectors %v", name, opposite, got)
			}
		}
	}
	if _, err := build(t, withHeader("X-Shop"), plan.Options{ComparedHeaders: []string{"X-Shoe"}}); err == nil || !strings.Contains(err.Error(), "X-Shoe") {
		t.Errorf("a misspelled name: %v", err)
	}
}

func TestRequiresAuth(t *testing.T) {
	t.Parallel()
	const schemes = "security: [{badge: []}]\ncomponents: {securitySchemes: {badge: {type: apiKey, in: header, name: x-badge}}}\n"
	for own, want := range map[string]bool{"": true, "security: [], ": false, "security: [{}, {badge: []}], ": false} {
		op := mustBuild(t, strings.Replace(withHeader("X-Badge"), "responses:", own+"responses:", 1)+schemes, plan.Options{}).Operations[0]
		if op.RequiresAuth != want || len(op.Credentials)+len(op.Selectors) != 1 {
			t.Errorf("%q: %t, credentials %v, selectors %v", own, op.RequiresAuth, op.Credentials, op.Selectors)
		}
	}
}
