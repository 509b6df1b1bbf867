package settings_test

import (
	"strings"
	"testing"

	"github.com/onceberg/onceberg/cmd/server/settings"
)

func TestWarningsAboutS3(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, value string
		warns       bool
	}{
		{"s3.endpoint", "http://localhost:9000", false},
		{"gcs.jsonkey", "hidden", false},
		{"s3.endpoint", "localhost:9000", true},
		{"s3.secret-key", "hidden", true},
		{"S3_ENDPOINT", "http://localhost:9000", true},
	} {
		var s settings.Settings
		s.Catalog.IO = map[string]string{c.name: c.value}
		got := strings.Join(s.Warnings(), "\n")
		if strings.Contains(got, c.name) != c.warns || strings.Contains(got, c.value) {
			t.Errorf("%s=%s: warnings %q", c.name, c.value, got)
		}
	}
}
