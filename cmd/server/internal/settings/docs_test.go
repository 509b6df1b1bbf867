package settings_test

import (
	"os"
	"path/filepath"
	"regexp"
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
