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
		"raw: {Thing: true}":         "line 1: cannot unmarshal !!map into []string",
		"spec: a\nalso: createView":  "line 2: cannot unmarshal !!str `createView` into []string",
		"doc-comments: {from: spec}": "line 1: cannot unmarshal !!map into generator.DocComments",
		`models: "2"`:                "into int for models",
		"colour: red":                "line 1: field colour not found; the valid keys are spec, ",
		"rules: {a: {efect: drop}}":  "field efect not found; the valid keys are effect, name, load, uuid",
		"spec: a\nspec: b":           `line 2: mapping key "spec" already defined at line 1`,
	} {
		file := filepath.Join(t.TempDir(), "onceberg.yaml")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := generator.ReadConfig(file); err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), file) {
			t.Errorf("%q: error %v, want the file and %q", text, err, want)
		}
	}
}
