package secretname

import (
	"bytes"
	"iter"
	"net/url"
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

// longTokenNames are the parameters whose long values grant access, such as OAuth's code.
var longTokenNames = []string{"code", "key", "ticket", "otp"}

// URLParameters iterates over the names and values in a URL's query, fragment and path parameters. It
// decodes the URL first, so that it also finds those of a URL within a parameter.
func URLParameters(address string) iter.Seq2[string, string] {
	isSeparator := func(r rune) bool { return strings.ContainsRune("?&;#<>\" \n", r) }
	return func(yield func(name, value string) bool) {
		for outer := range strings.FieldsFuncSeq(address, isSeparator) {
			for parameter := range strings.FieldsFuncSeq(unescape(outer), isSeparator) {
				name, value, _ := strings.Cut(parameter, "=")
				if value != "" && !yield(name, value) {
					return
				}
			}
		}
	}
}

// TokensInURL returns the values of a URL's parameters that are named like a token. It is stricter
// than InURL, and skips flags and cursors.
func TokensInURL(address string) (tokens []string) {
	for name, value := range URLParameters(address) {
		if isTokenParameter(name, value) {
			tokens = append(tokens, value)
		}
	}
	return tokens
}

func isTokenParameter(name, value string) bool {
	if value == "true" || value == "false" || isCursor(name) {
		return false
	}
	switch {
	case IsProperty([]byte(name)):
		return true
	case len(value) < MinTokenLength: // a small number is the ID of a talk or a flag
		return IsSession(name) && strings.Trim(value, "0123456789") != ""
	case strings.Contains(value, "/") && strings.Contains(value, "."): // the key of a file
		return Matches(name)
	}
	return IsSession(name) || Matches(name) || slices.Contains(longTokenNames, strings.ToLower(name))
}

// unescape decodes a part of a query, unless it is malformed.
func unescape(text string) string {
	if decoded, err := url.QueryUnescape(text); err == nil {
		return decoded
	}
	return text
}

// HasURLWithPassword reports whether text contains a URL with a password before its host. The URL
// ends at a space, because prose may go on to name an email address.
func HasURLWithPassword(text []byte) bool {
	return bytes.IndexByte(text, '@') >= 0 && slices.ContainsFunc(bytes.Fields(text), urlPassword.Match)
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
	return len(text) > len("?sig=") && hasQuery(text) && hasSignatureName(bytes.ToLower(text)) && signedURL.Match(text)
}

// hasQuery reports whether text contains a question mark, which may be percent-encoded.
func hasQuery(text []byte) bool {
	if bytes.IndexByte(text, '?') >= 0 {
		return true
	}
	return bytes.IndexByte(text, '%') >= 0 && (bytes.Contains(text, []byte("%3F")) || bytes.Contains(text, []byte("%3f")))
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
