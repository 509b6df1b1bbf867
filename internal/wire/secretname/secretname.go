// Package secretname recognizes settings, headers and URLs that contain secrets.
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

// propertyWords end the names of properties that hold a secret, unless one of cursorWords does.
var (
	propertyWords = []string{
		"token", "secret", "password", "passwd", "passphrase", "passcode", "jwt", "cvc", "cvv", "accesskey", "accountkey",
		"apikey", "privatekey", "secretkey", "sessionkey", "sharedkey", "signingkey", "authcode", "authorizationcode",
		"recoverycode", "backupcode", "connectionstring",
	}
	cursorWords = []string{
		"pagetoken", "nexttoken", "continuationtoken", "synctoken", "paginationtoken", "pagingtoken", "cursortoken", "consistencytoken",
	}
)

// IsProperty reports whether a property is named like a secret, or like a list of them. It is stricter
// than Matches, and ignores case, digits and punctuation.
func IsProperty(name []byte) bool {
	letters := make([]byte, 0, 64)
	for _, c := range name {
		if lower := c | 0x20; 'a' <= lower && lower <= 'z' || isNonASCII(c) {
			letters = append(letters, lower)
		}
	}
	hasSuffix := func(word string) bool { return bytes.HasSuffix(letters, []byte(word)) }
	if slices.ContainsFunc(cursorWords, hasSuffix) {
		return false
	}
	if hasSuffix("encryptionkey") { // Iceberg's encryption-keys holds no secrets
		return true
	}
	letters = bytes.TrimSuffix(letters, []byte("s"))
	return slices.ContainsFunc(propertyWords, hasSuffix)
}

// passwordName matches the names of secrets that people choose.
var passwordName = regexp.MustCompile(`(?i)(pass[-_ ]?(word|wd|phrase|code)s?|pwd|^pass|(user|new|old)[-_]?pass)[^a-z]*$`)

// IsPassword reports whether a parameter or property is named like a password, or a list of them.
func IsPassword(name string) bool { return passwordName.MatchString(name) }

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

// url.Parse can't find these parts in JDBC URLs. A user name without a password is not a secret: in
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

// HasURLWithPassword reports whether text contains a URL with a password before its host.
func HasURLWithPassword(text []byte) bool {
	return bytes.IndexByte(text, '@') >= 0 && urlPassword.Match(text)
}

// signatureName matches the parameters that sign a URL for S3, Google Cloud Storage, Azure and
// compatible stores. Separators also match in their XML-, JSON- and form-escaped variants.
const (
	signatureName = `(?:sig|(?:[\w-]+-)?(?:signature|security-token))(?:=|%3D)`
	separator     = `[&;]|\\u0026|%26`
)

var (
	signedURL = regexp.MustCompile(`(?i)(?:\?|%3F)(?:\S*(?:` + separator + `))?` + signatureName + `[^&]`)
	signature = regexp.MustCompile(`(?i)((?:\?|%3F|` + separator + `)` + signatureName + `)(?:[^&\s"'<>\\]|\\/)+`)
)

// HasSignedURL reports whether text contains a signed URL, which grants access to its file.
func HasSignedURL(text []byte) bool {
	hasQuery := bytes.IndexByte(text, '?') >= 0 || bytes.Contains(text, []byte("%3F")) || bytes.Contains(text, []byte("%3f"))
	return hasQuery && hasSignatureName(bytes.ToLower(text)) && signedURL.Match(text)
}

// hasSignatureName is a cheap prefilter for the regular expression, which is slow on long input
// such as a view's SQL.
func hasSignatureName(lower []byte) bool {
	return slices.ContainsFunc([]string{"sig=", "sig%3d", "signature=", "signature%3d", "-token=", "-token%3d"},
		func(name string) bool { return bytes.Contains(lower, []byte(name)) })
}

// WithoutSignatures returns text with every URL signature replaced by REMOVED.
func WithoutSignatures(text []byte) []byte {
	if !HasSignedURL(text) {
		return text
	}
	return signature.ReplaceAll(text, []byte("${1}REMOVED"))
}
