package settings_test

import (
	"strings"
	"testing"

	"github.com/onceberg/onceberg/cmd/server/internal/settings"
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
			t.Errorf("%s=%s: warnings = %q, want a warning = %v, never with the value", c.name, c.value, got, c.warns)
		}
	}
}

func TestStoragePropertiesWithoutEffect(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{
		"s3.compat-mode": "",
		"client.region":  "",
		"gcs.jsonkey":    "",
		"adls.sas-token.lake.dfs.core.windows.net": "",
		"adls.connection-string.lake":              "",

		"s3.secret-key":                      "s3.secret-access-key",
		"gcs.json-key":                       "gcs.jsonkey",
		"GCS.keypath":                        "gcs.keypath",
		"adls.account-key":                   "adls.auth.shared-key.account.key",
		"adls.sas-token.lake":                "adls.sas-token.ACCOUNT.dfs",
		"adls.connection-string":             "adls.connection-string.ACCOUNT",
		"adls.auth.shared-key.account.key":   "also requires adls.auth.shared-key.account.name",
		"adls.client-id":                     "also requires adls.auth.managed-identity.enabled",
		"adls.auth.managed-identity.enabled": "true or false",
		"azure.access-key":                   "begin with s3., adls. or gcs.",
	} {
		var s settings.Settings
		s.Catalog.IO = map[string]string{name: "s3cret"}
		got := ""
		for _, warning := range s.Warnings() {
			if strings.Contains(warning, name) {
				got += warning
			}
		}
		if (got == "") != (want == "") || !strings.Contains(got, want) || strings.Contains(got, "s3cret") {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}
