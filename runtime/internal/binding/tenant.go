package binding

import (
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"net/url"
	"strings"
)

// The digests of the tenant's headers end store.Binding.Operation. They are not a part of the request hash, so
// the records of all releases match each other, also while only some nodes have a new Config.TenantHeaders.
const tenantPrefix = " tenant="

// knownTenantHeaders select a tenant in Polaris, in Lakekeeper and in many gateways. The names have the canonical form.
var knownTenantHeaders = []string{"Polaris-Realm", "X-Project-Id", "X-Tenant", "X-Tenant-Id"}

// Tenant returns the text that binds a key to the tenant of a request. It is empty if there is no tenant.
// headers names the application's own tenant headers, which count also if the request lacks them.
func Tenant(r *http.Request, headers []string) string {
	digests := url.Values{}
	for _, name := range headers {
		digests.Set(http.CanonicalHeaderKey(name), headerDigest(r, name))
	}
	for _, name := range knownTenantHeaders {
		if len(r.Header[name]) > 0 {
			digests.Set(name, headerDigest(r, name))
		}
	}
	if len(digests) == 0 {
		return ""
	}
	return tenantPrefix + digests.Encode()
}

func headerDigest(r *http.Request, name string) string {
	sum := sha256.Sum256([]byte(strings.Join(r.Header.Values(name), ", "))) // as a proxy may join them
	return hex.EncodeToString(sum[:12])
}

// HasSameTenant reports whether a request has the value of each header that a stored operation names.
func HasSameTenant(stored string, r *http.Request) bool {
	_, text, hasTenant := strings.Cut(stored, tenantPrefix)
	if !hasTenant {
		return true
	}
	digests, _ := url.ParseQuery(text)
	for name := range digests {
		if digests.Get(name) != headerDigest(r, name) {
			return false
		}
	}
	return true
}
