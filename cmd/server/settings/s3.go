package settings

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	iceio "github.com/apache/iceberg-go/io"
)

// s3Properties are the properties that iceberg-go and package files know. They silently ignore all others.
var s3Properties = []string{
	iceio.S3EndpointURL, iceio.S3Region, iceio.S3AccessKeyID, iceio.S3SecretAccessKey, iceio.S3SessionToken,
	iceio.S3ForceVirtualAddressing, iceio.S3ProxyURI, iceio.S3ConnectTimeout, iceio.S3CompatMode,
	iceio.S3SignerURI, iceio.S3RemoteSigningEnabled, "s3.sse.type", "s3.sse.key", "s3.sse.md5",
}

// s3Warnings describes mistakes in catalog.io. After a misspelled endpoint or key, the server
// would use AWS or the credentials of the machine. The warnings contain no values.
func (s *Settings) s3Warnings() (warnings []string) {
	for _, name := range slices.Sorted(maps.Keys(s.Catalog.IO)) {
		if strings.HasPrefix(strings.ToLower(name), "s3") && !slices.Contains(s3Properties, name) {
			warnings = append(warnings, fmt.Sprintf("catalog.io: the property %q has no effect; the properties for S3 are %s",
				name, strings.Join(s3Properties, ", ")))
		}
	}
	endpoint := strings.ToLower(s.Catalog.IO[iceio.S3EndpointURL])
	if endpoint != "" && !strings.HasPrefix(endpoint, "http://") && !strings.HasPrefix(endpoint, "https://") {
		warnings = append(warnings, "catalog.io: s3.endpoint must begin with http:// or https://")
	}
	return warnings
}
