package runtime

import (
	"bytes"
	"encoding/json"
	"mime"
	"mime/multipart"
	"net/url"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
)

// A key proves nothing about who sends it: it is in the records and logs, and two clients may choose
// the same one. Nor does a principal or a header that names it, which callers with different rights
// may share. A sealed response therefore opens only for a retry that repeats a secret of the first
// request.

// hasProofOfOwner reports whether the first request has something that only its sender can repeat.
// The seal covers its tokens, and the binding covers its query and body.
func (k *keyedRequest) hasProofOfOwner(principal string) bool {
	user := principal[strings.LastIndexAny(principal, "/:|")+1:] // without a prefix, as in "acme/ann"
	isSignedIn := user != "" && !slices.Contains(sharedPrincipals, strings.ToLower(user))
	if isSignedIn && len(k.caller.Tokens()) > 0 {
		return true
	}
	// Nothing has verified this token, which the first request may have spent or revoked, so it isn't
	// enough by itself.
	hasToken := k.caller.HasToken() || slices.ContainsFunc(k.sentValues(k.state.op.RequestTokens), isLongToken)
	version := k.key.Claim.Key[14]
	hasRandomKey := version == '4' || version == '7'
	return (hasRandomKey && hasToken) || slices.ContainsFunc(k.sentValues(k.state.op.Passwords), isPassword)
}

// sharedPrincipals are the usual names for a caller who hasn't signed in.
var sharedPrincipals = []string{"anonymous", "anon", "guest", "public", "nobody", "unauthenticated"}

// Whoever can read a record can find a short token or a numeric passcode, such as a spent one-time
// code, by trying all values against the request's hash.
func isLongToken(value string) bool { return len(value) >= 16 }
func isPassword(value string) bool  { return strings.Trim(value, "0123456789") != "" }

// sentValues returns the strings that the request's query, form or JSON body has under one of names.
func (k *keyedRequest) sentValues(names []string) (values []string) {
	if len(names) == 0 {
		return nil
	}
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
	query := k.r.URL.Query()
	for _, name := range names {
		values = appendStrings(slices.Concat(values, query[name], form[name]), body, name)
	}
	return values
}

// appendStrings appends the strings with this name at any depth of a decoded JSON value.
func appendStrings(values []string, value any, name string) []string {
	switch value := value.(type) {
	case map[string]any:
		if text, ok := value[name].(string); ok {
			values = append(values, text)
		}
		for _, child := range value {
			values = appendStrings(values, child, name)
		}
	case []any:
		for _, child := range value {
			values = appendStrings(values, child, name)
		}
	}
	return values
}
