package proof

import (
	"bytes"
	"encoding/json"
	"mime"
	"mime/multipart"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/internal/wire/secretname"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/outcome"
)

// Request is a keyed request, with what the spec says about its operation.
type Request struct {
	// HTTP supplies the query and headers. Its body is not read.
	HTTP      *http.Request
	Body      []byte
	Key       string // the record's, which is a UUID
	Principal string

	Policy *outcome.Policy
	// Passwords and Tokens name the request's secret parameters and body fields.
	Passwords, Tokens []string
	// Schemes lists the fields of the spec's security schemes, which a retry may change.
	Schemes []httpmsg.Field
}

// Credentials describes the tokens in a request's headers, cookies and query.
type Credentials struct {
	// HasAny is true if there is a client certificate, or any value that is named like a token.
	HasAny bool
	// HasDeclared is true if there is an Authorization header or a field of a security scheme.
	HasDeclared bool
}

// HasProof reports whether the request has something that only its sender can repeat. The guard
// compares a retry's tokens with a digest, and its query and body with the request's hash.
func (r *Request) HasProof(credentials Credentials) bool {
	if r.isSignedIn() && credentials.HasAny {
		return true
	}
	// Nothing has verified this token, which the first request may have spent or revoked, so it isn't
	// enough by itself.
	hasToken := credentials.HasDeclared || slices.ContainsFunc(r.sentValues(r.isTokenName), isLongToken)
	if hasToken && r.hasRandomKey() {
		return true
	}
	return slices.ContainsFunc(r.sentValues(r.isPasswordName), isPassword)
}

func (r *Request) isSignedIn() bool {
	user := r.Principal[strings.LastIndexAny(r.Principal, "/:|")+1:] // without a prefix, as in "acme/ann"
	return user != "" && !secretname.IsSharedPrincipal(user)
}

func (r *Request) hasRandomKey() bool {
	version := r.Key[14]
	return version == '4' || version == '7'
}

func (r *Request) isTokenName(name string) bool {
	return slices.Contains(r.Tokens, name) || secretname.IsProperty([]byte(name))
}

func (r *Request) isPasswordName(name string) bool {
	if secretname.IsAmbiguousPassword(name) {
		return r.hasRandomKey()
	}
	return slices.Contains(r.Passwords, name) || secretname.IsPassword(name)
}

// Whoever has the key can find a short token or a numeric passcode, such as a spent one-time code, by
// retrying with all values.
func isLongToken(value string) bool { return len(value) >= secretname.MinTokenLength }
func isPassword(value string) bool  { return strings.Trim(value, "0123456789") != "" }

// jsonString matches a string, and the colon that follows a name.
var jsonString = regexp.MustCompile(`"(?:[^"\\]|\\.)*"(?:\s*:)?`)

// withoutEchoes empties the values that a body repeats from the request, such as a device's token.
// They tell a retry nothing, because it has to send them too.
func (r *Request) withoutEchoes(body []byte) []byte {
	isBound := r.boundValues()
	return jsonString.ReplaceAllFunc(body, func(quoted []byte) []byte {
		var value string
		if json.Unmarshal(quoted, &value) == nil && isBound[value] {
			return []byte(`""`)
		}
		return quoted
	})
}

// boundValues returns the set of strings that every retry must repeat.
func (r *Request) boundValues() map[string]bool {
	isBound := func(name string) bool { return !slices.Contains(r.Schemes, httpmsg.Field{In: "query", Name: name}) }
	values := map[string]bool{}
	for _, value := range r.sentValues(isBound) {
		values[value] = true
	}
	return values
}

// sentValues returns the strings that the request's query, form or JSON body has under a wanted name.
func (r *Request) sentValues(isWanted func(name string) bool) (values []string) {
	var body any
	var form url.Values
	if _, parameters, _ := mime.ParseMediaType(r.HTTP.Header.Get("Content-Type")); parameters["boundary"] != "" {
		// The body is already in memory, and this limit keeps its files off the disk.
		if parts, err := multipart.NewReader(bytes.NewReader(r.Body), parameters["boundary"]).ReadForm(httpmsg.MaxBody); err == nil {
			form = parts.Value
		}
	} else if !httpmsg.IsJSON(r.HTTP.Header) || json.Unmarshal(r.Body, &body) != nil {
		form, _ = url.ParseQuery(string(r.Body))
	}
	for _, fields := range []url.Values{r.HTTP.URL.Query(), form} {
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
