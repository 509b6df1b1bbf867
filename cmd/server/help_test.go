package main

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/cmd/server/internal/settings"
)

var flagLine = regexp.MustCompile(`(?m)^ +(?:-\w, )?--([\w.-]+)`)

// headingsByFlag returns the headings under which the help of a command lists each flag.
func headingsByFlag(t *testing.T, command ...string) map[string][]string {
	t.Helper()
	code, help, stderr := run(t, append(command, "--help")...)
	if code != exitOK || stderr != "" {
		t.Fatalf("help: exit code %d, want 0 and no errors\n%s", code, stderr)
	}
	headings := map[string][]string{}
	for section := range strings.SplitSeq(help, "\n\n") {
		heading, lines, _ := strings.Cut(section, ":\n")
		for _, match := range flagLine.FindAllStringSubmatch(lines, -1) {
			headings[match[1]] = append(headings[match[1]], heading)
		}
	}
	return headings
}

func TestHelpListsEachSettingOnceUnderItsTopic(t *testing.T) {
	t.Parallel()
	for _, command := range [][]string{nil, {"serve"}, {"migrate"}} {
		headings := headingsByFlag(t, command...)
		for _, key := range settings.Keys() {
			if found := headings[key.Name]; len(found) != 1 || strings.HasSuffix(found[0], "Flags") {
				t.Errorf("%q: --%s is under %q, want one topic", command, key.Name, found)
			}
		}
		for flag, want := range map[string]string{
			"listen":               "Network",
			"catalog.dsn":          "Catalog database",
			"catalog.warehouse":    "Tables and their files",
			"catalog.vending.role": "Temporary S3 credentials for clients",
			"idempotency.enabled":  "Idempotency keys",
			"idempotency.sql.dsn":  "Idempotency records",
			"auth.rules-file":      "Authentication and authorization",
			"auth.oidc.issuer":     "OpenID",
		} {
			if !slices.Equal(headings[flag], []string{want}) {
				t.Errorf("%q: --%s is under %q, want %q", command, flag, headings[flag], want)
			}
		}
		if len(headings["config"]) != 1 {
			t.Errorf("%q: --config is under %q, want one heading", command, headings["config"])
		}
	}
}

func TestHelpShowsBooleanFlagsWithoutAValue(t *testing.T) {
	t.Parallel()
	for _, command := range []string{"", "serve", "config", "migrate --print=false", "version"} {
		code, help, _ := run(t, strings.Fields(command+" --help")...)
		if code != exitOK || !strings.Contains(help, "--help  ") || strings.Contains(help, "[=") {
			t.Errorf("%q: exit code %d, want 0 and boolean flags without a value\n%s", command, code, help)
		}
	}
}
