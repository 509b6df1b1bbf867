// Package proof decides what a retry must repeat to get the secrets of a sealed response. Its
// functions are pure: they take a request and a response, and return facts.
//
// A key proves nothing about who sends it, because it is in the records and logs, and two clients
// may choose the same one. Nor does a principal or a header that names it, which callers with
// different permissions may share. Secrets therefore go only to a retry that repeats a secret of
// the first request. [Request.NeedsProof] reports whether a response has such secrets,
// [Request.HasProof] whether the request has anything to repeat, and [Request.PublicHeader] which
// headers any other retry gets.
package proof

import (
	"bytes"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/internal/wire/secretname"
	"github.com/onceberg/onceberg/runtime/internal/outcome"
	"github.com/onceberg/onceberg/runtime/internal/redact"
)

// Response is a handler's response.
type Response struct {
	Succeeded bool
	Header    http.Header // only the headers that were set behind the guard
	Body      []byte      // decompressed
}

// NeedsProof reports whether a response would be incomplete without a secret that a retry doesn't
// already know.
func (r *Request) NeedsProof(response Response) bool {
	if r.HasSecretHeader(response) {
		return true
	}
	if !r.HasSecretBody(response) {
		return false
	}
	rest := response
	rest.Body = r.withoutEchoes(response.Body)
	return bytes.Equal(rest.Body, response.Body) || r.HasSecretBody(rest)
}

// HasSecretBody reports whether a response would be incomplete without a secret in its body.
func (r *Request) HasSecretBody(response Response) bool {
	if response.Succeeded {
		return r.Policy.HasSecret(response.Body)
	}
	// A plain text error is clear without the signature of a URL that it quotes.
	return r.Policy.HasErrorSecret(response.Header, secretname.WithoutSignatures(response.Body))
}

// HasSecretHeader reports whether a response would be incomplete without a secret header. An error
// is clear without its headers.
func (r *Request) HasSecretHeader(response Response) bool {
	if !response.Succeeded {
		return false
	}
	for name, values := range response.Header {
		if r.isSecret(name, values) || r.signsIn(name, values) {
			return true
		}
	}
	return slices.ContainsFunc(response.Header["Set-Cookie"], r.isNeededCookie)
}

// isSecret reports whether a header other than Set-Cookie is declared secret or has a URL that
// grants access.
func (r *Request) isSecret(name string, values []string) bool {
	name = http.CanonicalHeaderKey(name)
	if name == "Set-Cookie" || r.Policy.IsStoredField(name) {
		return false
	}
	if slices.Contains(r.Policy.SecretHeaders, name) || slices.ContainsFunc(values, redact.IsSigned) {
		return true
	}
	return r.Policy.IsReplayed(name) && slices.ContainsFunc(values, r.hasNewToken)
}

// hasNewToken reports whether a URL has a password, or a token that isn't from the request.
func (r *Request) hasNewToken(address string) bool {
	if secretname.HasURLWithPassword([]byte(address)) {
		return true
	}
	tokens := secretname.TokensInURL(address)
	if len(tokens) == 0 {
		return false
	}
	isBound := r.boundValues()
	return slices.ContainsFunc(tokens, func(token string) bool { return !isBound[token] })
}

// signsIn reports whether an undeclared header probably signs the caller in. If the caller is
// already signed in, it is probably from middleware that renews its token, and will send it again.
func (r *Request) signsIn(name string, values []string) bool {
	return !r.IsSignedIn() && secretname.IsTokenHeader(name) && r.mayBeSecret(name, values)
}

// isNeededCookie reports whether a cookie is new, and either the spec declares it or it signs the
// caller in. Any other is probably from session or CSRF middleware, which will send it again if it
// matters.
func (r *Request) isNeededCookie(line string) bool {
	cookie, err := http.ParseSetCookie(line)
	switch {
	case err != nil:
		return !r.IsSignedIn()
	case !r.IsNewCookie(line):
		return false
	case slices.Contains(r.Policy.SecretHeaders, "Set-Cookie"):
		return true
	case r.IsSignedIn() || secretname.IsCSRF(cookie.Name):
		return false
	}
	return cookie.HttpOnly || secretname.IsSession(cookie.Name) || secretname.IsProperty([]byte(cookie.Name))
}

// IsNewCookie reports whether a Set-Cookie line neither deletes a cookie nor renews the request's.
func (r *Request) IsNewCookie(line string) bool {
	cookie, err := http.ParseSetCookie(line)
	if err != nil {
		return true
	}
	sent, err := r.HTTP.Cookie(cookie.Name)
	isRenewal := err == nil && sent.Value == cookie.Value
	return cookie.Value != "" && !isRenewal
}

// PublicHeader returns the part of a response's header that a retry gets without proof.
func (r *Request) PublicHeader(header http.Header) http.Header {
	public := maps.Clone(header)
	maps.DeleteFunc(public, func(name string, values []string) bool {
		if name == "Set-Cookie" {
			return !outcome.DeletesCookies(header) // never split them, because order matters
		}
		return r.isSecret(name, values) || r.mayBeSecret(name, values)
	})
	return public
}

// mayBeSecret reports whether a header is undeclared and could hold a secret. Any name may have a
// long one.
func (r *Request) mayBeSecret(name string, values []string) bool {
	if name == outcome.NoteHeader || r.Policy.IsReplayed(name) || r.Policy.IsStoredField(name) {
		return false
	}
	return slices.ContainsFunc(values, func(value string) bool {
		isFlag := value == "" || value == "true" || value == "false"
		isCount := strings.Trim(value, "0123456789") == "" && secretname.IsCount(name)
		if isFlag || isCount {
			return false
		}
		if secretname.MayBeSecretHeader(name) || r.hasNewToken(value) {
			return true
		}
		return isLongToken(value) && (!secretname.IsHarmlessHeader(name) || secretname.InURL(value))
	})
}
