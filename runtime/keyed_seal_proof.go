package runtime

import (
	"bytes"
	"encoding/json"
	"mime"
	"mime/multipart"
	"net/url"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/internal/wire/secretname"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
)

// A key proves nothing about who sends it: it is in the records and logs, and two clients may choose
// the same one. Nor does a principal or a header that names it, which callers with different rights
// may share. A response's secrets therefore go only to a retry that repeats a secret of the first
// request.

// hasProofOfOwner reports whether the first request has something that only its sender can repeat.
// The note covers its tokens, and the binding covers its query and body.
func (k *keyedRequest) hasProofOfOwner(principal string) bool {
	if isSignedIn(principal) && len(k.caller.Tokens()) > 0 {
		return true
	}
	// Nothing has verified this token, which the first request may have spent or revoked, so it isn't
	// enough by itself.
	hasToken := k.caller.HasToken() || slices.ContainsFunc(k.sentValues(k.isTokenName), isLongToken)
	return (k.hasRandomKey() && hasToken) || slices.ContainsFunc(k.sentValues(k.isPasswordName), isPassword)
}

func (k *keyedRequest) hasRandomKey() bool {
	version := k.key.Claim.Key[14]
	return version == '4' || version == '7'
}

func isSignedIn(principal string) bool {
	user := principal[strings.LastIndexAny(principal, "/:|")+1:] // without a prefix, as in "acme/ann"
	return user != "" && !slices.Contains(sharedPrincipals, strings.ToLower(user))
}

func (k *keyedRequest) isTokenName(name string) bool {
	return slices.Contains(k.state.op.RequestTokens, name) || secretname.IsProperty([]byte(name))
}

func (k *keyedRequest) isPasswordName(name string) bool {
	if strings.EqualFold(name, "pass") || strings.EqualFold(name, "pwd") { // perhaps a ticket or a folder
		return k.hasRandomKey()
	}
	return slices.Contains(k.state.op.Passwords, name) || secretname.IsPassword(name)
}

// sharedPrincipals are the usual names for a caller who hasn't signed in.
var sharedPrincipals = []string{"anonymous", "anon", "guest", "public", "nobody", "unauthenticated"}

// Whoever has the key can find a short token or a numeric passcode, such as a spent one-time code, by
// retrying with all values.
func isLongToken(value string) bool { return len(value) >= 16 }
func isPassword(value string) bool  { return strings.Trim(value, "0123456789") != "" }

// sentValues returns the strings that the request's query, form or JSON body has under a wanted name.
func (k *keyedRequest) sentValues(isWanted func(name string) bool) (values []string) {
	var body any
	var form url.Values
	if _, parameters, _ := mime.ParseMediaType(k.r.Header.Get("Content-Type")); parameters["boundary"] != "" {
		// The body is already in memory, and this limit keeps its files off the disk.
		if parts, err := multipart.NewReader(bytes.NewReader(k.state.body), parameters["boundary"]).ReadForm(httpmsg.MaxBody); err == nil {
			form = parts.Value
		}
	} else if !httpmsg.IsJSON(k.r.Header) || json.Unmarshal(k.state.body, &body) != nil {
		form, _ = url.ParseQuery(string(k.state.body))
	}
	for _, fields := range []url.Values{k.r.URL.Query(), form} {
		for name, texts := range fields {
			if isWanted(name) {
				values = append(values, texts...)
			}
		}
	}
	return appendStrings(values, body, isWanted)
}

// appendStrings appends the strings with a wanted name at any depth of a decoded JSON value.
func appendStrings(values []string, value any, isWanted func(name string) bool) []string {
	switch value := value.(type) {
	case map[string]any:
		for name, child := range value {
			if text, ok := child.(string); ok && isWanted(name) {
				values = append(values, text)
			}
			values = appendStrings(values, child, isWanted)
		}
	case []any:
		for _, child := range value {
			values = appendStrings(values, child, isWanted)
		}
	}
	return values
}
