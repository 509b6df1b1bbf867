// Package binding ties an idempotency key to one request. It hashes a request, and compares it with the hash in a
// record. Records outlive an upgrade, so it knows the hashes of all releases.
package binding

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/pathmatch"
	"github.com/onceberg/onceberg/store"
)

// The version of the request hash ends store.Binding.Operation, which releases without versions do
// not compare. Their records have a hash of version 1 or 2. Every change to the hash, also to
// jsoncodec.AppendCanonical, needs a new version.
const (
	versionPrefix = " hash="
	hashVersion   = "2"
	// Version 3 adds Request.Selectors, and leaves out the credentials in the query. Only operations
	// with such fields use it, so that earlier releases can read all other records.
	hashVersionWithFields = "3"
	// A multipart form has a second hash after the version, which leaves out the boundary. So earlier releases
	// still replay a request with the same bytes. For a rebuilt form they see an unknown version, and send no 422.
	formPrefix = " form="
)

// Request has the parts of a request that belong to its key.
type Request struct {
	// HTTP supplies the URL and the headers. Its body is not read.
	HTTP        *http.Request
	OperationID string
	PathValues  []pathmatch.Value // validly encoded
	Body        []byte
	Principal   string
	// Selectors are the headers and cookies that the hash includes. Credentials are the fields of the spec's security schemes. The
	// hash leaves them out, because a retry may have a new token.
	Selectors, Credentials []httpmsg.Field
}

// Binding returns the hashes that identify the request and its principal.
func (r *Request) Binding() store.Binding {
	version := hashVersion
	if len(r.Selectors) > 0 || slices.ContainsFunc(r.Credentials, func(f httpmsg.Field) bool { return f.In == "query" }) {
		version = hashVersionWithFields
	}
	request := r.hash(version, r.Body)
	if parts := hashParts(r.HTTP.Header.Get("Content-Type"), r.Body); parts != nil {
		version += formPrefix + r.hash(version, parts).String()
	}
	return store.Binding{
		Operation: r.OperationID + " " + FullPath(r.HTTP) + versionPrefix + version,
		Principal: sha256.Sum256([]byte(r.Principal)),
		Request:   request,
	}
}

// Matches reports whether a stored binding describes this request, whose own binding is own. It does not compare the
// principals. It returns an error if stored has an unknown version of the hash.
func (r *Request) Matches(own, stored store.Binding) (bool, error) {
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
	return false, fmt.Errorf("unknown version %q of the request hash", version)
}

// versionOf returns the version of the request hash, and the second hash of a multipart form.
func versionOf(binding store.Binding) (version, form string) {
	_, version, _ = strings.Cut(binding.Operation, versionPrefix)
	version, _, _ = strings.Cut(version, tenantPrefix)
	version, form, _ = strings.Cut(version, formPrefix)
	return version, form
}
