// Package binding ties an idempotency key to one request by hashing the request and comparing the
// result with the hash in a record. Records survive upgrades, so it supports the hash formats of
// all releases. Start with [Request.Binding] and [Request.Matches].
package binding

import (
	"crypto/pbkdf2"
	"crypto/sha256"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/pathmatch"
	"github.com/onceberg/onceberg/store"
)

// The hash version is appended to store.Binding.Operation. Records from before versioning have a
// version 1 or 2 hash. Any change to the hash, including to jsonread.AppendCanonical, requires a
// new version.
const (
	versionPrefix = " hash="
	hashVersion   = "2"
	// Version 3 adds Request.Selectors and excludes credentials in the query. It is used only for
	// operations with such fields, so that the stored hashes of all others stay valid.
	hashVersionWithFields = "3"
	// For a multipart form, the version is followed by a second hash that ignores the boundary.
	// The first hash still covers the bytes, because some stored records have only that one.
	formPrefix = " form="
	// A concealed binding has a scheme and a hyphen before its version; see Request.Conceal.
	keyedScheme = "hmac."
	// SaltedScheme hides a long random value without a secret.
	SaltedScheme = "salted"
	// Only records of format 8 have slowScheme.
	slowScheme     = "pbkdf2"
	slowIterations = 600_000
)

// Request holds the parts of a request that its key is bound to.
type Request struct {
	// HTTP supplies the URL and headers. Its body is not read.
	HTTP        *http.Request
	OperationID string
	PathValues  []pathmatch.Value // validly encoded
	Body        []byte
	Principal   string
	// Selectors are the headers and cookies included in the hash. Credentials are the fields of the
	// spec's security schemes, which are excluded because a retry may carry a new token.
	Selectors, Credentials []httpmsg.Field
	Secret                 Secret
}

func (r *Request) version() string {
	if len(r.Selectors) > 0 || slices.ContainsFunc(r.Credentials, func(f httpmsg.Field) bool { return f.In == "query" }) {
		return hashVersionWithFields
	}
	return hashVersion
}

// Binding returns the hashes that identify the request and its principal.
func (r *Request) Binding() store.Binding {
	version := r.version()
	request := r.hash(version, r.Body)
	if parts := hashParts(r.HTTP.Header.Get("Content-Type"), r.Body, 0); parts != nil {
		version += formPrefix + r.hash(version, parts).String()
	}
	return store.Binding{
		Operation: r.OperationID + " " + FullPath(r.HTTP) + versionPrefix + version,
		Principal: sha256.Sum256([]byte(r.Principal)),
		Request:   request,
	}
}

// Conceal is like Binding, but the result has no readable path, and its only hash is keyed or salted.
// scheme is SaltedScheme or the result of r.Secret.Scheme.
func (r *Request) Conceal(scheme string) (store.Binding, error) {
	version := r.version()
	request, err := r.concealedHash(scheme, version)
	operation := r.OperationID + " -" + versionPrefix + scheme + "-" + version
	return store.Binding{Operation: operation, Principal: sha256.Sum256([]byte(r.Principal)), Request: request}, err
}

// concealedHash hashes the path and the request's hash, which for a form is its second one.
func (r *Request) concealedHash(scheme, version string) (hash store.Hash, err error) {
	contentType := r.HTTP.Header.Get("Content-Type")
	isKeyed := strings.HasPrefix(scheme, keyedScheme)
	body, sortedNames := r.Body, 0
	if isKeyed {
		body, sortedNames = sortForm(contentType, body), maxSortedNames
	}
	if parts := hashParts(contentType, body, sortedNames); parts != nil {
		body = parts
	}
	text := r.hash(version, body).String() + normalizePath(FullPath(r.HTTP))
	if isKeyed {
		return r.Secret.Sum("request", text), nil
	}
	iterations, isKnown := map[string]int{SaltedScheme: 1, slowScheme: slowIterations}[scheme]
	if !isKnown {
		return hash, fmt.Errorf("unknown request hash scheme %q", scheme)
	}
	sum, err := pbkdf2.Key(sha256.New, text, []byte(r.Secret.Key), iterations, sha256.Size)
	copy(hash[:], sum)
	return hash, err
}

func isConcealed(version string) bool { return strings.Contains(version, "-") }

// Matches reports whether stored describes this request, whose binding is own. It doesn't compare
// principals. It returns ErrOtherSecret if it can't tell, or another error if stored has an unknown
// hash version.
func (r *Request) Matches(own, stored store.Binding) (bool, error) {
	version, _ := versionOf(stored)
	if ownVersion, _ := versionOf(own); isConcealed(ownVersion) {
		if version == ownVersion || stored.Request == own.Request {
			return stored.Request == own.Request, nil
		}
		own = r.Binding() // the record may be from an earlier release or spec
	}
	scheme, version, hasScheme := strings.Cut(version, "-")
	switch {
	case hasScheme && !HasSameOperation(stored, r.OperationID):
		return false, nil
	case strings.HasPrefix(scheme, keyedScheme) && scheme != r.Secret.Scheme():
		return false, ErrOtherSecret
	case version == hashVersion || version == r.version():
		hash, err := r.concealedHash(scheme, version)
		return err == nil && hash == stored.Request, err
	}
	return r.matchesPlain(own, stored)
}

// matchesPlain implements Matches for the result of Binding.
func (r *Request) matchesPlain(own, stored store.Binding) (bool, error) {
	version, form := versionOf(stored)
	ownVersion, ownForm := versionOf(own)
	isSameForm := form != "" && form == ownForm
	if stored.Request == own.Request || isSameForm {
		return HasSamePath(stored, r.HTTP, r.OperationID), nil
	}
	if version == "" && stored.Request == r.hashV1() {
		return HasSamePath(stored, r.HTTP, r.OperationID), nil
	}

	hasFields := ownVersion == hashVersionWithFields
	recordLacksFields := slices.Contains([]string{"", hashVersion}, version)
	switch {
	case stored.Operation != "" && recordLacksFields && hasFields:
		earlier := r.hash(hashVersion, r.Body)
		return stored.Request == earlier && HasSamePath(stored, r.HTTP, r.OperationID), nil
	case recordLacksFields:
		return false, nil
	case version == hashVersionWithFields && hasFields:
		return false, nil
	}
	return false, fmt.Errorf("unknown request hash version %q", version)
}

// versionOf returns a binding's hash version and, for a multipart form, its second hash.
func versionOf(binding store.Binding) (version, form string) {
	_, version, _ = strings.Cut(binding.Operation, versionPrefix)
	version, _, _ = strings.Cut(version, tenantPrefix)
	version, form, _ = strings.Cut(version, formPrefix)
	return version, form
}
