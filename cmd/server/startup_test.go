package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/cmd/server/internal/backend"
	"github.com/onceberg/onceberg/cmd/server/internal/settings"
)

func TestEveryCommandRefusesLostSettings(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "server.yaml")
	if err := os.WriteFile(file, []byte("allowed-hosts: [a]"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, flags := range [][]string{{"--config="}, {"--config=other.yaml", "--config", file}, {"--config", file, "--allowed-hosts="}} {
		for _, command := range []string{"serve", "config", "migrate", "migrate --print", "release-claim x"} {
			if code, _, log := run(t, append(strings.Fields(command), flags...)...); code != exitBadInput {
				t.Errorf("%s %q: exit code %d, want %d:\n%s", command, flags, code, exitBadInput, log)
			}
		}
	}
}

func TestCommandsNameWhatTheyUse(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	rules := filepath.Join(dir, "rules.yaml")
	if err := os.WriteFile(rules, []byte(`rules: [{principal: "*", actions: [read], namespace: "**"}]`), 0o600); err != nil {
		t.Fatal(err)
	}
	flags := []string{
		"--catalog.dsn=sqlite:" + dir + "/a.db?x=s3cr3t", "--idempotency.sql.dsn=sqlite:" + dir + "/b.db?x=s3cr3t",
		"--catalog.warehouse", dir, "--auth.rules-file", rules, "--idempotency.enabled", "--log.format=json",
	}
	databases := fmt.Sprintf(`"database":%q,"idempotency_database":%q`, "sqlite:"+dir+"/a.db", "sqlite:"+dir+"/b.db")
	for command, want := range map[string]string{"migrate --log.level=error": "the tables are up to date\n", "release-claim x": ""} {
		if _, stdout, stderr := run(t, append(strings.Fields(command), flags...)...); stdout != want || !strings.Contains(stderr, databases) {
			t.Errorf("%s printed %q, want %q and a log with %s:\n%s", command, stdout, want, databases, stderr)
		}
	}
	p := start(t, flags...)
	p.waitForLog(`"serving"`)
	want := fmt.Sprintf(`%s,"warehouse":%q,"auth":"none","rules_file":%q,"idempotency":true`, databases, dir, rules)
	if log := p.stderr.String(); !strings.Contains(log, want) || strings.Contains(log, "s3cr3t") {
		t.Errorf("want a log with %s and without the secret", want)
	}
}

func TestLoggedLocationsOmitSecrets(t *testing.T) {
	t.Parallel()
	var s settings.Settings
	for dsn, want := range map[string]string{
		"postgres://u:s3cr3t@db/c":              "postgres://u:xxxxx@db/c",
		"postgres://u:1/s3cr3t@db/c":            "postgres:xxxxx",
		"postgres://db/c?password=s3cr3t":       "postgres://db/c",
		"postgres:///?password=s3cr3t&dbname=c": "postgres:///?dbname=c",
		"postgres://u:1?host=s3cr3t&@db/c":      "postgres:xxxxx",
		"host=db password=s3cr3t dbname='c'":    "postgres:host=db dbname='c'",
		`password = 'a\' host=s3cr3t' port=1`:   "postgres:port=1",
		`password=a\ host=s3cr3t port=1`:        "postgres:port=1",
		"port=1 password='a host=s3cr3t":        "postgres:port=1",
		"port=1 host= password=s3cr3t":          "postgres:port=1",
		"dbname=postgres://u:s3cr3t@db/c":       "postgres:",
		"mysql://u:s3cr3t@db/c":                 "mysql://u:xxxxx@db/c",
		"u:a@/s3cr3t@tcp(db)/c?x=s3cr3t":        "u:xxxxx@tcp(db)/c",
		"file:/a.db?_pragma=key(s3cr3t)":        "file:/a.db",
	} {
		s.Catalog.SQL.DSN, s.Idempotency.SQL.DSN = dsn, dsn
		if got := backend.DatabaseAttr(&s).Value.String(); got != "[database="+want+" idempotency_database="+want+"]" {
			t.Errorf("%s is logged as %s, want %s", dsn, got, want)
		}
	}
	for warehouse, want := range map[string]string{
		"s3://bucket/a":                       "s3://bucket/a",
		"s3a://id:s3cr3t@bucket/a":            "s3a://id:xxxxx@bucket/a",
		"s3a://id:a/s3cr3t@bucket/a":          "xxxxx",
		"abfss://c@account.test/a?sig=s3cr3t": "abfss://c@account.test/a",
	} {
		s.Catalog.Warehouse = warehouse
		if got := backend.WarehouseAttr(&s).Value.String(); got != want {
			t.Errorf("%s is logged as %s, want %s", warehouse, got, want)
		}
	}
}
