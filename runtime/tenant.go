package runtime

import (
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"net/url"
	"slices"
	"strings"
)

// The digests of the tenant's headers end store.Binding.Operation. They are not a part of the request hash, so
// the records of all releases match each other, also while only some nodes have a new Config.TenantHeaders.
const tenantPrefix = " tenant="

// knownTenantHeaders select a tenant in Polaris, in Lakekeeper and in many gateways.
var knownTenantHeaders = []string{"Polaris-Realm", "X-Project-Id", "X-Tenant", "X-Tenant-Id"}

// tenantOf returns the text that binds a key to the tenant of a request. It is empty if there is no tenant.
func (g *Guard) tenantOf(r *http.Request) string {
	var digests url.Values
	for _, name := range slices.Concat(g.cfg.TenantHeaders, knownTenantHeaders) {
		if len(r.Header.Values(name)) == 0 && !slices.Contains(g.cfg.TenantHeaders, name) {
			continue
		}
		if digests == nil {
			digests = url.Values{}
		}
		digests.Set(http.CanonicalHeaderKey(name), headerDigest(r, name))
	}
	if digests == nil {
		return ""
	}
	return tenantPrefix + digests.Encode()
}

func headerDigest(r *http.Request, name string) string {
	sum := sha256.Sum256([]byte(strings.Join(r.Header.Values(name), ", "))) // as a proxy may join them
	return hex.EncodeToString(sum[:12])
}

// hasSameTenant reports whether a request has the value of each header that a stored operation names.
func hasSameTenant(stored string, r *http.Request) bool {
	_, text, _ := strings.Cut(stored, tenantPrefix)
	digests, _ := url.ParseQuery(text)
	for name := range digests {
		if digests.Get(name) != headerDigest(r, name) {
			return false
		}
	}
	return true
}
