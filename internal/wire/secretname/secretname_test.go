package secretname_test

import (
	"os"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/wire/secretname"
)

// The files list the storage and login properties of iceberg-go 0.7.0, and of Iceberg's Java, Python and
// Rust libraries of August 2026. If a property is a prefix, the list has it with the suffix "name".
func TestIcebergProperties(t *testing.T) {
	t.Parallel()
	for file, want := range map[string]bool{
		"secret.txt":         true,
		"part-of-secret.txt": true, // IDs and expiry times, which are invalid without their secret
		"harmless.txt":       false,
	} {
		text, err := os.ReadFile("testdata/" + file)
		if err != nil || len(text) == 0 {
			t.Fatalf("%s has no names: %v", file, err)
		}
		for name := range strings.FieldsSeq(string(text)) {
			if got := secretname.Matches(name); got != want {
				t.Errorf("Matches(%q) = %t, want %t", name, got, want)
			}
		}
	}
}

func TestPerColumnProperties(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]bool{
		"write.metadata.metrics.column.user.password":           false,
		"write.parquet.bloom-filter-enabled.column.session_id":  false,
		"write.parquet.bloom-filter-fpp.column.token":           false,
		"write.parquet.bloom-filter-ndv.column.jwt":             false,
		"write.parquet.dict-encoding-enabled.column.Cookie":     false,
		"write.parquet.stats-enabled.column.is_private":         false,
		"write.parquet.encryption-key.column.id":                true,
		"write.parquet.other.column.token":                      true,
		"write.metadata.metrics.column-token":                   true,
		"WRITE.METADATA.METRICS.COLUMN.token":                   true,
		"s3.secret-access-key.write.metadata.metrics.column.id": true,
	} {
		if got := secretname.Matches(name); got != want {
			t.Errorf("Matches(%q) = %t, want %t", name, got, want)
		}
	}
}

func TestInURL(t *testing.T) {
	t.Parallel()
	for value, want := range map[string]bool{
		"http://ada:p%40ss@proxy.example:8080":                  true,
		"https://:pass@proxy.example":                           true,
		"https://account.example/?sv=2024&sig=abc":              true,
		"v1/credentials?X-Amz-Signature=abc":                    true,
		"jdbc:postgresql://db.example/lake?user=a&password=b":   true,
		"jdbc:sqlserver://db.example;user=a;password=b":         true,
		"http://proxy.example:8080":                             false,
		"http://[::1]:9000/a@b":                                 false,
		"abfss://container@account.example/secret":              false,
		"v1/namespaces/n/tables/tokens/credentials?planId=1234": false,
		"arn:aws:iam::123456789012:role/ada@example":            false,
	} {
		if got := secretname.InURL(value); got != want {
			t.Errorf("InURL(%q) = %t, want %t", value, got, want)
		}
	}
}
