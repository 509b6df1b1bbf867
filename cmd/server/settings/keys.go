package settings

import (
	"slices"
	"strings"
	"time"

	"github.com/onceberg/onceberg/runtime"
)

// Key describes one setting.
type Key struct {
	// Name is the name of the setting, such as "log.level". The file, the flag and messages use it.
	Name string
	// Default is the value if no source contains the setting.
	Default string

	value value

	// About describes the setting in one line, for the output of --help.
	About string
}

// ValueFormat returns the name of the format of the setting's values, such as "duration".
func (k Key) ValueFormat() string { return k.value.describeFormat() }

// EnvironmentVariable returns the name of the setting's environment variable, such as
// "ONCEBERG_LOG_LEVEL".
func (k Key) EnvironmentVariable() string {
	return environPrefix + strings.ToUpper(strings.NewReplacer(".", "_", "-", "_").Replace(k.Name))
}

// Keys returns all settings in the order of the documentation.
func Keys() []Key { return new(Settings).bindKeys() }

// bindKeys returns all settings. Each key reads and writes its value in a field of s.
func (s *Settings) bindKeys() []Key {
	return slices.Concat(s.serverKeys(), s.authKeys(), s.catalogKeys(), s.storageKeys(), s.idempotencyKeys())
}

const day = 24 * time.Hour

func (s *Settings) serverKeys() []Key {
	return []Key{
		{"listen", "127.0.0.1:8181", addressValue{&s.Listen}, "address to serve on; port 0 selects a free port"},
		{
			"allowed-hosts", "",
			listValue{&s.AllowedHosts},
			"host names that requests may use in addition to localhost; if empty, every name is allowed, unless the server has no authentication and listens on a loopback address",
		},
		{
			"shutdown-timeout", "PT25S",
			durationValue{&s.ShutdownTimeout, time.Millisecond, day},
			"how long running requests may take to finish when the server stops",
		},
		{
			"shutdown-delay", "",
			optionalDurationValue{&s.ShutdownDelay},
			"part of shutdown-timeout in which the server still accepts requests after SIGTERM, while /readyz fails; if empty, up to PT5S",
		},
		{"compress-responses", "true", boolValue{&s.CompressResponses}, "whether large responses are compressed with gzip for clients that accept it"},
		{"tls.cert", "", stringValue{&s.TLS.Cert, "file"}, "PEM file with the certificate chain; with tls.key, serves HTTPS"},
		{"tls.key", "", stringValue{&s.TLS.Key, "file"}, "PEM file with the certificate's private key"},
		{"log.level", "info", choiceValue{&s.Log.Level, []string{"debug", "info", "warn", "error"}}, "lowest level that is logged"},
		{"log.format", LogText, choiceValue{&s.Log.Format, []string{LogText, LogJSON}}, "format of the log on standard error"},
		{"log.audit", "true", boolValue{&s.AuditLog}, "whether each change, refusal and grant of credentials is logged, at every log.level"},
		{
			"tracing.otlp-endpoint", "",
			urlValue{&s.Tracing.Endpoint},
			"URL for traces in OTLP over HTTP, such as http://localhost:4318; if empty, no traces are sent",
		},
		{"limits.updates", "100000", intValue{&s.Limits.Updates, 1, 1 << 30}, "largest number of updates in one commit or transaction"},
		{"limits.depth", "100", intValue{&s.Limits.Depth, 1, 1000}, "deepest nesting of types in a schema, and of JSON in a request"},
		{"limits.properties", "20000", intValue{&s.Limits.Properties, 1, 1 << 30}, "largest number of properties in one request"},
		{
			"limits.manifests", "100000",
			intValue{&s.Limits.Manifests, 1, 1 << 30},
			"largest number of manifests in a snapshot for which the server plans scans",
		},
		{
			"limits.body", "1 MiB",
			sizeValue{&s.Limits.Body, 1 << 30},
			"largest request body of most operations; 64 KiB for POST /v1/oauth/tokens",
		},
		{
			"limits.large-body", "16 MiB",
			sizeValue{&s.Limits.LargeBody, 1 << 30},
			"largest body of requests that create or change tables or views, or plan scans",
		},
		{
			"limits.work", "128 MiB",
			sizeValue{&s.MaxWork, 1 << 40},
			"largest total size of the request bodies and metadata in progress; further large requests wait briefly and then get 503",
		},
	}
}

