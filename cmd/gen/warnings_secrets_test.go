package main

import (
	"strings"
	"testing"
)

func TestOmittedNumbersAndBooleansWarning(t *testing.T) {
	t.Parallel()
	const price = "cacheReadPerToken: {type: number}"
	for name, c := range map[string]struct{ properties, field, pointers string }{
		"number":    {price, "cacheReadPerToken", "/cacheReadPerToken"},
		"boolean":   {"has_password: {type: boolean}", "has_password", "/has_password"},
		"nullable":  {"maxTokens: {anyOf: [{type: integer}, {type: 'null'}]}", "maxTokens", "/maxTokens"},
		"enum":      {"maxTokens: {enum: [1, 2]}", "maxTokens", "/maxTokens"},
		"reference": {"n: {type: integer}, tokens: {$ref: '#/components/schemas/Job/properties/n'}", "tokens", "/tokens"},
		"in a list": {"models: {items: {allOf: [{properties: {" + price + "}}]}}", "cacheReadPerToken", "/models/*/cacheReadPerToken"},
		"recursive": {"tokens: {type: integer}, next: {$ref: '#/components/schemas/Job'}", "tokens", "/tokens, /next/tokens"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			jobs := jobsSpec("{properties: {" + c.properties + "}}")
			plain := reportOn(jobs)
			expectWarning(t, plain, "replays of addJob, putJob omit "+c.pointers+", ",
				"list "+c.field+" under --stored-fields if no property with that name is a secret, or under --secret-fields to keep omitting it")

			secret := reportOn(jobs, "--secret-fields", c.field)
			expectWarning(t, secret, "", "")
			if secret.stdout != plain.stdout || !strings.Contains(plain.stdout, "\n  secrets ") {
				t.Errorf("want the same secrets with and without the setting:\n%s\n%s", plain.stdout, secret.stdout)
			}
			stored := reportOn(jobs, "--stored-fields", c.field)
			expectWarning(t, stored, "", "")
			if strings.Contains(stored.stdout, "\n  secrets ") {
				t.Errorf("%s is still a secret:\n%s", c.field, stored.stdout)
			}
		})
	}
}

func TestWarningsDoNotSuggestStoringLikelySecrets(t *testing.T) {
	t.Parallel()
	for _, schema := range []string{
		"{properties: {token: {type: string}}}",
		"{properties: {token: {}}}",
		"{properties: {passcode: {type: integer, format: password}}}",
		"{properties: {passcode: {type: integer, writeOnly: true}}}",
		"{oneOf: [{properties: {token: {type: integer}}}, {properties: {token: {type: string}}}]}",
	} {
		expectWarning(t, reportOn(jobsSpec(schema)), "", "")
	}
}

func TestRequiredNumberGetsOneWarning(t *testing.T) {
	t.Parallel()
	jobs := jobsSpec("{required: [tokens], properties: {tokens: {type: integer}}}")
	expectWarning(t, reportOn(jobs), "omit /tokens, which the spec requires", "under --stored-fields")
}

func TestRedirectsGetTheSameWarnings(t *testing.T) {
	t.Parallel()
	for schema, problem := range map[string]string{
		"{properties: {tokens: {type: integer}}}":                     "omit /tokens, a number or boolean",
		"{required: [tokens], properties: {tokens: {type: integer}}}": "omit /tokens, which the spec requires",
	} {
		r := reportOn(strings.Replace(jobsSpec(schema), "{200:", "{303:", 1))
		expectWarning(t, r, problem, "")
	}
}

func TestSecretInAResponseThatMayBeJSON(t *testing.T) {
	t.Parallel()
	jobs := jobsSpec("{properties: {token: {type: string}}}")
	for content, problem := range map[string]string{
		"'*/*'":                      "a retry gets a 500 only if the body of the */* response isn't JSON",
		"text/json":                  "only if the body of the text/json response isn't JSON",
		"image/*":                    "the response in image/* is not stored",
		"'*/*': {}, application/xml": "the response in application/xml is not stored",
	} {
		r := reportOn(strings.Replace(jobs, "application/json", content, 1), "--only=addJob", "--except=putJob")
		expectWarning(t, r, problem, "under --stored-fields")
	}
}
