package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/generator"
)

// TestHeavyMessagesNameFlagOrKey passes each setting once as a flag and once in a file. Messages
// must name the setting the way the user wrote it, and must not mention a file that the user
// doesn't have.
func TestHeavyMessagesNameFlagOrKey(t *testing.T) {
	t.Parallel()
	const key = "{name: Idempotency-Key, in: header, schema: {type: string}}"
	spec := func(parameters, responses string) string {
		return "openapi: 3.1.0\ninfo: {title: T, version: '1'}\npaths:\n  /a:\n    get: {operationId: read, responses: {}}\n" +
			"    post: {operationId: a, parameters: [" + parameters + "], responses: {" + responses + "}}\n"
	}
	response := func(status, schema string) string {
		return "'" + status + "': {description: d, content: {application/json: {schema: " + schema + "}}}"
	}
	keyed, unkeyed := spec(key, ""), spec("", "")
	mixed := keyed + "    put: {operationId: b, responses: {}}\n"
	colliding := spec(key+", {name: a_b, in: query, schema: {}}, {name: aB, in: query, schema: {}}", "")
	extended := spec(key, response("200", "{properties: {b: {type: string, x-go-name: C}}}"))
	text, err := os.ReadFile(icebergSpec)
	if err != nil {
		t.Fatal(err)
	}
	iceberg := strings.Replace(string(text), "\npaths:\n", "\npaths:\n  /v1/a: {post: {operationId: a, parameters: ["+key+"], responses: {}}}\n", 1)

	const analysing = "generate check report"
	for _, c := range []struct {
		commands, spec   string
		key, value       string // optional; the value is YAML
		forFlag, forFile string
	}{
		{analysing, keyed, "spec", "''", `--spec: missing; pass your spec with this flag, or run "gen init"`, "set spec in FILE or use --spec"},
		{analysing, keyed, "spec", "nowhere", "--spec: open", " spec: open"},
		{analysing, keyed, "package", "a-b", "--package: ", " package: "},
		{analysing, keyed, "doc-comments", "summaries", "--summaries: missing; --doc-comments is", " summaries: missing; doc-comments is"},
		{analysing + " diff", keyed, "only", "[b]", "--only: the ", " only: the "},
		{analysing + " diff", keyed, "only", "[read]", "under --only, or under --except if", "under only in FILE, or under except in FILE if"},
		{analysing + " diff", keyed, "also", "[b]", "--also: the spec has no", " also: the spec has no"},
		{analysing + " diff", keyed, "also", "[read]", "--also: read is a GET", " also: read is a GET"},
		{"generate report diff", keyed, "also", "[a]", "remove a from --also", "remove a from also in FILE\n"},
		{"report", unkeyed, "also", "[a]", "added by --also", "added by also"},
		{analysing + " diff", keyed, "except", "[a]", "remove each from --except", "remove each from except in FILE\n"},
		{analysing + " diff", keyed, "raw", "[B]", "--raw: the spec has no", " raw: the spec has no"},
		{analysing + " diff", keyed, "raw", "[B]", "remove it from --raw\n", "remove it from raw in FILE\n"},
		{analysing + " diff", keyed, "optional", "[B.c]", "--optional: ", " optional: "},
		{analysing, keyed, "secret-fields", "[b]", "--secret-fields: no", " secret-fields: no"},
		{analysing, keyed, "ignored-headers", "[b]", "--ignored-headers: no", " ignored-headers: no"},
		{analysing, keyed, "rules", "{b: {effect: unknown}}", "--rules: the spec has no", " rules: the spec has no"},
		{analysing, keyed, "rules", "{a: {effect: none}}", "operation under --except", "operation under except"},
		{analysing + " diff", colliding, "", "", "and set --go-names\n", `and set "go-names: true" in FILE`},
		{analysing + " diff", extended, "", "", "set --router none", `set "router: none" in FILE`},
		{"report diff", iceberg, "only", "[a]", "under --rules\n", "under rules in FILE\n"},
		{"generate report", unkeyed, "", "", "under --also, or set --header to", "under also in FILE, or set header in FILE to"},
		{"generate report", mixed, "", "", "under --also to add the key, or under --except to", "under also in FILE to add the key, or under except in FILE to"},
		{"check", keyed, "", "", `run "gen generate" with the same flags`, `run "go generate ./..."`},
		{"check", keyed, "", "", "is stale", `use "go tool gen check"`},
		{"diff", unkeyed, "", "", "unless you list it under --also", "unless you list it under also"},
	} {
		for command := range strings.FieldsSeq(c.commands) {
			t.Run(command+" "+c.forFlag, func(t *testing.T) {
				t.Parallel()
				dir := t.TempDir()
				write := func(name, text string) string {
					file := filepath.Join(dir, name)
					if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
						t.Fatal(err)
					}
					return file
				}
				settings := map[string]string{"spec": write("new.yaml", c.spec), "out": filepath.Join(dir, "out")}
				if c.key != "" {
					settings[c.key] = c.value
				}
				var flags []string
				var lines string
				for key, value := range settings {
					flags = append(flags, "--"+key+"="+strings.Trim(value, "[]'"))
					lines += key + ": " + value + "\n"
				}
				file := write("ours.yaml", lines)
				args := []string{command}
				if command == "diff" {
					args = append(args, write("old.yaml", keyed), settings["spec"])
				}

				check := func(r result, want string) {
					t.Helper()
					if got := r.stdout + r.stderr; !strings.Contains(got, want) || strings.Contains(got, generator.ConfigFile) {
						t.Errorf("want %q and no %s, got:\n%s", want, generator.ConfigFile, got)
					}
				}
				check(gen("", append(args, flags...)...), c.forFlag)
				check(gen("", append(args, "--config", file)...), strings.ReplaceAll(c.forFile, "FILE", file))
			})
		}
	}
}

// A flag replaces the setting of the file, so a change of the file would not remove the warning.
func TestMessagesNameTheFlagThatOverridesTheFile(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), generator.ConfigFile)
	if err := os.WriteFile(file, []byte("raw: [Missing]\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	r := gen("", "report", "--config", file, "--spec", payments, "--also", "createPayment")
	if !strings.Contains(r.stderr, "from --also") || !strings.Contains(r.stderr, "warning: raw: ") {
		t.Errorf("want the flag --also and the key raw: %+v", r)
	}
}
