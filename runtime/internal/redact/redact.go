// Package redact finds the secrets in a response, and removes them from its body. Package outcome
// stores what remains. Start with [Policy].
package redact

import (
	"bytes"
	"net/http"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/internal/wire/secretname"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/outcome"
)

// Policy says which parts of an operation's responses may be stored.
type Policy struct {
	// Headers lists the canonical names of headers to store in addition to Content-Type, ETag and
	// Location.
	Headers []string
	// SecretHeaders lists the declared headers that are stored only in a sealed response.
	SecretHeaders []string
	// Secrets lists the parts of a body that the spec declares secret, and ErrorSecrets those that
	// only errors have.
	Secrets, ErrorSecrets []Secret
	// StoredFields names fields and headers to store even if they look like secrets. It doesn't
	// override Secrets.
	StoredFields []string
	// UsesIcebergNames is true if fields such as "config" have their Iceberg meaning.
	UsesIcebergNames bool
	// HidesSettings is true if a body's config and labels are stored only encrypted. Labels hold no
	// credentials, so they aren't searched for secrets.
	HidesSettings bool
}

// SafeHeader returns a copy of the headers that a replay needs, except those with a signed URL.
func (p *Policy) SafeHeader(header http.Header) http.Header {
	safe := http.Header{}
	for name, values := range header {
		if p.IsReplayed(name) && (!slices.ContainsFunc(values, IsSigned) || p.IsStoredField(name)) {
			safe[name] = slices.Clone(values)
		}
	}
	return safe
}

// IsReplayed reports whether a header is Content-Type, ETag, Location or one of p.Headers.
func (p *Policy) IsReplayed(name string) bool {
	return outcome.IsAlwaysReplayed(name) || slices.Contains(p.Headers, http.CanonicalHeaderKey(name))
}

// HasTokenInURL reports whether a header that SafeHeader would keep has a URL with a token.
func (p *Policy) HasTokenInURL(header http.Header) bool {
	for name, values := range header {
		if p.IsReplayed(name) && !p.IsStoredField(name) && secretname.TokensInURL(strings.Join(values, " ")) != nil {
			return true
		}
	}
	return false
}

// IsSigned reports whether a header's value contains a signed URL.
func IsSigned(value string) bool { return secretname.HasSignedURL([]byte(value)) }

// SecretsIn returns the secrets that the spec declares, plus any others found in body.
func (p *Policy) SecretsIn(body []byte) []Secret { return p.secretsIn(secretScan{}, "", body) }

// Split returns httpmsg.SplitObject(body) and SecretsIn(body) from a single pass.
func (p *Policy) Split(body []byte) (fields httpmsg.Object, secrets []Secret) {
	if bytes.HasPrefix(bytes.TrimSpace(body), []byte("{")) {
		fields = httpmsg.Object{}
	}
	return fields, p.secretsIn(secretScan{fields: fields}, "", body)
}

// SecretsInField is SecretsIn for a body with a single field, and saves copying value into one.
func (p *Policy) SecretsInField(name string, value []byte) []Secret {
	return p.secretsIn(secretScan{}, name, value)
}

// HasSecret reports whether body contains a declared or undeclared secret.
func (p *Policy) HasSecret(body []byte) bool {
	return len(body) > 0 && HasSecret(body, p.SecretsIn(body))
}

// HasErrorSecret reports whether the body of an error contains a secret field.
func (p *Policy) HasErrorSecret(header http.Header, body []byte) bool {
	if secrets := slices.Concat(p.secretsIn(secretScan{isError: true}, "", body), p.ErrorSecrets); len(secrets) > 0 {
		if safe, isJSON := RemoveSecrets(body, secrets); isJSON {
			return !slices.Equal(safe, body)
		}
	}
	// The guard can't search a form or XML. Routers and middleware send their errors as text.
	isText := strings.HasPrefix(header.Get("Content-Type"), "text/plain") || strings.HasPrefix(header.Get("Content-Type"), "text/html")
	return len(p.ErrorSecrets) > 0 && len(body) > 0 && !isText
}

func (p *Policy) secretsIn(s secretScan, field string, body []byte) []Secret {
	isStored := func(s Secret) bool { return slices.ContainsFunc(s.Path(), p.IsStoredField) }
	return slices.Concat(p.Secrets, slices.DeleteFunc(p.undeclaredSecrets(s, field, body), isStored))
}

// IsStoredField reports whether name is one of p.StoredFields, in any case.
func (p *Policy) IsStoredField(name string) bool {
	return slices.ContainsFunc(p.StoredFields, func(stored string) bool { return strings.EqualFold(stored, name) })
}
