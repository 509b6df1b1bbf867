package settings_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/cmd/server/internal/settings"
)

// documentedName matches environment variables and the names of settings in code spans.
var documentedName = regexp.MustCompile("ONCEBERG_[A-Z_]+|`(?:auth|catalog|idempotency|limits|log|tls|tracing)\\.[a-z0-9.-]+")

// TestDocumentedSettings checks that the settings and variables in the pages about the server exist.
func TestDocumentedSettings(t *testing.T) {
	t.Parallel()
	pages, err := filepath.Glob("../../../../docs/server/*.md")
	if err != nil {
		t.Fatal(err)
	}
	pages = append(pages, "../../../../docs/engines.md", "../../../../docs/testing.md")
	var text []byte
	for _, page := range pages {
		content, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		text = append(text, content...)
	}
	known := map[string]bool{}
	for _, key := range settings.Keys() {
		known["`"+key.Name], known[key.EnvironmentVariable()] = true, true
	}
	names := documentedName.FindAllString(string(text), -1)
	if len(names) < 20 {
		t.Errorf("only %d names were found: %q", len(names), names)
	}
	for _, name := range names {
		if !known[name] {
			t.Errorf("there is no setting %s", name)
		}
	}
}

// TestExampleObjectStores checks that the example file loads, and that the server recognizes every
// property in its comments.
func TestExampleObjectStores(t *testing.T) {
	t.Parallel()
	const file = "../../../../deploy/object-stores.yaml"
	s, err := settings.Load(settings.Sources{File: file})
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	properties := regexp.MustCompile(`(?m)^ +# ([a-z]\S+): (\S+)$`).FindAllStringSubmatch(string(text), -1)
	if len(properties) < 15 {
		t.Errorf("only %d properties were found: %q", len(properties), properties)
	}
	for _, property := range properties {
		s.Catalog.IO[property[1]] = strings.Trim(property[2], `"`)
	}
	for _, warning := range s.Warnings() {
		if strings.HasPrefix(warning, "catalog.io") {
			t.Error(warning)
		}
	}
}
