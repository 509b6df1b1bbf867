package admission

import (
	"hash/maphash"
	"net/http"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/identity"
)

// Caller describes the sender of one request and links it to the guard's record of recent callers.
// Its credentials are computed lazily, because most requests don't need them.
type Caller struct {
	Recent *Callers
	// Schemes lists the fields of the spec's security schemes. RequiresAuth is true if the spec
	// allows no request without them.
	Schemes      []httpmsg.Field
	RequiresAuth bool
	// Request is the request at the guard, and Entered is the same request as it entered the
	// server.
	Request, Entered *http.Request

	permit *permit // held while an unaccepted caller uses the store

	sentCredentials []string
	hash            callerID
	hasCredentials  bool
	hasHash         bool
}

// Credentials returns the credentials that the request had when it entered the server.
func (c *Caller) Credentials() []string {
	if c.hasCredentials {
		return c.sentCredentials
	}
	credentials := identity.Credentials(c.Entered)
	for _, declared := range c.declaredCredentials() {
		if !slices.Contains(credentials, declared) {
			credentials = append(credentials, declared)
		}
	}
	c.sentCredentials = credentials
	c.hasCredentials = true
	return credentials
}

// Matches reports whether stored is the digest of the caller's credentials, with or without trackers.
func (c *Caller) Matches(stored string, digest func(...string) string) bool {
	return stored == digest(c.Credentials()...) || stored == digest(identity.WithoutTrackers(c.Credentials())...)
}

// declaredCredentials returns the request's values for the spec's security schemes.
func (c *Caller) declaredCredentials() (credentials []string) {
	for _, field := range c.Schemes {
		if value := strings.Join(field.Values(c.Entered), "\n"); value != "" {
			credentials = append(credentials, strings.ToLower(field.Name)+"\n"+value)
		}
	}
	return credentials
}

// HasToken reports whether the request has an Authorization header or a credential that the spec
// declares.
func (c *Caller) HasToken() bool {
	return c.Entered.Header.Get("Authorization") != "" || c.declaredCredentials() != nil
}

// Tokens returns the credentials that only the request's sender should know. Unlike Credentials, it
// ignores headers that merely name a user or tenant, and cookies such as a choice of language.
func (c *Caller) Tokens() []string {
	return append(identity.Tokens(c.Entered), c.declaredCredentials()...)
}

// LacksRequiredAuth reports whether the spec requires authentication and the request has none.
func (c *Caller) LacksRequiredAuth() bool {
	r := c.Request
	if !c.RequiresAuth || identity.Principal(r.Context()) != "" {
		return false
	}
	hasCertificate := r.TLS != nil && len(r.TLS.PeerCertificates) > 0
	return !hasCertificate && c.declaredCredentials() == nil
}

// id returns the hash under which the guard remembers this caller.
func (c *Caller) id() callerID {
	if c.hasHash {
		return c.hash
	}
	for _, credential := range c.Credentials() {
		pair := [2]uint64{uint64(c.hash), maphash.String(callerSeed, credential)}
		c.hash = callerID(maphash.Comparable(callerSeed, pair)) | 1 // zero means no credentials
	}
	if proof := c.Entered.Header.Get("Dpop"); proof != "" { // the token is valid only with its proof
		c.hash ^= callerID(maphash.String(callerSeed, proof))
	}
	c.hasHash = true
	return c.hash
}

// IsAccepted reports whether the server recently authenticated the request's credentials.
func (c *Caller) IsAccepted() bool {
	if identity.Principal(c.Request.Context()) != "" {
		return true
	}
	return c.Recent.accepted.has(c.id()) && !c.isRejected()
}

// isRejected reports whether the server recently rejected the request's credentials.
func (c *Caller) isRejected() bool { return c.Recent.rejected.has(c.id()) }

// NoteAccepted records that the server accepted the request's credentials.
func (c *Caller) NoteAccepted() {
	c.Recent.accepted.add(c.id())
	// All callers without credentials share ID 0, so one success must not clear the others.
	if c.id() != 0 {
		c.Recent.rejected.remove(c.id())
	}
}

// NoteRefused records that the server rejected the request's credentials.
func (c *Caller) NoteRefused() {
	c.Recent.rejected.add(c.id())
	setNow(&c.Recent.lastRejection)
}

// NoteThrottled records that a subrequest exhausted this caller's quota.
func (c *Caller) NoteThrottled() { c.Recent.throttled.add(c.id()) }

// NoteUsedToken records that a subrequest consumed a single-use token. The server is then assumed
// to treat all callers' tokens that way.
func (c *Caller) NoteUsedToken() { setNow(&c.Recent.lastConsumedToken) }

// HasCostlySubrequests reports whether a subrequest recently consumed any caller's token, or this
// caller's quota.
func (c *Caller) HasCostlySubrequests() bool {
	return isWithin(&c.Recent.lastConsumedToken, callerTTL) || c.Recent.throttled.has(c.id())
}
