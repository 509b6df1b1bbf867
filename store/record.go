package store

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/http"
	"time"
)

// Binding identifies the request that a key belongs to.
type Binding struct {
	// Operation contains the operation ID, the request path, and the version of the Request hash.
	Operation string
	// Principal is the SHA-256 of the principal's name.
	Principal Hash
	// Request is the SHA-256 of the operation, path values, query and body. For a request that may
	// have secrets, it is a keyed or salted hash of that.
	Request Hash
}

// Same reports whether two bindings identify the same request from the same principal.
func (b Binding) Same(other Binding) bool {
	return b.Principal == other.Principal && b.Request == other.Request
}

// Hash is a SHA-256 digest.
type Hash [sha256.Size]byte

// String returns the digest in lower-case hexadecimal.
func (h Hash) String() string { return hex.EncodeToString(h[:]) }

// Token identifies the attempt that holds a key. It is random, so no other attempt can use it.
type Token string

// NewToken returns a token of 128 random bits.
func NewToken() Token { return Token(rand.Text()) }

// Outcome is the stored response to a request.
type Outcome struct {
	// Status is the HTTP status, 100 to 599.
	Status int
	// Header holds the response headers to replay, spelled as they are sent.
	Header http.Header
	// Kind describes what Payload contains.
	Kind Kind
	// Payload is the response body, or a summary from which the backend can rebuild it. It may be
	// empty. Neither the store nor its callers may modify it.
	Payload []byte
}

// Validate returns an error matching ErrCorrupt if the status or kind is invalid. Stores reject
// such outcomes.
func (o *Outcome) Validate() error {
	switch {
	case o.Status < 100 || o.Status > 599:
		return fmt.Errorf("%w: %d is not an HTTP status", ErrCorrupt, o.Status)
	case !o.Kind.Valid():
		return fmt.Errorf("%w: unknown payload kind %q", ErrCorrupt, o.Kind)
	case o.Kind == KindOmitted && len(o.Payload) > 0:
		return fmt.Errorf("%w: unexpected %d-byte payload for kind %q", ErrCorrupt, len(o.Payload), o.Kind)
	}
	return nil
}

// Kind is the kind of an outcome's payload.
type Kind string

const (
	// KindBody is the response body.
	KindBody Kind = "body"
	// KindZstd is the response body, compressed with Zstandard.
	KindZstd Kind = "zstd"
	// KindSummary is a backend's summary of the response.
	KindSummary Kind = "summary"
	// KindOmitted means that the body was not stored, because of its size or its secrets. Payload
	// is empty. The guard replays such a record only if it can reproduce the response without
	// changing the catalog again.
	KindOmitted Kind = "omitted"
	// KindSealed is a response or summary that the guard has encrypted.
	KindSealed Kind = "sealed"
)

// Valid reports whether k is a known kind.
func (k Kind) Valid() bool {
	return k == KindBody || k == KindZstd || k == KindSummary || k == KindOmitted || k == KindSealed
}

// Record is a copy of a stored record.
type Record struct {
	// Key is the canonical key.
	Key string
	// Binding identifies the request that the key is bound to.
	Binding Binding
	// Token is the token of the attempt that holds the key or finalized the record.
	Token Token
	// Outcome is the stored response. It is nil while the key is reserved.
	Outcome *Outcome
	// LeaseExpiresAt is when the lease expires, or zero in a finalized record. Like all times in a
	// Record, it comes from the store's clock.
	LeaseExpiresAt time.Time
	// LeaseExpired is true if the lease had expired when the record was read. The attempt was then
	// lost, and may have been applied.
	LeaseExpired bool
	// CreatedAt is when the key was first reserved. The guard compares it with LeaseExpiresAt to
	// distinguish an attempt that ended its own lease from one whose node crashed.
	CreatedAt time.Time
	// FinalizedAt is when the record was finalized, or zero in a reservation.
	FinalizedAt time.Time
	// ExpiresAt is when the record expires. From then on it is treated as absent.
	ExpiresAt time.Time
	// Audit is the unchanged Claim.Audit of the attempt that holds the key or finalized the record.
	Audit string
}

// Final reports whether the record has an outcome.
func (r *Record) Final() bool { return r.Outcome != nil }
