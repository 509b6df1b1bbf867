package secretname

import (
	"bytes"
	"regexp"
	"slices"
	"strings"
)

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
