// Package secretname recognises the settings, headers and URLs that contain secrets.
package secretname

import (
	"bytes"
	"regexp"
	"slices"
	"strings"
)

// secretWords are parts of names of settings with secrets. Removing too much loses a setting
// in the replay. Removing too little stores a credential in the database.
var secretWords = []string{
	"token", "secret", "password", "passwd", "passphrase", "credential", "private", "session", "signature", "bearer",
	"authorization", "accesskey", "accountkey", "sharedkey", "apikey", "encryptionkey", "decryptionkey", "signingkey",
	"ssekey", "ssemd5", "customerkey", "jsonkey", "keyjson", "clientkey", "masterkey", "subscriptionkey",
	"roleexternalid", "connectionstring", "cookie",
}

// harmlessNames are settings of Iceberg's libraries that contain one of secretWords, but no secret.
// The guard must not take them for the credentials that a replay needs.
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

// Matches reports whether a setting contains a secret, judging by the names that the
// clients of object stores use: s3.secret-access-key, gcs.oauth2.token, adls.sas-token.account.
func Matches(name string) bool {
	if name == "auth" || name == "rest.remote-signing.config" { // groups of settings, with passwords or headers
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

// settingName matches the settings of Iceberg's and Hadoop's libraries, and other names that end like a secret.
var settingName = regexp.MustCompile(`(?i)^(s3a?|gcs|gcp|adls|azure|aws|oss|ecs|hf|fs|hadoop|client|rest|header|jdbc)\.[\w.-]+$|` +
	`^[\w.-]+\.[\w-]*(token|secret|password|passwd|passphrase|credentials?|key|ur[il])$`)

// IsSetting reports whether a name is that of a setting which may have a secret, even outside a map of settings.
// A dot is not enough: tokenizer.json is a file, and session.example.com is a host.
func IsSetting(name []byte) bool { return bytes.IndexByte(name, '.') > 0 && settingName.Match(name) }

// url.Parse cannot find these parts in JDBC URLs. A user without a password is no secret: in
// abfss://container@account, it is the container.
var (
	urlPassword  = regexp.MustCompile(`://[^/?#@:]*:[^/?#]+@`)
	urlParameter = regexp.MustCompile(`[?&;]([\w.-]+)=`)
)

// InURL reports whether a value is a URL with a password or a secret parameter. Settings with
// harmless names, such as s3.proxy-uri, can have such a value.
func InURL(value string) bool {
	return strings.ContainsAny(value, "@=") && (urlPassword.MatchString(value) ||
		slices.ContainsFunc(urlParameter.FindAllStringSubmatch(value, -1), func(match []string) bool { return Matches(match[1]) }))
}

// signatureName matches the parameters that sign a URL for S3, Google Cloud Storage, Azure, and the stores that imitate
// them. The separators match also with the escapes of XML, JSON and forms.
const (
	signatureName = `(?:sig|(?:[\w-]+-)?(?:signature|security-token))(?:=|%3D)`
	separator     = `[&;]|\\u0026|%26`
)

var (
	signedURL = regexp.MustCompile(`(?i)(?:\?|%3F)(?:\S*(?:` + separator + `))?` + signatureName + `[^&]`)
	signature = regexp.MustCompile(`(?i)((?:\?|%3F|` + separator + `)` + signatureName + `)(?:[^&\s"'<>\\]|\\/)+`)
)

// HasSignedURL reports whether a text contains a URL with a signature. Such a URL gives access to its file.
func HasSignedURL(text []byte) bool {
	hasQuery := bytes.IndexByte(text, '?') >= 0 || bytes.Contains(text, []byte("%3F")) || bytes.Contains(text, []byte("%3f"))
	return hasQuery && hasSignatureName(bytes.ToLower(text)) && signedURL.Match(text)
}

// hasSignatureName spares most texts the regular expression, which is slow for a long text such as the SQL of a view.
func hasSignatureName(lower []byte) bool {
	return slices.ContainsFunc([]string{"sig=", "sig%3d", "signature=", "signature%3d", "-token=", "-token%3d"},
		func(name string) bool { return bytes.Contains(lower, []byte(name)) })
}

// WithoutSignatures returns a text in which the word REMOVED replaces the signatures of all URLs.
func WithoutSignatures(text []byte) []byte {
	if !HasSignedURL(text) {
		return text
	}
	return signature.ReplaceAll(text, []byte("${1}REMOVED"))
}
