package outcome

import (
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/internal/wire/secretname"
)

// transportHeaders describe one transmission of a response.
var transportHeaders = []string{"Connection", "Content-Encoding", "Content-Length", "Date", "Keep-Alive", "Trailer", "Transfer-Encoding", "Upgrade"}

// WholeHeader returns the headers that were set behind the guard. preset holds those that middleware
// set ahead of it, and will set again for a replay.
func WholeHeader(header, preset http.Header) http.Header {
	whole := http.Header{}
	for name, values := range header {
		switch canonical := http.CanonicalHeaderKey(name); {
		case canonical == NoteHeader || slices.Contains(transportHeaders, canonical):
		case canonical == "Set-Cookie":
			for _, value := range values {
				if !slices.Contains(preset[name], value) {
					whole.Add(name, value)
				}
			}
		case slices.Contains(replayedHeaders, name) || !slices.Equal(values, preset[name]):
			whole[name] = slices.Clone(values)
		}
	}
	return whole
}

// DeletesCookies reports whether header has cookies, and only deletes them.
func DeletesCookies(header http.Header) bool {
	return header["Set-Cookie"] != nil && !slices.ContainsFunc(header["Set-Cookie"], func(line string) bool {
		cookie, err := http.ParseSetCookie(line)
		return err != nil || cookie.Value != ""
	})
}

// The names under which session and CSRF middleware send their cookies and headers.
var (
	sessionName = regexp.MustCompile(`(?i)(sess(ion)?[-_.]?(id)?|(^|[^a-z])sid|auth)$`)
	csrfName    = regexp.MustCompile(`(?i)[cx]srf`)
)

// IsSessionCookie reports whether a cookie is likely to sign its holder in.
func IsSessionCookie(cookie *http.Cookie) bool {
	isNamed := sessionName.MatchString(cookie.Name) || secretname.IsProperty([]byte(cookie.Name))
	return (cookie.HttpOnly || isNamed) && !csrfName.MatchString(cookie.Name)
}

// IsSecretHeader reports whether a header other than Set-Cookie is declared secret or has a signed URL.
func (p *Policy) IsSecretHeader(name string, values []string) bool {
	name = http.CanonicalHeaderKey(name)
	return name != "Set-Cookie" && !p.isStoredField(name) && (slices.Contains(p.SecretHeaders, name) || slices.ContainsFunc(values, isSigned))
}

// IsTokenHeader reports whether an undeclared header is likely to sign its holder in.
func (p *Policy) IsTokenHeader(name string, values []string) bool {
	isNamed := (strings.EqualFold(name, "Authorization") || secretname.IsProperty([]byte(name))) && !csrfName.MatchString(name)
	return isNamed && !p.isListed(name) && !harmlessName.MatchString(name) &&
		slices.ContainsFunc(values, func(value string) bool { return mayBeSecret(name, value) })
}

func (p *Policy) isListed(name string) bool {
	return slices.Contains(replayedHeaders, name) || slices.Contains(p.Headers, http.CanonicalHeaderKey(name)) || p.isStoredField(name)
}

// harmlessName matches the usual headers whose long values aren't secrets.
var harmlessName = regexp.MustCompile(`(?i)^(access-control-|content-|strict-transport-|trace)|rate-?limit|` +
	`(^|-)(id|location|link|vary|policy|control|timing|expires|modified|deprecation|sunset|warning)$`)

// mayBeSecret reports whether an undeclared header could hold a secret. Any name may have a long one.
func mayBeSecret(name, value string) bool {
	if strings.Trim(value, "0123456789") == "" || value == "true" || value == "false" {
		return sessionName.MatchString(name)
	}
	isNamed := secretname.Matches(name) || secretname.IsProperty([]byte(name)) || sessionName.MatchString(name) || csrfName.MatchString(name)
	return isNamed || (len(value) >= minTokenLength && (!harmlessName.MatchString(name) || secretname.InURL(value)))
}

// PublicHeader returns the part of header that a retry gets without proof of its sender.
func (p *Policy) PublicHeader(header http.Header) http.Header {
	public := maps.Clone(header)
	maps.DeleteFunc(public, func(name string, values []string) bool {
		if name == "Set-Cookie" {
			return !DeletesCookies(header) // never split them, because order matters
		}
		return p.IsSecretHeader(name, values) ||
			(name != NoteHeader && !p.isListed(name) && slices.ContainsFunc(values, func(value string) bool { return mayBeSecret(name, value) }))
	})
	return public
}
