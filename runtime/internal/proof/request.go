package proof

import (
	"net/http"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/internal/wire/secretname"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/redact"
)

// Request is a keyed request, with what the spec says about its operation.
type Request struct {
	// HTTP supplies the URL and headers. Its body is not read.
	HTTP      *http.Request
	Body      []byte
	Key       string // the record's, which is a UUID
	Principal string

	Policy *redact.Policy
	// Passwords and Tokens name the request's secret parameters and body fields.
	Passwords, Tokens []string
	// Schemes lists the fields of the spec's security schemes, which a retry may change.
	Schemes []httpmsg.Field

	bound map[string]bool // caches boundValues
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
	if r.IsSignedIn() && credentials.HasAny {
		return true
	}
	// Without a principal, nothing has verified a token, which the first request may have spent or
	// revoked. It therefore counts only together with a random key.
	if credentials.HasDeclared && r.HasRandomKey() {
		return true
	}
	isPasswordName := map[string]bool{} // a list repeats its names, and matching one is slow
	for field := range r.fields() {
		if field.isElement || len(field.name) > maxNameLength {
			continue
		}
		if r.HasRandomKey() && isLongToken(field.value) && r.isTokenName(field.name) {
			return true
		}
		if _, isKnown := isPasswordName[field.name]; !isKnown {
			isPasswordName[field.name] = r.isPasswordName(field.name)
		}
		if isPasswordName[field.name] && isPassword(field.value) {
			return true
		}
	}
	return false
}

// maxNameLength skips the "names" that come from parsing a file as a form.
const maxNameLength = 200

// IsSignedIn reports whether the principal names a user, unlike "guest".
func (r *Request) IsSignedIn() bool {
	user := r.Principal[strings.LastIndexAny(r.Principal, "/:|")+1:] // without a prefix, as in "acme/ann"
	return user != "" && !secretname.IsSharedPrincipal(user)
}

// HasRandomKey reports whether the client sent a UUIDv4 or UUIDv7.
func (r *Request) HasRandomKey() bool {
	version := r.Key[14]
	return version == '4' || version == '7'
}

func (r *Request) isTokenName(name string) bool {
	return slices.Contains(r.Tokens, name) || secretname.IsProperty([]byte(name))
}

func (r *Request) isPasswordName(name string) bool {
	if secretname.IsAmbiguousPassword(name) {
		return r.HasRandomKey()
	}
	return slices.Contains(r.Passwords, name) || secretname.IsPassword(name)
}

// Whoever has the key can find a short token or a numeric passcode, such as a spent one-time code, by
// retrying with all values.
func isLongToken(value string) bool { return len(value) >= secretname.MinTokenLength }
func isPassword(value string) bool  { return strings.Trim(value, "0123456789") != "" }

// withoutEchoes empties the strings that a JSON body repeats from the request, such as a device's
// token. They tell a retry nothing, because it has to send them too.
func (r *Request) withoutEchoes(body []byte) []byte {
	isBound := r.boundValues()
	var rest []byte
	copied := 0
	for field := range jsonFields(body) {
		if isBound[field.value] {
			rest = append(append(rest, body[copied:field.start]...), `""`...)
			copied = field.end
		}
	}
	return append(rest, body[copied:]...)
}

// boundValues returns the set of strings that every retry must repeat.
func (r *Request) boundValues() map[string]bool {
	if r.bound != nil {
		return r.bound
	}
	r.bound = map[string]bool{}
	for segment := range strings.SplitSeq(r.HTTP.URL.Path, "/") {
		r.bound[segment] = true
	}
	for field := range r.fields() {
		if !slices.Contains(r.Schemes, httpmsg.Field{In: "query", Name: field.name}) {
			r.bound[field.value] = true
		}
	}
	return r.bound
}
