package settings_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/cmd/server/internal/auth"
	"github.com/onceberg/onceberg/cmd/server/internal/settings"
)

func TestErrorsNameInvisibleCharacters(t *testing.T) {
	t.Parallel()
	for content, want := range map[string]string{
		"rules: # a\u00a0b\n\t- a: b\n": "line 2 is indented with a tab",
		"rules:\n  a:\u00a0b\n  c: d\n": "line 2 has a non-breaking space",
		"rules:\n  -\u00a0a\n  c: d\n":  "line 2 has a non-breaking space",
		"rules:\n\t\"a\": b\n":          "line 2 is indented with a tab",
		"```yaml\nrules: []\n```\n":     "line 1 is a Markdown code fence",
	} {
		file := filepath.Join(t.TempDir(), "server.yaml")
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		_, ofSettings := settings.Load(settings.Sources{File: file})
		_, ofRules := auth.ParseRules([]byte(content))
		for _, err := range []error{ofSettings, ofRules} {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("load(%q) = %v, want an error containing %q", content, err, want)
			}
		}
	}
}
