package secretname_test

import (
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/wire/secretname"
)

func TestIsProperty(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]bool{
		"access_token": true, "X-API-Key": true, "apiKeys": true, "secret2": true, "recovery_codes": true,
		"connectionString": true, "encryption-key": true, "encryption-keys": false, "nextPageToken": false,
		"token_type": false, "key": false, "": false,
	} {
		if got := secretname.IsProperty([]byte(name)); got != want {
			t.Errorf("IsProperty(%q) = %t, want %t", name, got, want)
		}
	}
}

func TestIsTracker(t *testing.T) {
	t.Parallel()
	for cookie, want := range map[string]bool{
		"_ga=1": true, "_ga_A1=1": true, "AWSALB=1": true, "AWSALBCORS=1": true, "__cf_bm=1": true,
		"shop=_ga=1": false, "_gallery=1": false, "_oauth2_proxy=1": false, "AWSALBAuthNonce=1": false,
	} {
		if got := secretname.IsTracker(cookie); got != want {
			t.Errorf("IsTracker(%q) = %t, want %t", cookie, got, want)
		}
	}
}

func TestIsPassword(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]bool{
		"password": true, "new_pass_word2": true, "pass": true, "userPwd": true, "passcodes": true,
		"bypass": false, "boarding_pass": false, "password_hint": false,
	} {
		if got := secretname.IsPassword(name); got != want {
			t.Errorf("IsPassword(%q) = %t, want %t", name, got, want)
		}
	}
}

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

// IsSetting skips its expression for most names, and a name that it skips wrongly could put a
// secret in the database.
func TestIsSettingEqualsPlainExpression(t *testing.T) {
	t.Parallel()
	plain := regexp.MustCompile(`(?i)^(s3a?|gcs|gcp|adls|azure|aws|oss|ecs|hf|fs|hadoop|client|rest|header|jdbc)\.[\w.-]+$|` +
		`^[\w.-]+\.[\w-]*(token|secret|password|passwd|passphrase|credentials?|key|ur[il])$`)
	random := rand.New(rand.NewPCG(1, 1))
	type kind struct{ isASCII, isSetting bool }
	counts := map[kind]int{}
	for range 30_000 {
		name := randomName(random)
		want := strings.IndexByte(name, '.') > 0 && plain.MatchString(name)
		if got := secretname.IsSetting([]byte(name)); got != want {
			t.Fatalf("IsSetting(%+q) = %t, want %t", name, got, want)
		}
		isASCII := !strings.ContainsFunc(name, func(r rune) bool { return r > 0x7f })
		counts[kind{isASCII, want}]++
	}
	for _, k := range []kind{{true, true}, {true, false}, {false, true}, {false, false}} {
		if counts[k] < 500 {
			t.Errorf("only %d names are %+v; the generator needs to produce more", counts[k], k)
		}
	}
}

var (
	firstWords = strings.Fields("s3 s3a gcs gcp adls azure aws oss ecs hf fs hadoop client rest header jdbc")
	lastWords  = strings.Fields("token secret password passwd passphrase credential credentials key uri url")
	otherWords = []string{"", "a", "spark", "app.id", "write.parquet", "x-y_1", "tokenizer", "key", "s3"}
	separators = []string{".", ".", ".", ".", "..", "-", "_", ""}
	// strays includes the runes that fold to ASCII, some that only seem to, and invalid UTF-8.
	strays = []string{
		"a", "s", "3", ".", "-", "_", "/", ":", " ", "\n", "\r\n", "\x00", "\x0e", "\x13", "\x7f",
		"\u212a", "\u017f", "\u0130", "\u0131", "\u00df", "\uff0e", "\ufffd", "\x80", "\xff", "\xe2\x84",
	}
	folds = map[byte]string{'k': "\u212a", 's': "\u017f"}
)

// randomName returns a setting's name or a near miss.
func randomName(random *rand.Rand) string {
	pick := func(words []string) string { return words[random.IntN(len(words))] }
	name := pick([]string{pick(firstWords), pick(otherWords)}) + pick(separators)
	if random.IntN(2) == 0 {
		name += pick(otherWords) + pick(separators)
	}
	name += pick([]string{pick(lastWords), pick(otherWords)})

	var chars []string
	for _, c := range []byte(name) {
		switch n := random.IntN(8); {
		case n == 0:
			chars = append(chars, strings.ToUpper(string(c)))
		case n == 1 && folds[c] != "":
			chars = append(chars, folds[c])
		default:
			chars = append(chars, string(c))
		}
	}

	for range random.IntN(3) {
		at := random.IntN(len(chars) + 1)
		end := min(at+1, len(chars))
		switch random.IntN(3) {
		case 0:
			chars = slices.Insert(chars, at, pick(strays))
		case 1:
			chars = slices.Replace(chars, at, end, pick(strays))
		default:
			chars = slices.Delete(chars, at, end)
		}
	}
	return strings.Join(chars, "")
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
