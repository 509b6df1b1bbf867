package identity

import (
	"crypto/rand"
	"net/http"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/internal/wire/secretname"
)

// processSecret is mixed into password digests, so that an attacker with a copy of the records
// can't test guesses against them.
var processSecret = rand.Text()

// Credentials returns the headers, query parameters and client certificate that identify a
// request's sender.
func Credentials(r *http.Request) (credentials []string) {
	add := func(fields map[string][]string) {
		for name, values := range fields {
			name = strings.ToLower(name)
			if !secretname.IdentifiesSender(name) {
				continue
			}
			credentials = append(credentials, name+"\n"+strings.Join(values, "\n"))
			isBasicAuth := len(values) > 0 && schemeOf(values[0]) == "basic"
			if isBasicAuth || strings.Contains(name, "pass") {
				credentials = append(credentials, processSecret)
			}
		}
	}
	add(r.Header)
	if r.URL.RawQuery != "" {
		add(r.URL.Query())
	}
	if r.TLS != nil && len(r.TLS.PeerCertificates) > 0 {
		credentials = append(credentials, string(r.TLS.PeerCertificates[0].Raw))
	}
	slices.Sort(credentials)
	return credentials
}

// WithoutTrackers returns credentials without the cookies that scripts and load balancers keep changing.
// Any other cookie may be a session, whatever its name.
func WithoutTrackers(credentials []string) (rest []string) {
	for _, credential := range credentials {
		if header, isCookie := strings.CutPrefix(credential, "cookie\n"); isCookie {
			cookies := strings.FieldsFunc(header, func(r rune) bool { return r == ';' || r == '\n' })
			for i, cookie := range cookies {
				cookies[i] = strings.TrimSpace(cookie)
			}
			others := slices.DeleteFunc(slices.Clone(cookies), secretname.IsTracker)
			if len(others) == 0 {
				continue
			}
			if len(others) < len(cookies) { // otherwise earlier releases get the same digest
				credential = "cookie\n" + strings.Join(others, "; ")
			}
		}
		rest = append(rest, credential)
	}
	return rest
}

// Tokens returns the client certificate, and the headers, query parameters and cookies that are
// named like a secret credential. The result must not be stored, even as a fast hash.
func Tokens(r *http.Request) (tokens []string) {
	cookies := map[string][]string{}
	for _, cookie := range r.Cookies() {
		cookies[cookie.Name] = append(cookies[cookie.Name], cookie.Value)
	}
	for _, fields := range []map[string][]string{r.Header, r.URL.Query(), cookies} {
		for name, values := range fields {
			name = strings.ToLower(name)
			if value := strings.Join(values, "\n"); value != "" && secretname.IsRequestToken(name) {
				tokens = append(tokens, name+"\n"+value)
			}
		}
	}
	if r.TLS != nil && len(r.TLS.PeerCertificates) > 0 {
		tokens = append(tokens, string(r.TLS.PeerCertificates[0].Raw))
	}
	slices.Sort(tokens)
	return tokens
}

// ContainsToken reports whether text contains one of r's Tokens, without its scheme.
func ContainsToken(text string, r *http.Request) bool {
	return slices.ContainsFunc(Tokens(r), func(token string) bool {
		value := token[strings.LastIndexAny(token, "\n ")+1:]
		return value == text || len(value) >= 8 && strings.Contains(text, value) // a shorter one may match by chance
	})
}

func schemeOf(authorization string) string {
	scheme, _, _ := strings.Cut(authorization, " ")
	return strings.ToLower(scheme)
}

// IsSigned reports whether a request's credentials are valid only for that request.
func IsSigned(r *http.Request) bool {
	scheme := schemeOf(r.Header.Get("Authorization"))
	return strings.HasPrefix(scheme, "aws4-") || slices.Contains([]string{"dpop", "digest", "negotiate", "signature"}, scheme)
}

// MayBeSigned is like IsSigned, but also guesses at the signature schemes of non-Iceberg APIs.
func MayBeSigned(r *http.Request) bool {
	for name := range r.Header {
		if strings.Contains(name, "Signature") || strings.Contains(name, "Hmac") {
			return true
		}
	}
	return IsSigned(r)
}
