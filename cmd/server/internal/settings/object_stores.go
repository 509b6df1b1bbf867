package settings

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	iceio "github.com/apache/iceberg-go/io"
)

// These two property names end with an Azure account name.
const (
	azureSASToken         = iceio.ADLSSasTokenPrefix + "ACCOUNT.dfs.core.windows.net"
	azureConnectionString = iceio.ADLSConnectionStringPrefix + "ACCOUNT"
)

// objectStores lists the properties that iceberg-go and package files recognize. Both silently
// ignore all others.
var objectStores = []struct {
	name, prefix string
	properties   []string
}{
	{"S3", "s3", []string{
		iceio.S3EndpointURL, iceio.S3Region, iceio.S3AccessKeyID, iceio.S3SecretAccessKey, iceio.S3SessionToken,
		iceio.S3ForceVirtualAddressing, iceio.S3ProxyURI, iceio.S3ConnectTimeout, iceio.S3CompatMode,
		iceio.S3SignerURI, iceio.S3RemoteSigningEnabled, "s3.sse.type", "s3.sse.key", "s3.sse.md5", iceio.S3ClientRegion, "token",
	}},
	{"Azure", "adls", []string{
		iceio.ADLSSharedKeyAccountName, iceio.ADLSSharedKeyAccountKey, azureSASToken, azureConnectionString,
		iceio.ADLSManagedIdentityEnabled, iceio.ADLSClientID, iceio.ADLSEndpoint, iceio.ADLSProtocol,
	}},
	{"Google Cloud Storage", "gcs", []string{
		iceio.GCSKeyPath, iceio.GCSJSONKey, iceio.GCSCredType, iceio.GCSOAuthToken, iceio.GCSOAuthExpiresAt,
		iceio.GCSNoAuth, iceio.GCSEndpoint, iceio.GCSServiceHost, iceio.GCSUseJSONAPI,
	}},
}

// prerequisites maps a property to another one without which it has no effect.
var prerequisites = map[string]string{
	iceio.ADLSSharedKeyAccountKey: iceio.ADLSSharedKeyAccountName,
	iceio.ADLSClientID:            iceio.ADLSManagedIdentityEnabled,
	iceio.GCSOAuthExpiresAt:       iceio.GCSOAuthToken,
}

// storageWarnings describes mistakes in catalog.io. With a misspelled endpoint or key property, the
// server would silently use the provider's public endpoint or the machine's credentials. The
// warnings never include property values.
func (s *Settings) storageWarnings() (warnings []string) {
	for _, name := range slices.Sorted(maps.Keys(s.Catalog.IO)) {
		advice := s.adviceForProperty(name)
		switch {
		// Don't print this name: it may be the tail of a secret that contains a comma.
		case advice == adviceOnPrefixes && !strings.Contains(name, "."):
			warnings = append(warnings, "catalog.io: a property without a prefix has no effect; "+advice)
		case advice != "":
			warnings = append(warnings, fmt.Sprintf("catalog.io: the property %q has no effect; %s", name, advice))
		}
	}
	endpoint := strings.ToLower(s.Catalog.IO[iceio.S3EndpointURL])
	if endpoint != "" && !strings.HasPrefix(endpoint, "http://") && !strings.HasPrefix(endpoint, "https://") {
		warnings = append(warnings, "catalog.io: s3.endpoint must begin with http:// or https://")
	}
	if strings.HasPrefix(s.Catalog.IO[iceio.GCSKeyPath], "~") {
		warnings = append(warnings, "catalog.io: "+iceio.GCSKeyPath+tildeWarning)
	}
	return warnings
}

const adviceOnPrefixes = "object store properties begin with s3., adls. or gcs."

// adviceForProperty explains why a property has no effect, or returns "" if it has one.
func (s *Settings) adviceForProperty(name string) string {
	needed := prerequisites[name]
	if needed != "" && s.Catalog.IO[needed] == "" {
		return "it also requires " + needed
	}
	if name == iceio.ADLSManagedIdentityEnabled && !slices.Contains([]string{"true", "false"}, s.Catalog.IO[name]) {
		return "its value must be true or false, in lowercase"
	}
	for _, store := range objectStores {
		if slices.Contains(store.properties, withoutAccount(name)) {
			return ""
		}
		if strings.HasPrefix(strings.ToLower(name), store.prefix) {
			return fmt.Sprintf("the properties for %s are %s", store.name, strings.Join(store.properties, ", "))
		}
	}
	return adviceOnPrefixes
}

// withoutAccount replaces the account in a property name with a placeholder. iceberg-go looks up a
// SAS token only by the account's full host name, and a connection string only by its first label,
// so other forms are left as they are.
func withoutAccount(name string) string {
	host, isToken := strings.CutPrefix(name, iceio.ADLSSasTokenPrefix)
	if isToken && strings.Contains(host, ".") {
		return azureSASToken
	}
	account, isConnection := strings.CutPrefix(name, iceio.ADLSConnectionStringPrefix)
	if isConnection && account != "" && !strings.Contains(account, ".") {
		return azureConnectionString
	}
	return name
}
