package plan_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/generator/plan"
)

// nestedSpec returns a spec with 20 schemas, each of which refers to all 20 and has a string
// property with the given name.
func nestedSpec(member string) string {
	const size = 20
	var b strings.Builder
	b.WriteString("openapi: 3.1.0\ninfo: {title: T, version: '1'}\npaths:\n  /a:\n    get:\n      operationId: a\n      responses:\n" +
		"        '200': {description: d, content: {application/json: {schema: {type: object, properties: {" +
		"first: {$ref: '#/components/schemas/S0'}, own: {properties: {token: {type: string}}}}}}}}\ncomponents:\n  schemas:\n")
	for i := range size {
		fmt.Fprintf(&b, "    S%d:\n      properties:\n        %s: {type: string}\n", i, member)
		for j := range size {
			fmt.Fprintf(&b, "        p%d: {$ref: '#/components/schemas/S%d'}\n", j, j)
		}
	}
	return b.String()
}

func TestSecretsSkipOtherSchemas(t *testing.T) {
	t.Parallel()
	secrets := mustBuild(t, nestedSpec("name"), plan.Options{}).Operations[0].Secrets
	if len(secrets) != 1 || secrets[0].Pointer != "/own/token" {
		t.Errorf("Secrets = %v, want only /own/token", secrets)
	}
}

// Each configured name must be the name of a property in a stored response.
func TestSecretFields(t *testing.T) {
	t.Parallel()
	source := head + `paths:
  /a:
    post:
      operationId: a
      requestBody: {content: {application/json: {schema: {type: object, properties: {asked: {type: string}}}}}}
      responses:
        "200": {description: d, content: {application/json: {schema: {$ref: "#/components/schemas/A"}}}}
        "400": {description: d, content: {application/json: {schema: {type: object, properties: {refused: {type: string}}}}}}
components:
  schemas:
    A:
      type: object
      required: [undescribed]
      properties:
        card: {type: object, properties: {PIN: {type: string}}}
        list: {type: array, items: {$ref: "#/components/schemas/B"}}
    B: {allOf: [{type: object, properties: {deep: {type: string}}}]}
`
	for names, want := range map[string]string{
		"": "", "card": "", "deep": "", "card PIN": "", "PIN card list deep": "",
		"card tokn":   `secret-fields: no stored response in the spec has a property "tokn"`,
		"pin":         `secret-fields: no stored response in the spec has a property "pin"; did you mean "PIN"?`,
		"asked":       `secret-fields: no stored response in the spec has a property "asked"`,
		"refused":     "",
		"undescribed": `secret-fields: no stored response in the spec has a property "undescribed"`,
		"token":       `secret-fields: no stored response in the spec has a property "token"`,
	} {
		got := ""
		if _, err := build(t, source, plan.Options{SecretFields: strings.Fields(names), Also: []string{"a"}}); err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("Build with secret fields %q: error = %q, want %q", names, got, want)
		}
	}

	// The guard also finds undeclared secrets, so a false alarm may be undeclared too.
	stored := []string{"token"}
	op := mustBuild(t, source, plan.Options{StoredFields: stored, Also: []string{"a"}}).Operations[0]
	if !slices.Equal(op.StoredFields, stored) {
		t.Errorf("StoredFields = %q, want %q", op.StoredFields, stored)
	}
}

// If the search takes too long, whole objects are treated as secret, because a missed secret would
// be stored.
func TestSecretSearchIsLimited(t *testing.T) {
	t.Parallel()
	p := mustBuild(t, strings.Replace(nestedSpec("token"), "get:", "post:", 1), plan.Options{Also: []string{"a"}})
	for _, pointer := range []string{"/own/token", "/first/token", "/first/p0", "/first/p19"} {
		if !slices.Contains(p.Operations[0].Secrets, plan.Secret{Pointer: pointer}) {
			t.Errorf("Secrets = %v, want it to include %s", p.Operations[0].Secrets, pointer)
		}
	}
}

func TestSecretsInUnusualSchemas(t *testing.T) {
	t.Parallel()
	const secret = "{properties: {token: {type: string}}}"
	for schema, want := range map[string]string{
		"{patternProperties: {a: " + secret + "}}":                          "/own/*/token",
		"{prefixItems: [" + secret + "]}":                                   "/own/*/token",
		"{if: {}, then: " + secret + "}":                                    "/own/token",
		strings.Repeat("{allOf: [", 12) + secret + strings.Repeat("]}", 12): "/own/token",
	} {
		got := mustBuild(t, strings.Replace(nestedSpec("name"), secret, schema, 1), plan.Options{}).Operations[0].Secrets
		if !slices.Equal(got, []plan.Secret{{Pointer: want}}) {
			t.Errorf("schema %s: Secrets = %v, want only %s", schema, got, want)
		}
	}
}

func TestSecretsInRecursiveSchema(t *testing.T) {
	t.Parallel()
	got := mustBuild(t, head+`paths:
  /a: {get: {operationId: a, responses: {"200": {description: d, content: {application/json: {schema: {$ref: "#/components/schemas/A"}}}}}}}
components:
  schemas:
    A: {properties: {token: {type: string}, next: {$ref: "#/components/schemas/A"}}}
`, plan.Options{}).Operations[0].Secrets
	want := []plan.Secret{{Pointer: strings.Repeat("/*", 9) + "/**/token"}}
	for depth := 8; depth >= 0; depth-- {
		want = append(want, plan.Secret{Pointer: strings.Repeat("/next", depth) + "/token"})
	}
	if !slices.Equal(got, want) {
		t.Errorf("Secrets = %v, want %v", got, want)
	}
}

