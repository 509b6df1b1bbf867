package generator_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/generator"
)

func TestReadConfigValueSpellings(t *testing.T) {
	t.Parallel()
	for _, text := range []string{
		`{package: "2", validate: "false", go-names: 'True'}`,
		"%YAML 1.2\n---\npackage: 2\nvalidate: false\ngo-names: true",
		`{package: 2, validate: no, go-names: yes, raw: null}`,
		`{out: &two "2", package: *two, <<: {validate: "off", go-names: "on"}}`,
	} {
		file := filepath.Join(t.TempDir(), generator.ConfigFile)
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if c, err := generator.ReadConfig(file); err != nil || c.Package != "2" || c.ValidateRequests || !c.GoNames {
			t.Errorf("ReadConfig(%q) = %+v, %v; want Package 2, ValidateRequests false and GoNames true", text, c, err)
		}
	}
}

func TestSettingsErrorNamesCause(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"also: [*]":              "quote a value that starts with *",
		"also:\n  -\u00a0a":      "line 2 has a no-break",
		"<html>Not found</html>": "web page",
	} {
		if err := generator.DecodeSettings(text, new(generator.Config)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("DecodeSettings(%q) = %v, want an error containing %q", text, err, want)
		}
	}
}
