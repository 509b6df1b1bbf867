package runtime

import (
	"hash/maphash"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/identity"
)

// callerIdentity describes the sender of one request, and connects it to the guard's memory of recent callers.
// It computes its fields at their first use, because most requests need none of them.
type callerIdentity struct {
	x *exchange

	sentCredentials []string
	hash            callerID
	hasCredentials  bool
	hasHash         bool
}

// credentials returns the credentials that the request had when it entered the server.
func (c *callerIdentity) credentials() []string {
	if c.hasCredentials {
		return c.sentCredentials
	}
	credentials := identity.Credentials(c.x.entryRequest())
	for _, declared := range c.declaredCredentials() {
		if !slices.Contains(credentials, declared) {
			credentials = append(credentials, declared)
		}
	}
	c.sentCredentials = credentials
	c.hasCredentials = true
	return credentials
}

// declaredCredentials returns the values for the security schemes of the spec.
func (c *callerIdentity) declaredCredentials() (credentials []string) {
	for _, field := range c.x.state.op.Credentials {
		if value := strings.Join(httpmsg.Field(field).Values(c.x.entryRequest()), "\n"); value != "" {
			credentials = append(credentials, strings.ToLower(field.Name)+"\n"+value)
		}
	}
	return credentials
}

// lacksRequiredAuth reports whether the spec requires authentication, and the request shows none.
func (c *callerIdentity) lacksRequiredAuth() bool {
	r := c.x.r
	if !c.x.state.op.RequiresAuth || Principal(r.Context()) != "" {
		return false
	}
	hasCertificate := r.TLS != nil && len(r.TLS.PeerCertificates) > 0
	return !hasCertificate && c.declaredCredentials() == nil
}

// id returns the hash under which the guard remembers this caller.
func (c *callerIdentity) id() callerID {
	if c.hasHash {
		return c.hash
	}
	for _, credential := range c.credentials() {
		pair := [2]uint64{uint64(c.hash), maphash.String(callerSeed, credential)}
		c.hash = callerID(maphash.Comparable(callerSeed, pair)) | 1 // zero means no credentials
	}
	if proof := c.x.entryRequest().Header.Get("Dpop"); proof != "" { // the token is valid only with its proof
		c.hash ^= callerID(maphash.String(callerSeed, proof))
	}
	c.hasHash = true
	return c.hash
}

func (c *callerIdentity) recent() *callers { return &c.x.g.callers }

// IsAccepted reports whether the server's authentication has recently accepted the credentials of the request.
func (c *callerIdentity) IsAccepted() bool {
	if Principal(c.x.r.Context()) != "" {
		return true
	}
	return c.recent().accepted.has(c.id()) && !c.isRefused()
}

// isRefused reports whether the server has recently refused the credentials of the request.
func (c *callerIdentity) isRefused() bool { return c.recent().refused.has(c.id()) }

func (c *callerIdentity) noteAccepted() {
	c.recent().accepted.add(c.id())
	if c.id() != 0 { // all callers without credentials share the ID 0, so one success must not clear the others
		c.recent().refused.remove(c.id())
	}
}

func (c *callerIdentity) noteRefused() {
	c.recent().refused.add(c.id())
	setNow(&c.recent().lastRefusal)
}

// NoteThrottled records that a read of the guard has used up the quota of this caller.
func (c *callerIdentity) NoteThrottled() { c.recent().throttled.add(c.id()) }

// NoteUsedToken records that a read of the guard has used up a token. The server then treats the tokens of all callers so.
func (c *callerIdentity) NoteUsedToken() { setNow(&c.recent().lastUsedToken) }

// HasCostlySubrequests reports whether a read has recently used up a token, or the quota of this caller.
func (c *callerIdentity) HasCostlySubrequests() bool {
	return isWithin(&c.recent().lastUsedToken, callerMemory) || c.recent().throttled.has(c.id())
}
