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
		"raw: {Thing: true}":                 "line 1: raw: cannot construct !!map into []string",
		"spec: a\nalso: createView":          "line 2: also: cannot construct !!str `createView` into []string",
		"doc-comments: {from: spec}":         "line 1: doc-comments: cannot construct !!map",
		"models: two":                        "line 1: models: cannot construct !!str `two` into int",
		"models: 1.5":                        "`1.5` into int",
		`models: ""`:                         "`` into int",
		"validate: 1":                        "`1` into bool",
		"only:\n- a\n- [b]":                  "line 3: only: cannot construct !!seq into string",
		"rules: {a: drop}":                   "line 1: rules: cannot construct !!str `drop`",
		"- spec":                             "line 1: cannot construct !!seq",
		"rules: &a {<<: *a}":                 "line 1: merge-key: cyclic merge alias",
		"colour: red":                        "line 1: field colour not found",
		"rules: {a: {efect: drop}}":          "line 1: rules: field efect not found",
		"spec: a\n---\nsecret-fields: [b]":   "line 2: the file contains more than one YAML document",
		"spec: a\n---\n---\nout: b":          "line 3: the file contains more than one YAML document",
		"---\n# none\n---\ncolour: red\n---": "line 4: field colour not found",
		"also: [*]":                          "line 1: invalid YAML",
		"# caf\xe9\nspec: caf\xe9\n":         "line 2: the text is not valid UTF-8",
		"models: two\ncolour: red":           "\nline 2: field colour not found",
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
