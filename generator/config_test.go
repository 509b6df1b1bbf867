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
		"raw: {Thing: true}":                 "line 1: raw: expected a list",
		"spec: a\nalso: createView":          "line 2: also: expected a list",
		"doc-comments: {from: spec}":         "line 1: doc-comments: expected text",
		"models: 2":                          "line 1: unknown key models",
		"validate: 1":                        "expected true or false",
		"only:\n- a\n- [b]":                  "line 3: only: expected text",
		"rules: {a: drop}":                   "line 1: rules: expected a mapping",
		"- spec":                             "line 1: expected a mapping",
		"rules: &a {<<: *a}":                 "line 1: merge-key: cyclic merge alias",
		"colour: red":                        "line 1: unknown key colour",
		"rules: {a: {efect: drop}}":          "line 1: rules: unknown key efect",
		"spec: a\n---\nsecret-fields: [b]":   "line 2: the file contains more than one YAML document",
		"spec: a\n---\n---\nout: b":          "line 3: the file contains more than one YAML document",
		"---\n# none\n---\ncolour: red\n---": "line 4: unknown key colour",
		"also: [*]":                          "line 1: invalid YAML",
		"# caf\xe9\nspec: caf\xe9\n":         "line 2: the text is not valid UTF-8",
		"validate: two\ncolour: red":         "\nline 2: unknown key colour",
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
