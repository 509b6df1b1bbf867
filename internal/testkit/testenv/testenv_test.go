package testenv

import (
	"os"
	"testing"
)

func TestIsolate(t *testing.T) {
	for _, c := range []struct{ name, exported, want string }{
		{"CATALOG_DSN", "sqlite:mine.db", ""},
		{"CATALOG_BUCKET", "lake", ""},
		{"ONCEBERG_CATALOG_DSN", "sqlite:mine.db", ""},
		{"CONFORM_TOKEN", "secret", ""},
		{"PGPASSWORD", "secret", ""},
		{"AWS_PROFILE", "production", ""},
		{"AWS_SHARED_CREDENTIALS_FILE", "credentials", os.DevNull},
		{"GOWORK", "off", ""},
		{"GOFLAGS", "-mod=mod -modcacherw", "-mod= -modcacherw"},
		{"NO_PROXY", "mirror.example", "127.0.0.1,localhost,mirror.example"},
		{"no_proxy", "*", "*"},
		{"http_proxy", "http://127.0.0.1:1", "http://127.0.0.1:1"},
		{"CATALOG_TEST_DSN", "sqlite:test.db", "sqlite:test.db"},
		{"ONCEBERG_TEST_FULL", "1", "1"},
		{"ONCEBERG_SPEC_DIR", "specs", "specs"},
	} {
		t.Setenv("GOWORK", "off")
		t.Setenv(c.name, c.exported)
		if err := isolate(); err != nil {
			t.Fatal(err)
		}
		if got := os.Getenv(c.name); got != c.want {
			t.Errorf("%s=%q became %q, want %q", c.name, c.exported, got, c.want)
		}
	}
}
