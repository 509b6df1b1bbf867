package auth_test

import (
	"strings"
	"testing"

	"github.com/onceberg/onceberg/cmd/server/internal/auth"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog"
)

func parseRules(t *testing.T, text string) *auth.Rules {
	t.Helper()
	rules, err := auth.ParseRules([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return rules
}

// parseAccess parses an action, a namespace and an optional table, such as "drop sales|eu orders"
// or "list sales|eu". "-" is the root namespace, and "?" is any table.
func parseAccess(text string) catalog.Access {
	words := append(strings.Split(text, " "), "")
	a := catalog.Access{Action: catalog.Action(words[0]), Kind: "table", Name: words[2]}
	switch a.Name {
	case "":
		a.Kind = "namespace"
	case "?":
		a.Name = ""
	}
	if words[1] != "-" {
		a.Namespace = strings.Split(words[1], "|")
	}
	return a
}

func TestRules(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]struct{ allowed, refused []string }{
		`{principal: ann, actions: [read, drop], namespace: sales}`: {
			[]string{"read sales", "read sales t", "drop sales t", "drop sales"},
			[]string{"write sales t", "list sales", "read sales|eu t", "read Sales t", "read - t", "read -", "read sale t", "read salesx t"},
		},
		`{principal: ann, actions: ["*"], namespace: sales.*}`: {
			[]string{"read sales|eu t", "create sales|eu", "list sales|", "list sales|e.u"},
			[]string{"read sales t", "list sales", "read sales|eu|x t", "list -"},
		},
		`{principal: ann, actions: [read], namespace: sales.**}`: {
			[]string{"read sales t", "read sales|eu t", "read sales|eu|x|y t"}, []string{"read - t", "read other t", "read sales2|eu t"},
		},
		`{principal: ann, actions: [list], namespace: "**"}`: {[]string{"list -", "list a", "list a|b"}, []string{"read a"}},
		`{principal: ann, actions: [list], namespace: []}`:   {[]string{"list -"}, []string{"list a"}},
		`{principal: ann, actions: [read], namespace: ["a.b", "*"]}`: {
			[]string{"read a.b|c"}, []string{"read a|b", "read a|b|c", "read a.b"},
		},
		`{principal: ann, actions: [read], namespace: a.b}`: {[]string{"read a|b"}, []string{"read a.b"}},
		`{principal: ann, actions: [read], namespace: sales, name: m*_y*}`: {
			[]string{"read sales m_y", "read sales monthly_y2026"}, []string{"read sales", "read sales m_", "read sales xm_y", "read sales|eu m_y"},
		},
		`{principal: ann, actions: [create], namespace: sales.*, name: m*}`: {
			[]string{"create sales|eu ?", "create - ?"}, []string{"create sales ?", "write sales|eu ?", "write - ?", "create sales|eu"},
		},
		`{principal: ann, actions: [read], namespace: sales, name: "*"}`: {[]string{"read sales t"}, []string{"read sales"}},
		`{principal: bob, actions: ["*"], namespace: "**"}`:              {nil, []string{"read a", "list -"}},
		`{principal: "*", actions: [read], namespace: a}`:                {[]string{"read a"}, []string{"write a"}},
		`{principal: ann, actions: [read], namespace: 2026, name: 01}`:   {[]string{"read 2026 01"}, []string{"read 2026 1"}},
	} {
		rules := parseRules(t, "rules:\n  - "+text)
		for _, a := range want.allowed {
			if !rules.Allows("ann", parseAccess(a)) {
				t.Errorf("%s does not allow %s", text, a)
			}
		}
		for _, a := range want.refused {
			if rules.Allows("ann", parseAccess(a)) {
				t.Errorf("%s allows %s", text, a)
			}
		}
	}
}

// TestPrincipals checks that rules are additive, and that the empty principal and "*" get only the
// permissions granted to everyone.
func TestPrincipals(t *testing.T) {
	t.Parallel()
	rules := parseRules(t, `rules:
  - {principal: ann, actions: [read], namespace: a}
  - {principal: ann, actions: [write], namespace: b}
  - {principal: "*", actions: [list], namespace: "**"}
`)
	for principal, allowed := range map[string][]string{
		"ann": {"read a", "write b", "list c"}, "": {"list c"}, "*": {"list c"}, "bob": {"list c"}, "Ann": {"list c"},
	} {
		got := ""
		for _, a := range []string{"read a", "write a", "read b", "write b", "list c"} {
			if rules.Allows(principal, parseAccess(a)) {
				got += a + ","
			}
		}
		if want := strings.Join(allowed, ",") + ","; got != want {
			t.Errorf("actions allowed for %q = %s, want %s", principal, got, want)
		}
	}
	if parseRules(t, "rules: []").Allows("ann", parseAccess("list -")) {
		t.Error("an empty rule list allows access")
	}
}

func TestInvalidRules(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"":                               "missing required key 'rules'",
		"rules:\n":                       "missing required key 'rules'",
		"rules: 7\n":                     "line 1: expected a list of mappings",
		"rule: []\n":                     "line 1: unknown key rule",
		"rules: []\nrules: []\n":         "line 2: mapping key \"rules\" already defined",
		"rules: []\n---\nrules: []\n":    "more than one document",
		"rules: []\n---\n{":              "more than one document",
		"- rules\n- []\n":                "line 1: expected a list of mappings",
		"rules: [\n":                     "line 2",
		"rules:\n  - ann\n":              "line 2: expected a list of mappings",
		"rules:\n  - {}\n":               "rule 1: principal: missing required key",
		"rules:\n  - {principal: ann}\n": "actions: must be a list",
		"rules:\n  - {principal: ann, actions: [read]}\n":                                            "namespace: missing required key",
		"rules:\n\n  - {principal: ann, actions: [raed], namespace: a}\n":                            "actions: line 3: unknown action raed",
		"rules:\n  - principal: ann\n    actions:\n      - read\n      - raed\n    namespace: a\n":   "line 5: unknown action raed",
		"rules:\n  - principal: ann\n    actions: [read]\n    namespace:\n      - a\n      - \"\"\n": "namespace: line 6: must be a non-empty string",
		"rules:\n  - principal: ann\n    actions: [read]\n    namespace:\n      - a**\n      - b\n":  "namespace: line 5: ** is only",
		"rules:\n  - principal: ann\n    actions: [read]\n    namespace: a\n    title: t\n":          "line 5: unknown key title",
		"rules:\n  - principal: ann\n    actions: [read]\n    principal: bob\n    namespace: a\n":    "line 4: mapping key \"principal\" already defined",
		"rules:\n  - {principal: ann, actions: [], namespace: a}\n":                                  "at least one action",
		"rules:\n  - {principal: ann, actions: read, namespace: a}\n":                                "must be a list",
		"rules:\n  - {principal: ann, actions: [[read]], namespace: a}\n":                            "actions: line 2: must be a non-empty string",
		"rules:\n  - {principal: ann, actions: [read], namespace: }\n":                               "namespace: line 2: must be a non-empty string",
		"rules:\n  - {principal: ann, actions: [read], namespace: \"\"}\n":                           "namespace: line 2: must be a non-empty string",
		"rules:\n  - {principal: ann, actions: [read], namespace: a..b}\n":                           "line 2: must be a non-empty string",
		"rules:\n  - {principal: ann, actions: [read], namespace: a.**.b}\n":                         "last level",
		"rules:\n  - {principal: ann, actions: [read], namespace: a.x**}\n":                          "last level",
		"rules:\n  - {principal: ann, actions: [read], namespace: {a: b}}\n":                         "namespace: line 2: must be a non-empty string",
		"rules:\n  - {principal: ann, actions: [read], namespace: a, name: }\n":                      "name: line 2: must be a non-empty string",
		"rules:\n  - {principal: \"\", actions: [read], namespace: a}\n":                             "principal: line 2: must be a non-empty string",
		"rules:\n  - {principal: [ann], actions: [read], namespace: a}\n":                            "principal: line 2: must be a non-empty string",
		"x: &r {principal: ann, actions: [read], namespace: a}\nrules:\n  - {<<: *r, name: \"*\"}":   "line 1: unknown key x",
	} {
		if _, err := auth.ParseRules([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("ParseRules(%q) = %v, want an error containing %q", text, err, want)
		}
	}
}

// FuzzRules checks that parsed rules allow nothing to a principal that they do not contain.
func FuzzRules(f *testing.F) {
	f.Add([]byte("rules:\n  - principal: ann\n    actions: [read]\n    namespace: a.**\n    name: t*\n"))
	f.Add([]byte(`{rules: [{principal: "*", actions: ["*"], namespace: [a.b, "**"]}]}`))
	f.Add([]byte("rules: []"))
	f.Fuzz(func(t *testing.T, content []byte) {
		rules, err := auth.ParseRules(content)
		if err != nil {
			return
		}
		if !strings.Contains(string(content), "unknown") && !strings.ContainsAny(string(content), `*\&!`) &&
			rules.Allows("unknown", catalog.Access{Action: catalog.ActionRead, Namespace: []string{"a"}, Name: "t"}) {
			t.Errorf("rules %q let an unknown principal read", content)
		}
		if rules.Allows("", catalog.Access{Action: "unheard of", Namespace: []string{"a"}}) && !strings.ContainsAny(string(content), `*\`) {
			t.Errorf("rules %q allow an unknown action", content)
		}
	})
}

func TestRulesWithAliases(t *testing.T) {
	t.Parallel()
	const first = `rules:
  - &rule {principal: ann, actions: &actions [&action read], namespace: &levels [&level sales], name: &name orders}
  - {principal: &bob bob, actions: [&all "*"], namespace: bob.own}
  - `
	for _, rule := range []string{
		`{principal: *bob, actions: *actions, namespace: *levels, name: *name}`,
		`{principal: bob, actions: [*action], namespace: [*level], name: orders}`,
		`{principal: *all, actions: [*all], namespace: *level, name: orders}`,
		`{<<: *rule, principal: bob}`,
	} {
		rules, err := auth.ParseRules([]byte(first + rule))
		if err != nil {
			t.Errorf("%s: %v", rule, err)
			continue
		}
		for name, want := range map[string]bool{"orders": true, "pay": false} {
			if got := rules.Allows("bob", catalog.Access{Action: "read", Namespace: []string{"sales"}, Name: name}); got != want {
				t.Errorf("%s: access to %s = %t, want %t", rule, name, got, want)
			}
		}
	}

	// An alias gets the same checks as its value.
	for _, rule := range []string{
		`{group: *all, actions: [read], namespace: sales}`,
		`{principal: bob, actions: *action, namespace: sales}`,
		`{principal: bob, actions: [read], namespace: sales, name: *levels}`,
	} {
		if _, err := auth.ParseRules([]byte(first + rule)); err == nil {
			t.Errorf("%s was accepted", rule)
		}
	}
}
