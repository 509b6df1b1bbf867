package main

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/generator/report"
)

// keysOf returns the key's header and the operations that accept it, separated by spaces.
func keysOf(t *testing.T, r result) string {
	t.Helper()
	var got report.Report
	if err := json.Unmarshal([]byte(r.stdout), &got); err != nil {
		t.Fatalf("gen report = %+v: %v", r, err)
	}
	keys := got.Spec.KeyHeader
	for _, op := range got.Operations {
		if op.Idempotent {
			keys += " " + op.ID
		}
	}
	return keys
}

// headersSpec returns a spec in which pay and refund declare the given string headers.
func headersSpec(pay, refund string) string {
	parameters := func(names string) (list string) {
		for name := range strings.FieldsSeq(names) {
			list += "{name: " + name + ", in: header, schema: {type: string}}, "
		}
		return "parameters: [" + list + "]"
	}
	return "openapi: 3.1.0\npaths:\n  /pay: {post: {operationId: pay, " + parameters(pay) + "}}\n" +
		"  /refund: {post: {operationId: refund, " + parameters(refund) + "}}\n" +
		"  /search: {post: {operationId: search}, get: {operationId: list, " + parameters("Idempotency-Token") + "}}\n"
}

func TestOperationsThatAcceptAKey(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ pay, refund, flags, want string }{
		{"x-idempotency-key", "X-Idempotency-Key", "", "X-Idempotency-Key pay refund"},
		{"PayPal-Request-Id", "X-Request-Id", "", "Paypal-Request-Id pay"},
		{"Idempotency-Reference", "", "", "Idempotency-Reference pay"},
		{"Idempotency-Key Idempotency-Scope", "", "", "Idempotency-Key pay"},
		{"Idempotency-Key", "Idempotency-TTL X-Idempotency-Valid", "", "Idempotency-Key pay"},
		{"X-Idempotent", "", "", "Idempotency-Key"},
		{"X-Idempotency-Key", "", "--also=refund", "X-Idempotency-Key pay refund"},
		{"X-Idempotency-Key", "", "--also=refund --only=refund", "X-Idempotency-Key refund"},
		{"X-Idempotency-Key", "Idempotency-Key", "--except=refund", "X-Idempotency-Key pay"},
		{"X-Idempotency-Key", "Idempotency-Key", "--only=refund", "Idempotency-Key refund"},
		{"X-Idempotency-Key", "Idempotency-Key", "--header=Idempotency-Key", "Idempotency-Key refund"},
		{"", "", "--also=*", "Idempotency-Key pay refund search"},
		{"", "", "--also=* --only=pay,list", "Idempotency-Key pay"},
		{"X-Idempotency-Key", "", "--also=* --except=refund --rules={search:\t{effect:\tnone}}", "X-Idempotency-Key pay"},
	} {
		flags := strings.FieldsFunc(c.flags+" --format=json", func(r rune) bool { return r == ' ' })
		r := reportOn(headersSpec(c.pay, c.refund), flags...)
		if got := keysOf(t, r); got != c.want || strings.Contains(c.flags, "*") && r.stderr != "" {
			t.Errorf("%+v: got %q and the warnings %q", c, got, r.stderr)
		}
	}
}

func TestFlagsAreNoKeyHeaders(t *testing.T) {
	t.Parallel()
	for name, schema := range map[string]string{
		"Require-Idempotency-Key": "{anyOf: [{type: boolean}, {type: 'null'}]}",
		"X-Idempotency":           "{type: string, enum: ['on', 'off']}",
		"Idempotency-First-Sent":  "{type: string, format: date-time}",
	} {
		spec := strings.Replace(headersSpec(name, ""), "{type: string}", schema, 1)
		if got := keysOf(t, reportOn(spec, "--format=json")); got != "Idempotency-Key" {
			t.Errorf("%s with the schema %s gives the keys %q", name, schema, got)
		}
	}
}

func TestSeveralKeyHeadersStopGen(t *testing.T) {
	t.Parallel()
	for _, spec := range []string{
		headersSpec("Idempotency-Key", "X-Idempotency-Key"), headersSpec("Idempotency-Key X-Idempotency-Key", ""),
	} {
		r := gen(spec, "--spec=-", "--also=*", "--out", t.TempDir())
		if r.code != exitError || !strings.Contains(r.stderr, "Idempotency-Key and X-Idempotency-Key") || !strings.Contains(r.stderr, "--header") {
			t.Errorf("gen = %+v, want an error that names both headers and the setting", r)
		}
	}
}

func TestIcebergsKeys(t *testing.T) {
	t.Parallel()
	keys := func(flags ...string) string {
		return keysOf(t, gen("", append([]string{"report", "--spec", icebergSpec, "--format=json", "--router=none"}, flags...)...))
	}
	plain := keys()
	if !strings.Contains(plain, " createView") || keys("--only=createView") != "Idempotency-Key createView" {
		t.Errorf("createView accepts no key by default: %s", plain)
	}
	if got := keys("--except=createView"); got != strings.Replace(plain, " createView", "", 1) {
		t.Errorf("with except, the keys are %s", got)
	}
	if got := keys("--also=*"); got != plain { // the rest are safe to repeat
		t.Errorf("with every mutation, the keys are %s, want %s", got, plain)
	}
}

func TestSecretResponseHeadersAreNotStored(t *testing.T) {
	t.Parallel()
	const spec = `openapi: 3.1.0
paths:
  /cards:
    post:
      parameters: [{name: Idempotency-Key, in: header}]
      responses: {204: {headers: {Card-Code: {schema: {type: string, format: password}}, Shop-Pass: {}, Tenant: {}}}}
components:
  securitySchemes:
    pass: {type: apiKey, in: header, name: shop-pass}
    tenant: {type: apiKey, in: query, name: tenant}
`
	for settings, want := range map[string]string{"#": `"Tenant"`, "stored-fields: [Card-Code, Shop-Pass]": `"Card-Code", "Shop-Pass", "Tenant"`} {
		code, _ := generateFrom(t, map[string]string{"api.yaml": spec, "onceberg.yaml": settings})
		if !strings.Contains(code, "Headers: []string{"+want+"}") {
			t.Errorf("with %q, want the stored headers %s:\n%s", settings, want, code)
		}
	}
}
