package auth_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/labstack/echo/v4"

	"github.com/onceberg/onceberg/cmd/server/internal/auth"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog"
	"github.com/onceberg/onceberg/cmd/server/internal/testkit/authtest"
	"github.com/onceberg/onceberg/runtime"
)

// allows reports whether the token's bearer may read a table in the sales namespace.
func (sv testServer) allows(token, table string) (allowed bool) {
	r := httptest.NewRequest(http.MethodGet, "/", nil)
	r.Header.Set("Authorization", "Bearer "+token)
	err := sv.Authenticate(func(c echo.Context) (err error) {
		ctx := c.Request().Context()
		access := catalog.Access{Action: catalog.ActionRead, Kind: "table", Namespace: []string{"sales"}, Name: table}
		allowed, err = sv.Authorizer().Allows(ctx, runtime.Principal(ctx), access)
		return err
	})(echo.New().NewContext(r, httptest.NewRecorder()))
	return allowed && err == nil
}

func TestGroupsAndAudiences(t *testing.T) {
	t.Parallel()
	i, c := authtest.NewIssuer(t), newClock()
	s := openIDSettings(i.URL)
	s.OIDC.Audience, s.Audiences = "CN=a,O=b", "onceberg, lake,"
	s.RulesFile = writeFile(t, `rules:
  - {group: admins, actions: [read], namespace: sales}
  - {group: 12345678901234567890, actions: [read], namespace: sales}
  - {principal: root, actions: [read], namespace: sales}`)
	for _, test := range []struct {
		claim, token string
		want         bool
	}{
		{"groups", `{"groups":["a",null,{},"admins"]}`, true},
		{"groups", `{"groups":"admins"}`, true},
		{"groups", `{"groups":[12345678901234567890]}`, true},
		{"groups", `{"groups":"former admins"}`, false},
		{"groups", `{"groups":["Admins","*","root","a,admins"]}`, false},
		{"groups", `{"groups":{"admins":false}}`, false},
		{"groups", `{"sub":"admins","Groups":["admins"],"roles":["admins"]}`, false},
		{"groups", `{"sub":"root","groups":true}`, true},
		{"", `{"groups":["admins"],"":["admins"]}`, false},
		{"scope", `{"scope":"openid admins"}`, true},
		{"realm_access.roles", `{"realm_access":{"roles":["admins"]}}`, true},
		{"realm_access.roles", `{"realm_access":["admins"]}`, false},
		{"resource_access.lake.example.roles", `{"resource_access":{"lake.example":{"roles":["admins"]}}}`, true},
		{"https://example.com/groups", `{"https://example.com/groups":["admins"]}`, true},
		{"https://example.com/app.groups", `{"https://example.com/app":{"groups":["admins"]}}`, true},
		{"a.b", `{"a.b":[],"a":{"b":["admins"]}}`, false},
		{"", `{"sub":"root","aud":["x","lake"]}`, true},
		{"", `{"sub":"root","aud":"CN=a,O=b"}`, true},
		{"", `{"sub":"root","aud":["","once","Lake"]}`, false},
		{"", `{"sub":"root","aud":["CN=a","O=b","onceberg, lake"]}`, false},
		{"", `{"sub":"root","aud":null}`, false},
	} {
		var fields map[string]json.RawMessage
		if err := json.Unmarshal([]byte(test.token), &fields); err != nil {
			t.Fatal(err)
		}
		all := claims(i, c, nil)
		for name, value := range fields {
			all[name] = value
		}
		s.GroupsClaim = test.claim
		if got := open(t, s, c.now).allows(i.Token(all), "t"); got != test.want {
			t.Errorf("claim %q in %s: allowed = %v, want %v", test.claim, test.token, got, test.want)
		}
	}
}

func TestInvalidGroupRules(t *testing.T) {
	t.Parallel()
	for _, subject := range []string{"group: a, principal: b", `group: "*"`, "group: [a]", "group: "} {
		if _, err := auth.ParseRules([]byte("rules: [{actions: [read], namespace: a, " + subject + "}]")); err == nil || !strings.Contains(err.Error(), "group") {
			t.Errorf("ParseRules with %s = %v, want an error about the group", subject, err)
		}
	}
}

func TestRuleScalarsAreNotCoerced(t *testing.T) {
	t.Parallel()
	for text := range strings.FieldsSeq("007 012345678901 1e3 1.10 0x1F True 2026-01-02") {
		rules := parseRules(t, strings.ReplaceAll("rules: [{principal: X, actions: [read], namespace: [X], name: X}]", "X", text))
		if !rules.Allows(text, catalog.Access{Action: catalog.ActionRead, Kind: "table", Namespace: []string{text}, Name: text}) {
			t.Errorf("the rule for %s does not match that exact text", text)
		}
	}
}
