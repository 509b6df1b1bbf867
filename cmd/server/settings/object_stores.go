package settings

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	iceio "github.com/apache/iceberg-go/io"
)

// The names of these two properties end with the name of an account in Azure.
const (
	azureSASToken         = iceio.ADLSSasTokenPrefix + "ACCOUNT.dfs.core.windows.net"
	azureConnectionString = iceio.ADLSConnectionStringPrefix + "ACCOUNT"
)

// objectStores has the properties that iceberg-go and package files know. They silently ignore all others.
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

// prerequisites maps a property to another one, without which it has no effect.
var prerequisites = map[string]string{
	iceio.ADLSSharedKeyAccountKey: iceio.ADLSSharedKeyAccountName,
	iceio.ADLSClientID:            iceio.ADLSManagedIdentityEnabled,
	iceio.GCSOAuthExpiresAt:       iceio.GCSOAuthToken,
}

// storageWarnings describes mistakes in catalog.io. After a misspelled endpoint or key, the server
// would use the provider's public endpoint or the credentials of the machine. The warnings contain no values.
func (s *Settings) storageWarnings() (warnings []string) {
	for _, name := range slices.Sorted(maps.Keys(s.Catalog.IO)) {
		advice := s.adviceForProperty(name)
		switch {
		case advice == adviceOnPrefixes && !strings.Contains(name, "."): // this name may be the part of a secret after a comma
			warnings = append(warnings, "catalog.io: a property without a prefix has no effect; "+advice)
		case advice != "":
			warnings = append(warnings, fmt.Sprintf("catalog.io: the property %q has no effect; %s", name, advice))
		}
	}
	endpoint := strings.ToLower(s.Catalog.IO[iceio.S3EndpointURL])
	if endpoint != "" && !strings.HasPrefix(endpoint, "http://") && !strings.HasPrefix(endpoint, "https://") {
		warnings = append(warnings, "catalog.io: s3.endpoint must begin with http:// or https://")
	}
	return warnings
}

const adviceOnPrefixes = "the properties of object stores begin with s3., adls. or gcs."

// adviceForProperty returns an empty text for a property that has an effect.
func (s *Settings) adviceForProperty(name string) string {
	needed := prerequisites[name]
	if needed != "" && s.Catalog.IO[needed] == "" {
		return "it also needs " + needed
	}
	if name == iceio.ADLSManagedIdentityEnabled && !slices.Contains([]string{"true", "false"}, s.Catalog.IO[name]) {
		return "its value must be true or false, in lower case"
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

// withoutAccount replaces the account in the name of a property. iceberg-go finds a SAS token only by the whole host
// name of the account, and a connection string only by its first part.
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