func (s *Settings) authKeys() []Key {
	a := &s.Auth
	return []Key{
		{
			"auth.type", AuthNone,
			choiceValue{&a.Type, []string{AuthNone, AuthTokens, AuthOIDC}},
			"how principals are authenticated: not at all, by tokens of this server, or by tokens of an OpenID issuer",
		},
		{"auth.tokens-file", "", stringValue{&a.TokensFile, "file"}, `file with a line "SHA256-OF-TOKEN PRINCIPAL" for each token`},
		{
			"auth.clients-file", "",
			stringValue{&a.ClientsFile, "file"},
			`file with a line "CLIENT-ID SHA256-OF-SECRET PRINCIPAL" for each client that gets tokens from POST /v1/oauth/tokens`,
		},
		{
			"auth.token-key-file", "",
			stringValue{&a.TokenKeyFile, "file"},
			"file with the secret that signs the tokens from POST /v1/oauth/tokens, the same for all nodes; if empty, each process generates a secret",
		},
		{"auth.token-lifetime", "PT1H", durationValue{&a.TokenLifetime, time.Second, 366 * day}, "how long tokens from POST /v1/oauth/tokens are valid"},
		{"auth.oidc.issuer", "", urlValue{&a.OIDC.Issuer}, "OpenID issuer, exactly as in the claim iss of its tokens"},
		{"auth.oidc.audience", "", stringValue{&a.OIDC.Audience, "text"}, "accepted audience of tokens"},
		{"auth.oidc.audiences", "", joinedListValue{stringValue{&a.Audiences, "names"}}, "further accepted audiences, separated by commas"},
		{
			"auth.oidc.jwks-url", "",
			urlValue{&a.OIDC.JWKSURL},
			"URL of the issuer's keys; if empty, it is read from the issuer's configuration",
		},
		{
			"auth.oidc.clock-skew", "PT1M",
			durationValue{&a.OIDC.ClockSkew, time.Millisecond, time.Hour},
			"largest accepted difference between the clocks of the issuer and the server",
		},
		{"auth.oidc.principal-claim", "sub", stringValue{&a.OIDC.PrincipalClaim, "text"}, "claim of a token that contains the principal"},
		{
			"auth.oidc.groups-claim", "groups",
			stringValue{&a.GroupsClaim, "text"},
			"claim of a token that contains the groups for auth.rules-file, such as realm_access.roles",
		},
		{
			"auth.rules-file", "",
			stringValue{&a.RulesFile, "file"},
			"YAML file with the rights of principals; if empty, every principal may do everything",
		},
	}
}

func (s *Settings) catalogKeys() []Key {
	c := &s.Catalog
	return []Key{
		{
			"data-folder", "onceberg-data",
			stringValue{&s.DataFolder, "folder"},
			"folder of the catalog's database and warehouse, unless catalog.dsn and catalog.warehouse are set",
		},
		{
			"catalog.dsn", "",
			dsnValue{&c.SQL.DSN},
			"database of the catalog: postgres://, mysql://, or sqlite: with a path; empty for SQLite in the data folder",
		},
		{"catalog.user", "", stringValue{&c.SQL.User, "text"}, "database user; replaces the user of the DSN"},
		{
			"catalog.password", "",
			secretValue{&c.SQL.Password},
			"database password; replaces the password of the DSN; never shown or logged",
		},
		{"catalog.max-pool-size", "10", intValue{&c.SQL.MaxPoolSize, 1, 1 << 16}, "largest number of connections to the database"},
		{
			"catalog.warehouse", "",
			stringValue{&c.Warehouse, "location"},
			"location of new tables, such as s3://bucket/path; empty for a folder in the data folder",
		},
		{
			"catalog.locations", "",
			listValue{&c.Locations},
			"further locations that tables and their files may have, such as s3://bucket/other; * allows every location",
		},
		{
			"catalog.io", "",
			mapValue{&c.IO},
			"properties of iceberg-go for access to object stores, such as s3.region=eu-central-1; values are never shown or logged",
		},
		{
			"catalog.warehouses", "warehouse",
			listValue{&c.Warehouses},
			"names that clients may send as their warehouse; if empty, every name is accepted",
		},
		{
			"catalog.namespace-separator", "%1F",
			stringValue{&c.NamespaceSeparator, "text"},
			"separator of namespace levels in paths, URL-encoded; %1F is always accepted too",
		},
	}
}

