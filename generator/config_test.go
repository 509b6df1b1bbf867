package generator_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/generator"
)

func TestReadConfigErrors(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"raw: {Thing: true}":                 "line 1: raw must be a list such as [a, b], not a mapping",
		"spec: a\nalso: createView":          "line 2: also must be a list such as [a, b], not \"createView\"",
		"doc-comments: {from: spec}":         "line 1: doc-comments must be a string, not a mapping",
		"models: two":                        `line 1: models must be an integer, not "two"`,
		"models: 1.5":                        `models must be an integer, not "1.5"`,
		`models: ""`:                         `models must be an integer, not ""`,
		"validate: 1":                        `validate must be true or false, not "1"`,
		"only:\n- a\n- [b]":                  "line 3: each entry of only must be a string, not a list",
		"rules: {a: drop}":                   "rules.a must be a mapping",
		"- spec":                             "line 1: the document must be a mapping",
		"rules: &a {<<: *a}":                 "contains itself",
		"colour: red":                        "line 1: field colour not found; the valid keys are spec, ",
		"rules: {a: {efect: drop}}":          "field efect not found; the valid keys are effect, name, load, uuid",
		"spec: a\n---\nsecret-fields: [b]":   "line 2: the file contains more than one YAML document",
		"spec: a\n---\n---\nout: b":          "line 3: the file contains more than one YAML document",
		"---\n# none\n---\ncolour: red\n---": "line 4: field colour not found",
		"also: [*]":                          "has a * without quotes",
		"spec: a\nspec: b":                   `line 2: mapping key "spec" already defined at line 1`,
	} {
		file := filepath.Join(t.TempDir(), "onceberg.yaml")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := generator.ReadConfig(file); err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), file) {
			t.Errorf("ReadConfig(%q) error = %v, want the file name and %q", text, err, want)
		}
	}
}