func TestSecretsFollowTheSpec(t *testing.T) {
	t.Parallel()
	const credential, asJSON = `{$ref: "#/components/schemas/KeyCredential"}`, "application/json"
	for _, test := range []struct{ mediaType, schema, want string }{
		{asJSON, "{properties: {pre-signed-urls: {type: object}, assigned-url: {}, unsigned-url: {}, url: {}}}", "/pre-signed-urls"},
		{asJSON, "{properties: {file: {properties: {signedUrl: {type: string}}}}}", "/file/signedUrl"},
		{asJSON, "{properties: {access: " + credential + ", shown: {format: password}}}", "/access"},
		{asJSON, "{properties: {keys: {type: array, items: " + credential + "}}}", "/keys"},
		{asJSON, "{properties: {pin: {type: string, format: password}}}", "/pin"},
		{asJSON, "{type: array, items: " + credential + "}", "/*/config"},
		{asJSON, credential, "/config"},
		{asJSON, "{type: array, items: {type: string, format: password}}", "/*"},
		{plan.TextType, "{type: string, format: password}", ""},
		{plan.FormType, "{properties: {access_token: {type: string}}}", "/access_token"},
	} {
		var options plan.Options
		if strings.Contains(test.schema, "shown") {
			options.StoredFields = []string{"shown"}
		}
		got := mustBuild(t, head+`paths:
  /a: {post: {operationId: a, responses: {"200": {description: d, content: {`+test.mediaType+`: {schema: `+test.schema+`}}}}}}
components:
  schemas:
    KeyCredential: {properties: {prefix: {type: string}, config: {type: object, additionalProperties: {type: string}}}}
`, options).Operations[0].Secrets
		if !slices.Equal(got, []plan.Secret{{Pointer: test.want}}) {
			t.Errorf("schema %s: Secrets = %v, want only %s", test.schema, got, test.want)
		}
	}
}

func TestRequestSecretsAndSecretHeaders(t *testing.T) {
	t.Parallel()
	op := mustBuild(t, head+`paths:
  /a:
    post:
      operationId: a
      parameters: [{name: pin, in: query, schema: {type: string, format: password}}]
      requestBody:
        content:
          application/json:
            {schema: {properties: {credentials: {properties: {newPassword: {type: string}}}, show_password: {type: boolean}}}}
          text/json: {schema: {properties: {remembered_passwords: {type: integer}, require_password: {enum: [always]}}}}
          application/x-www-form-urlencoded: {schema: {allOf: [{properties: {passphrase: {type: string}, refresh_token: {type: string}}}]}}
      responses: {"204": {description: d, headers: {X-Auth-Token: {}, Authorization: {}, X-Count: {}, Location: {}}}}
`, plan.Options{Also: []string{"a"}}).Operations[0]
	if want := []string{"newPassword", "passphrase", "pin"}; !slices.Equal(op.Passwords, want) {
		t.Errorf("Passwords = %v, want %v", op.Passwords, want)
	}
	if !slices.Contains(op.RequestTokens, "refresh_token") {
		t.Errorf("RequestTokens = %v, want it to include refresh_token", op.RequestTokens)
	}
	if want := []string{"Authorization", "X-Auth-Token"}; !slices.Equal(op.SecretHeaders, want) {
		t.Errorf("SecretHeaders = %v, want %v", op.SecretHeaders, want)
	}
}

func TestNameAloneMakesOnlyTextSecret(t *testing.T) {
	t.Parallel()
	for property, isSecret := range map[string]bool{
		"must_change_password: {type: boolean}":                      false,
		"max_tokens: {type: integer}":                                false,
		"max_tokens: {anyOf: [{type: integer}, {type: 'null'}]}":     false,
		"tokens: {type: array, items: {type: string, enum: [GOLD]}}": false,
		"config: {type: object}":                                     false,
		"token: {}":                                                  true,
		"token: {oneOf: [{type: integer}, {type: string}]}":          true,
		"tokens: {type: array}":                                      true,
		"cvv: {type: integer}":                                       true,
		"passcode: {type: integer}":                                  true,
		"pin: {type: integer, format: password}":                     true,
	} {
		source := post(`responses: {"200": {description: d, content: {application/json: {schema: {properties: {` + property + `}}}}}}`)
		got := mustBuild(t, source, plan.Options{}).Operations[0].Secrets
		if len(got) > 0 != isSecret {
			t.Errorf("%s: Secrets = %v, want secret = %t", property, got, isSecret)
		}
	}
}

func TestErrorSecretsAndSecretPath(t *testing.T) {
	t.Parallel()
	op := mustBuild(t, head+`paths:
  /a/{invite}/{resetToken}/{id}:
    post:
      operationId: a
      parameters:
        - {name: invite, in: path, required: true, schema: {type: string, format: password}}
        - {name: resetToken, in: path, required: true, schema: {type: string}}
        - {name: id, in: path, required: true, schema: {type: string}}
      responses:
        "200": {description: d, content: {application/json: {schema: {properties: {token: {}}}}}}
        "401": {description: d, content: {application/json: {schema: {properties: {password: {}}}}}}
        "402": {description: d, content: {application/json: {schema: {properties: {token: {}, client_secret: {}}}}}}
`, plan.Options{Also: []string{"a"}}).Operations[0]
	if !slices.Equal(op.Secrets, []plan.Secret{{Pointer: "/token"}}) ||
		!slices.Equal(op.ErrorSecrets, []plan.Secret{{Pointer: "/client_secret"}}) {
		t.Errorf("Secrets = %v and ErrorSecrets = %v, want /token and /client_secret", op.Secrets, op.ErrorSecrets)
	}
	if !slices.Equal(op.Passwords, []string{"invite"}) || !slices.Equal(op.RequestTokens, []string{"resetToken"}) {
		t.Errorf("Passwords = %v and RequestTokens = %v, want invite and resetToken", op.Passwords, op.RequestTokens)
	}
}
