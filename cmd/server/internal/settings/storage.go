package settings

import (
	"fmt"
	"strings"
	"time"
)

// Storage holds the settings for the metadata cache and credential vending.
type Storage struct {
	// CacheSize is in bytes. Zero disables the cache.
	CacheSize int64
	Vending   Vending
}

// Vending holds the settings for temporary S3 credentials. If Role is empty, none are vended.
type Vending struct {
	Role           string
	ExternalID     string
	Lifetime       time.Duration
	STSEndpoint    string
	ClientEndpoint string
}

func (s *Settings) storageKeys() []Key {
	v := &s.Storage.Vending
	return []Key{
		{
			"catalog.cache-size", "128 MiB",
			sizeOrZeroValue{sizeValue{&s.Storage.CacheSize, 1 << 40}},
			"size of the metadata cache for recently used tables and views; 0 disables it",
		},
		{
			"catalog.vending.role", "",
			stringValue{&v.Role, "text"},
			"ARN of the role used to vend temporary, table-scoped S3 credentials; if empty, none are vended",
		},
		{"catalog.vending.external-id", "", stringValue{&v.ExternalID, "text"}, "external ID required by the role's trust policy"},
		{
			"catalog.vending.lifetime", "PT1H",
			durationValue{&v.Lifetime, 15 * time.Minute, 12 * time.Hour},
			"how long vended credentials are valid, from PT15M to PT12H; " +
				"AWS allows at most the role's maximum session duration, or PT1H if the server itself runs under a role",
		},
		{
			"catalog.vending.sts-endpoint", "",
			urlValue{&v.STSEndpoint},
			"STS endpoint; if empty, s3.endpoint from catalog.io, falling back to AWS STS",
		},
		{
			"catalog.vending.client-endpoint", "",
			urlValue{&v.ClientEndpoint},
			"object store endpoint for clients; if empty, s3.endpoint from catalog.io",
		},
	}
}

// checkVending validates the credential vending settings.
func (s *Settings) checkVending(rejectIf func(invalid bool, key, requirement string)) {
	v := &s.Storage.Vending
	rejectIf(v.Role == "" && v.ExternalID+v.STSEndpoint+v.ClientEndpoint != "", "catalog.vending.role",
		"is required with other catalog.vending settings")
}

// sizeOrZeroValue accepts a size or 0.
type sizeOrZeroValue struct{ sizeValue }

func (v sizeOrZeroValue) set(s string) error {
	if strings.TrimRight(s, " KMGiB") == "0" {
		*v.to = 0
		return nil
	}
	if err := v.sizeValue.set(s); err != nil {
		return fmt.Errorf("0 or %w", err)
	}
	return nil
}
