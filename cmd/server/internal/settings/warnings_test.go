package settings_test

import (
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/onceberg/onceberg/cmd/server/internal/settings"
	_ "github.com/onceberg/onceberg/internal/testkit/testenv"
)

func TestWarnings(t *testing.T) {
	t.Parallel()
	for _, test := range []struct{ flags, environ, warning string }{
		{"", "", ""},
		{"--catalog.io=s3.region=hidden --catalog.io=s3.region=hidden2", "", "--catalog.io is repeated"},
		{"--catalog.locations=/hidden --catalog.locations=/last", "", "separate the values with commas"},
		{"--catalog.warehouses=hidden --catalog.warehouses=b", "", "--catalog.warehouses is repeated"},
		{"--allowed-hosts=a --allowed-hosts=b", "", "--allowed-hosts is repeated"},
		{"--auth.oidc.audiences= --auth.oidc.audiences=", "", "--auth.oidc.audiences is repeated"},
		{"--allowed-hosts=a,b --log.level=warn --log.level=info", "ONCEBERG_ALLOWED_HOSTS=c", ""},
		{"--idempotency.max-stored-body=1", "", ""},
		{"--idempotency.max-stored-metadata=12MiB", "", ""},
		{"--idempotency.max-stored-metadata=13MiB", "", "reduced to 12 MiB"},
		{"--idempotency.max-stored-metadata=33KiB --idempotency.max-stored-body=1", "", "reduced to 32 KiB"},
		{"--auth.rules-file=rules.yaml", "", "without auth.type"},
		{"--auth.type=tokens --auth.clients-file=clients --auth.token-key-file=key", "", ""},
	} {
		flags := pflag.NewFlagSet("server", pflag.ContinueOnError)
		settings.AddFlags(flags)
		if err := flags.Parse(strings.Fields(test.flags)); err != nil {
			t.Fatal(err)
		}
		s, err := settings.Load(settings.Sources{Flags: flags, Environ: strings.Fields(test.environ)})
		if err != nil {
			t.Fatal(err)
		}
		warnings := strings.Join(s.Warnings(), "\n")
		if !strings.Contains(warnings, test.warning) || (warnings == "") != (test.warning == "") {
			t.Errorf("%+v: got the warnings %q, want those of the test case", test, warnings)
		}
		if strings.Contains(warnings, "hidden") {
			t.Errorf("%s: the warnings show a value: %s", test.flags, warnings)
		}
		if got := strings.Join(s.Catalog.Locations, ","); strings.HasSuffix(test.flags, "=/last") && got != "/last" {
			t.Errorf("%s: got the locations %s, want /last", test.flags, got)
		}
	}
}

func TestEmptyValueMustNotClearSetting(t *testing.T) {
	t.Parallel()
	const dsn = "catalog.dsn: postgres://u:s3cr3t@db/c"
	for _, test := range []struct{ file, variable, flags, want string }{
		{"auth.rules-file: r", "ONCEBERG_AUTH_RULES_FILE=", "", "ONCEBERG_AUTH_RULES_FILE is empty, which would clear auth.rules-file"},
		{"auth.rules-file: r", "", "--auth.rules-file=", "--auth.rules-file is empty"},
		{"", "ONCEBERG_AUTH_RULES_FILE=r", "--auth.rules-file=", "(set by ONCEBERG_AUTH_RULES_FILE)"},
		{"", "", "--auth.rules-file=r --auth.rules-file=", "the last one is empty"},
		{"", "", "--catalog.dsn=postgres://u:s3cr3t@db/c --catalog.dsn=", "the last one is empty"},
		{"", "", "--allowed-hosts=a --allowed-hosts=", "the last one is empty"},
		{"allowed-hosts: [a]", "ONCEBERG_ALLOWED_HOSTS= ", "", "would clear allowed-hosts"},
		{"data-folder: a", "ONCEBERG_DATA_FOLDER= ", "", "would clear data-folder"},
		{"catalog.io: {s3.region: s3cr3t}", "ONCEBERG_CATALOG_IO={}", "", "would clear catalog.io"},
		{dsn, "ONCEBERG_CATALOG_DSN=", "", "would clear catalog.dsn"},
		{dsn, "ONCEBERG_CATALOG_DSN=", "--catalog.dsn=", "would clear catalog.dsn"},
		{"tls.cert: c", "ONCEBERG_TLS_CERT=", "", "would clear tls.cert"},

		{dsn, "ONCEBERG_CATALOG_DSN=", "--catalog.dsn=sqlite:a", ""},
		{"", "", "--catalog.dsn= --catalog.dsn=sqlite:a", ""},
		{"catalog.io: {}", "ONCEBERG_CATALOG_IO=", "", ""},
		{"", "ONCEBERG_CATALOG_IO=", "--catalog.warehouses=", ""},
		{"", "", "--tls.cert=c --tls.cert=", ""},
		{"tls: {cert: c, key: k}", "", "--tls.cert= --tls.key=", ""},
	} {
		var got string
		if _, err := load(t, test.file, []string{test.variable}, strings.Fields(test.flags)); err != nil {
			got = err.Error()
		}
		if (got == "") != (test.want == "") || !strings.Contains(got, test.want) || strings.Contains(got, password) {
			t.Errorf("%+v: got the error %q", test, got)
		}
	}
}

func TestWordsIgnoreLetterCase(t *testing.T) {
	t.Parallel()
	environ := []string{"ONCEBERG_LOG_FORMAT=Json", "ONCEBERG_LOG_AUDIT=FALSE", "ONCEBERG_IDEMPOTENCY_LIFETIME_IN_DEFAULTS=True"}
	s := mustLoad(t, "log.level: WARN", environ, []string{"--idempotency.store-type=In-Memory"})
	if s.Log.Level != "warn" || s.Log.Format != settings.LogJSON || s.Idempotency.StoreType != settings.StoreMemory {
		t.Errorf("got the log settings %+v and the store type %q", s.Log, s.Idempotency.StoreType)
	}
	if s.AuditLog || !s.Idempotency.LifetimeInDefaults {
		t.Errorf("got log.audit %t and lifetime-in-defaults %t, want false and true", s.AuditLog, s.Idempotency.LifetimeInDefaults)
	}
}

func TestWarningsAboutTildes(t *testing.T) {
	t.Parallel()
	const dsn = "catalog.dsn: postgres://u:s3cr3t@db/c"
	for _, test := range []struct{ file, variable, flags, want string }{
		{"data-folder: ~/lake", "", "", "the path in data-folder"},
		{"tls.key: k", "ONCEBERG_TLS_CERT=~ann/c", "", "the path in tls.cert"},
		{"catalog.dsn: sqlite:~/a?_key=s3cr3t", "", "", "the path in catalog.dsn"},
		{"", "", "--idempotency.sql.dsn=file:~/a", "the path in idempotency.sql.dsn"},
		{"catalog.io: {gcs.keypath: ~/k}", "", "", "gcs.keypath starts with ~"},
		{"data-folder: ~/lake", "", "--data-folder=./~", ""},
		{dsn, "ONCEBERG_CATALOG_PASSWORD=~s3cr3t", "", ""},
	} {
		warnings := mustLoad(t, test.file, []string{test.variable}, strings.Fields(test.flags)).Warnings()
		got := strings.Join(warnings, "\n")
		if len(warnings) > 1 || (got == "") != (test.want == "") || !strings.Contains(got, test.want) || strings.Contains(got, password) {
			t.Errorf("%+v: got warnings %q", test, warnings)
		}
	}
}
