// Package secretname recognizes the settings, properties, headers and URLs that contain secrets. It
// holds every list of such names, for both the generator and the guard.
package secretname

import (
	"bytes"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
)

// secretWords are substrings that mark a setting's name as secret. Matching too much drops a
// setting from the replay, while matching too little stores a credential in the database.
var secretWords = []string{
	"token", "secret", "password", "passwd", "passphrase", "credential", "private", "session", "signature", "bearer",
	"authorization", "accesskey", "accountkey", "sharedkey", "apikey", "encryptionkey", "decryptionkey", "signingkey",
	"ssekey", "ssemd5", "customerkey", "jsonkey", "keyjson", "clientkey", "masterkey", "subscriptionkey",
	"roleexternalid", "connectionstring", "cookie",
}

// harmlessNames are Iceberg library settings that contain one of secretWords but hold no secret.
// The guard must not mistake them for credentials that a replay needs.
var harmlessNames = []string{
	"adls.refresh-credentials-enabled", "adls.refresh-credentials-endpoint", "adls.token-credential-provider",
	"auth.session-timeout-ms", "client.assume-role.session-name", "client.credentials-provider",
	"client.refresh-credentials-enabled", "client.refresh-credentials-endpoint", "client.role-session-name",
	"credentials.uri", "gcp.auth.credentials-path", "gcp.bigquery.credential-file",
	"gcs.oauth2.refresh-credentials-enabled", "gcs.oauth2.refresh-credentials-endpoint", "rest.authorization-url",
	"s3.role-session-name", "token-exchange-enabled", "token-expires-in-ms", "token-refresh-enabled",
}

// columnPrefixes are the per-column table properties in Iceberg's TableProperties.java. A column
// name follows the prefix, and says nothing about the value.
var columnPrefixes = []string{
	"write.metadata.metrics.column.",
	"write.parquet.bloom-filter-enabled.column.",
	"write.parquet.bloom-filter-fpp.column.",
	"write.parquet.bloom-filter-ndv.column.",
	"write.parquet.dict-encoding-enabled.column.",
	"write.parquet.stats-enabled.column.",
}

// Matches reports whether a setting holds a secret, judging by the names that object store clients
// use, such as s3.secret-access-key, gcs.oauth2.token and adls.sas-token.account.
func Matches(name string) bool {
	if name == "auth" || name == "rest.remote-signing.config" { // may contain passwords or headers
		return true
	}
	if slices.ContainsFunc(columnPrefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) }) {
		return false
	}
	words := strings.FieldsFunc(strings.ToLower(name), func(r rune) bool {
		return (r < 'a' || r > 'z') && (r < '0' || r > '9')
	})
	for _, word := range words {
		switch word {
		case "sas", "sig", "jwt", "pat", "ugi":
			return true
		}
	}
	joined := strings.Join(words, "")
	for _, word := range secretWords {
		if strings.Contains(joined, word) {
			return !slices.Contains(harmlessNames, name)
		}
	}
	return false
}

// settingPrefixes are the first segments of Iceberg and Hadoop settings, and settingSuffixes are
// the secret-like endings of other dotted names. hasSettingAffix needs plain ASCII words.
var (
	settingPrefixes = []string{
		"s3", "s3a", "gcs", "gcp", "adls", "azure", "aws", "oss", "ecs", "hf", "fs", "hadoop",
		"client", "rest", "header", "jdbc",
	}
	settingSuffixes = []string{
		"token", "secret", "password", "passwd", "passphrase", "credential", "credentials", "key",
		"uri", "url",
	}
)

// settingName matches dotted names with one of settingPrefixes or settingSuffixes.
var settingName = regexp.MustCompile(`(?i)^(` + strings.Join(settingPrefixes, "|") + `)\.[\w.-]+$|` +
	`^[\w.-]+\.[\w-]*(` + strings.Join(settingSuffixes, "|") + `)$`)

// IsSetting reports whether name looks like a setting that may hold a secret, even outside a
// settings map. A dot is not enough: tokenizer.json is a file, and session.example.com is a host.
func IsSetting(name []byte) bool {
	dot := bytes.IndexByte(name, '.')
	if dot <= 0 {
		return false
	}
	// The expression is too slow to run on every key of every snapshot summary. Only it can judge a
	// non-ASCII name, though, because it folds the multibyte U+212A and U+017F to "k" and "s".
	mayMatch := hasSettingAffix(name, dot) || slices.ContainsFunc(name, isNonASCII)
	return mayMatch && settingName.Match(name)
}

// hasSettingAffix reports whether an ASCII name, whose first dot is at the given index, has one of
// settingPrefixes or settingSuffixes in any case.
func hasSettingAffix(name []byte, dot int) bool {
	isPrefix := func(word string) bool {
		return len(word) == dot && bytes.EqualFold(name[:dot], []byte(word))
	}
	isSuffix := func(word string) bool {
		start := len(name) - len(word)
		return start > dot && bytes.EqualFold(name[start:], []byte(word))
	}
	return slices.ContainsFunc(settingPrefixes, isPrefix) || slices.ContainsFunc(settingSuffixes, isSuffix)
}

func isNonASCII(c byte) bool { return c >= utf8.RuneSelf }