//nolint:funlen // a table
func (s *Settings) idempotencyKeys() []Key {
	i := &s.Idempotency
	return []Key{
		{"idempotency.enabled", "false", boolValue{&i.Enabled}, "whether the server applies each mutation with an Idempotency-Key once"},
		{
			"idempotency.advertise", "true",
			boolValue{&s.advertise},
			"whether GET /v1/config has the lifetime of keys, so that clients send keys; set it to false while only some nodes have idempotency.enabled",
		},
		{
			"idempotency.key-lifetime", "PT30M",
			durationValue{&i.KeyLifetime, time.Second, 366 * day},
			"how long clients may retry with a key, as GET /v1/config advertises it",
		},
		{
			"idempotency.lifetime-in-defaults", "false",
			boolValue{&i.LifetimeInDefaults},
			"whether the defaults of GET /v1/config also contain the lifetime of keys",
		},
		{"idempotency.grace", "PT5M", durationValue{&i.Grace, time.Second, 366 * day}, "how long a record is kept after the lifetime of its key"},
		{
			"idempotency.store-type", StoreSQL,
			choiceValue{&i.StoreType, []string{StoreMemory, StoreSQL}},
			"where records are kept: in a database, or in the memory of this process",
		},
		{
			"idempotency.max-entries", "10000",
			intValue{&i.MaxEntries, 1, 1 << 30},
			"largest number of records in the in-memory store; one principal can have half of them",
		},
		{
			"idempotency.max-bytes", "256 MiB",
			sizeValue{&i.MaxBytes, 1 << 40},
			"largest total size of the responses in the in-memory store; one principal can use half of it",
		},
		{"idempotency.cleanup-interval", "PT5M", durationValue{&i.CleanupInterval, time.Second, day}, "how often expired records are deleted"},
		{
			"idempotency.sql.dsn", "",
			dsnValue{&i.SQL.DSN},
			"database of the records: postgres://, mysql://, or sqlite: with a path; empty for the catalog's database",
		},
		{"idempotency.sql.user", "", stringValue{&i.SQL.User, "text"}, "database user; replaces the user of the DSN"},
		{
			"idempotency.sql.password", "",
			secretValue{&i.SQL.Password},
			"database password; replaces the password of the DSN; never shown or logged",
		},
		{"idempotency.sql.max-pool-size", "10", intValue{&i.SQL.MaxPoolSize, 1, 1 << 16}, "largest number of connections to the database"},
		{
			"idempotency.wait-timeout", "PT2S",
			durationValue{&i.WaitTimeout, time.Millisecond, time.Hour},
			"how long a retry waits for the first attempt",
		},
		{
			"idempotency.lease", "PT30S",
			durationValue{&i.Lease, time.Second, day},
			"how long a key stays reserved after its node has crashed, if idempotency.sql.dsn is set; " +
				"with records in the catalog's database, the key is free after about 4 seconds",
		},
		{
			"idempotency.execution-timeout", "PT60S",
			durationValue{&i.ExecutionTimeout, time.Millisecond, day},
			"how long a mutation may run if idempotency.enabled is set, with or without a key",
		},
		{
			"idempotency.in-progress-status", string(runtime.InProgressAuto),
			choiceValue{&i.InProgressStatus, toStrings(runtime.InProgressAuto, runtime.InProgress409, runtime.InProgress503)},
			"response status of a retry while the first attempt runs; " +
				"auto is 503 for commits and for all requests of Iceberg's Java client, and otherwise 409",
		},
		{
			"idempotency.stale-key", string(runtime.StaleKeyExecute),
			choiceValue{&i.StaleKey, toStrings(runtime.StaleKeyExecute, runtime.StaleKeyReject)},
			"whether to execute or reject a request if its key is older than idempotency.key-lifetime plus idempotency.grace",
		},
		{
			"idempotency.on-store-error", string(runtime.StoreErrorFail),
			choiceValue{&i.OnStoreError, toStrings(runtime.StoreErrorFail, runtime.StoreErrorBypass)},
			"if the store is unavailable, whether a request with a key fails with 503, or bypasses the store and runs without protection",
		},
		{"idempotency.max-stored-body", "16 MiB", sizeValue{&i.MaxStoredBody, 1 << 30}, "largest response body that is stored for replay"},
		{"idempotency.any-uuid-version", "false", boolValue{&i.AnyUUIDVersion}, "whether keys may be UUIDs of a version other than 7"},
	}
}

// toStrings converts values of a string type to strings.
func toStrings[T ~string](values ...T) []string {
	converted := make([]string, len(values))
	for i, v := range values {
		converted[i] = string(v)
	}
	return converted
}
