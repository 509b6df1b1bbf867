package dsntext_test

import (
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/database/dsntext"
)

func TestRedact(t *testing.T) {
	for dsn, want := range map[string]string{
		"postgres://u:p@a:1,[::1]:2/c?password=p": "postgres://u:xxxxx@a:1,[::1]:2/c",
		"postgres://u@db":                         "postgres://u@db",
		"postgres://u:secret/c":                   "postgres:xxxxx",
		"postgres://db/c&password=p":              "postgres:xxxxx",
		"u:p@/?@tcp(db:1)/c?a=b":                  "u:xxxxx@tcp(db:1)/c",
		"u:p@unix(/run/s)/c":                      "u:xxxxx@unix(/run/s)/c",
		"host=db password=p":                      "postgres:xxxxx",
		"sqlite:a@b.db?_key=p":                    "sqlite:a@b.db",
		"":                                        "",
	} {
		if got := dsntext.Redact(dsn); got != want {
			t.Errorf("%s: got %s, want %s", dsn, got, want)
		}
	}
}

// No part of a password is shown, whichever separators it contains without percent-encoding.
func TestRedactAnyPassword(t *testing.T) {
	separators := append(strings.Split(`@/?#:=&,()% '`, ""), "", "@/", "://")
	for _, form := range []string{
		"postgres://u:$@db/c", "mysql://u:$@db:1", "postgres:///c?host=db&password=$", "u:$@tcp(db)/c",
		"host=db password=$ sslrootcert=/ca", "jdbc:postgresql://db/c?password=$", "postgresql+psycopg2://u:$@db/c",
	} {
		for _, a := range separators {
			for _, b := range separators {
				dsn := strings.Replace(form, "$", "77"+a+"77"+b+"77", 1)
				if got := dsntext.Redact(dsn) + " or " + dsntext.Describe(dsn); strings.Contains(got, "7") {
					t.Errorf("%s is shown as %s", dsn, got)
				}
			}
		}
	}
}
