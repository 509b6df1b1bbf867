package settings

import (
	"slices"
	"strings"
	"time"

	"github.com/onceberg/onceberg/runtime"
)

// Key describes one setting.
type Key struct {
	// Name is the setting's name in the file, in flags and in messages, such as "log.level".
	Name string
	// Default is the value used if no source sets it.
	Default string

	value value

	// About is a one-line description for --help.
	About string
}

// ValueFormat names the format of the setting's value, such as "duration".
func (k Key) ValueFormat() string { return k.value.describeFormat() }

// EnvironmentVariable returns the name of the setting's environment variable, such as
// "ONCEBERG_LOG_LEVEL".
func (k Key) EnvironmentVariable() string {
	return environPrefix + strings.ToUpper(strings.NewReplacer(".", "_", "-", "_").Replace(k.Name))
}

// Keys returns all settings in documentation order.
func Keys() []Key { return new(Settings).bindKeys() }

// bindKeys returns all settings, each bound to its field in s.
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
			"host names accepted in addition to localhost; if empty, any name is accepted unless the server listens on a loopback address without authentication",
		},
		{
			"shutdown-timeout", "PT25S",
			durationValue{&s.ShutdownTimeout, time.Millisecond, day},
			"how long in-flight requests have to finish at shutdown; a client that stops reading its response could delay this, " +
				"so it is disconnected after half this time (at least PT1S, at most PT30S), even during normal operation",
		},
		{
			"shutdown-delay", "",
			optionalDurationValue{&s.ShutdownDelay},
			"how long to keep accepting requests after SIGTERM while /readyz fails, counted toward shutdown-timeout; " +
				"if empty, a quarter of shutdown-timeout, up to PT5S",
		},
		{
			"compress-responses", "true",
			boolValue{&s.CompressResponses},
			"gzip responses of 32 KiB or more for clients that accept it; disable on a fast network to save CPU",
		},
		{"tls.cert", "", stringValue{&s.TLS.Cert, "file"}, "PEM file with the certificate chain; set with tls.key to serve HTTPS"},
		{"tls.key", "", stringValue{&s.TLS.Key, "file"}, "PEM file with the certificate's private key"},
		{
			"log.level", "info",
			choiceValue{&s.Log.Level, []string{"debug", "info", "warn", "error"}},
			"minimum log level; warnings about the settings are always logged",
		},
		{"log.format", LogText, choiceValue{&s.Log.Format, []string{LogText, LogJSON}}, "format of the logs written to standard error"},
		{"log.audit", "true", boolValue{&s.AuditLog}, "log every change, denial and credential grant, regardless of log.level"},
		{
			"tracing.otlp-endpoint", "",
			urlValue{&s.Tracing.Endpoint},
			"OTLP/HTTP endpoint for traces, such as http://localhost:4318; if empty, no traces are sent",
		},
		{
			"limits.updates", "100000",
			intValue{&s.Limits.Updates, 1, 1 << 30},
			"maximum number of updates per commit or transaction, and of elements in any JSON array in a request",
		},
		{
			"limits.depth", "100",
			intValue{&s.Limits.Depth, 1, 1000},
			"maximum nesting depth of schema types in requests that create or update tables or views",
		},
		{
			"limits.properties", "20000",
			intValue{&s.Limits.Properties, 1, 1 << 30},
			"maximum number of entries in each property map or other JSON object in a request",
		},
		{
			"limits.manifests", "100000",
			intValue{&s.Limits.Manifests, 1, 1 << 30},
			"maximum number of manifests per snapshot for scan planning",
		},
		{
			"limits.body", "1 MiB",
			sizeValue{&s.Limits.Body, 1 << 30},
			"maximum request body size for most operations; POST /v1/oauth/tokens is limited to 64 KiB",
		},
		{
			"limits.large-body", "16 MiB",
			sizeValue{&s.Limits.LargeBody, 1 << 30},
			"maximum body size for requests that create or update tables or views, plan scans, or report metrics",
		},
		{
			"limits.work", "128 MiB",
			sizeValue{&s.MaxWork, 1 << 40},
			"maximum total size of in-flight request bodies and metadata, half for each; " +
				"beyond it, requests with over 64 KiB of either wait briefly and then get 503",
		},
	}
}

func (s *Settings) authKeys() []Key {
	a := &s.Auth
	return []Key{
		{
			"auth.type", AuthNone,
			choiceValue{&a.Type, []string{AuthNone, AuthTokens, AuthOIDC}},
			"authentication method: none, this server's tokens, or tokens from an OpenID issuer",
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
			"file with the signing secret for tokens from POST /v1/oauth/tokens, shared by all nodes; required with auth.clients-file",
		},
		{"auth.token-lifetime", "PT1H", durationValue{&a.TokenLifetime, time.Second, 366 * day}, "how long tokens from POST /v1/oauth/tokens are valid"},
		{"auth.oidc.issuer", "", urlValue{&a.OIDC.Issuer}, "OpenID issuer, exactly as it appears in the iss claim"},
		{"auth.oidc.audience", "", stringValue{&a.OIDC.Audience, "text"}, "accepted token audience; may contain commas"},
		{
			"auth.oidc.audiences", "",
			joinedListValue{stringValue{&a.Audiences, "names"}},
			"additional accepted audiences, comma-separated; Amazon Cognito omits the aud claim, according to its documentation, " +
				"so add the app client ID as that claim with a pre token generation trigger, and list each engine's ID here",
		},
		{
			"auth.oidc.jwks-url", "",
			urlValue{&a.OIDC.JWKSURL},
			"issuer's JWKS URL; if empty, discovered from the issuer's configuration; " +
				"new keys are accepted within a second, and removed ones are dropped within about a minute or on SIGHUP",
		},
		{
			"auth.oidc.clock-skew", "PT1M",
			durationValue{&a.OIDC.ClockSkew, time.Millisecond, time.Hour},
			"maximum clock skew between the issuer and the server; " +
				"keep the default, because the proxy retries with the first attempt's token, which may expire during an outage",
		},
		{
			"auth.oidc.principal-claim", "sub",
			stringValue{&a.OIDC.PrincipalClaim, "text"},
			"token claim that identifies the principal; choose one that never changes",
		},
		{
			"auth.oidc.groups-claim", "groups",
			stringValue{&a.GroupsClaim, "text"},
			"token claim that lists the groups for auth.rules-file, such as realm_access.roles (nested) or https://example.com/groups; " +
				"a string is one group, except that scope and scp are split on spaces; a token without the claim has no groups",
		},
		{
			"auth.rules-file", "",
			stringValue{&a.RulesFile, "file"},
			"YAML file that grants permissions to principals; if empty, every principal has full access",
		},
	}
}

func (s *Settings) catalogKeys() []Key {
	c := &s.Catalog
	return []Key{
		{
			"data-folder", "onceberg-data",
			stringValue{&s.DataFolder, "folder"},
			"directory for the catalog database and warehouse, unless catalog.dsn and catalog.warehouse are set",
		},
		{
			"catalog.dsn", "",
			dsnValue{&c.SQL.DSN},
			"catalog database: postgres://, mysql://, or sqlite: with a path; if empty, SQLite in data-folder; " +
				"to change how long SQLite waits for a lock, add _pragma=busy_timeout(MILLISECONDS), since _busy_timeout has no effect",
		},
		{"catalog.user", "", stringValue{&c.SQL.User, "text"}, "database user; overrides the one in the DSN"},
		{
			"catalog.password", "",
			secretValue{&c.SQL.Password},
			"database password; overrides the one in the DSN; never shown or logged",
		},
		{
			"catalog.max-pool-size", "10",
			intValue{&c.SQL.MaxPoolSize, 1, 1 << 16},
			"maximum number of database connections; except on SQLite, one is reserved for /readyz and one for heartbeats, " +
				"so that a busy node stays ready and keeps its keys, and a limit below 4 is exceeded by up to two connections",
		},
		{
			"catalog.warehouse", "",
			stringValue{&c.Warehouse, "location"},
			"location for new tables, such as s3://bucket/path; if empty, a directory in data-folder",
		},
		{
			"catalog.locations", "",
			listValue{&c.Locations},
			"additional allowed locations for tables and their files, such as s3://bucket/other; * allows any location",
		},
		{
			"catalog.io", "",
			mapValue{&c.IO},
			"iceberg-go properties for object store access, such as s3.region=eu-central-1; values are never shown or logged; " +
				"in name=value,name=value, a comma is a separator only before a property name, so gcs.jsonkey needs no escaping; " +
				`for ambiguous values, pass a JSON object such as {"name": "a,b=c"}`,
		},
		{
			"catalog.warehouses", "warehouse",
			listValue{&c.Warehouses},
			"warehouse names that clients may send; if empty, any name is accepted",
		},
		{
			"catalog.namespace-separator", "%1F",
			stringValue{&c.NamespaceSeparator, "text"},
			"URL-encoded separator between namespace levels in paths; %1F is always accepted too",
		},
	}
}

//nolint:funlen // a table
func (s *Settings) idempotencyKeys() []Key {
	i := &s.Idempotency
	return []Key{
		{"idempotency.enabled", "true", boolValue{&i.Enabled}, "apply each mutation that carries an Idempotency-Key only once"},
		{
			"idempotency.advertise", "true",
			boolValue{&s.advertise},
			"advertise the key lifetime in GET /v1/config so that clients send keys; set to false while only some nodes have idempotency.enabled",
		},
		{
			"idempotency.key-lifetime", "PT30M",
			durationValue{&i.KeyLifetime, time.Second, 366 * day},
			"how long clients may retry with a key, as advertised in GET /v1/config",
		},
		{
			"idempotency.lifetime-in-defaults", "false",
			boolValue{&i.LifetimeInDefaults},
			"also include the key lifetime in the defaults field of GET /v1/config",
		},
		{"idempotency.grace", "PT5M", durationValue{&i.Grace, time.Second, 366 * day}, "how long a record is kept beyond the key lifetime"},
		{
			"idempotency.store-type", StoreSQL,
			choiceValue{&i.StoreType, []string{StoreMemory, StoreSQL}},
			"where to store records: in a database or in process memory",
		},
		{
			"idempotency.max-entries", "10000",
			intValue{&i.MaxEntries, 1, 1 << 30},
			"maximum number of records in the in-memory store; one principal can use up to half",
		},
		{
			"idempotency.max-bytes", "256 MiB",
			sizeValue{&i.MaxBytes, 1 << 40},
			"maximum total size of responses in the in-memory store; one principal can use up to half",
		},
		{"idempotency.cleanup-interval", "PT5M", durationValue{&i.CleanupInterval, time.Second, day}, "how often expired records are deleted"},
		{
			"idempotency.sql.dsn", "",
			dsnValue{&i.SQL.DSN},
			"database for records: postgres://, mysql://, or sqlite: with a path; if empty, the catalog database",
		},
		{"idempotency.sql.user", "", stringValue{&i.SQL.User, "text"}, "database user; overrides the one in the DSN"},
		{
			"idempotency.sql.password", "",
			secretValue{&i.SQL.Password},
			"database password; overrides the one in the DSN; never shown or logged",
		},
		{"idempotency.sql.max-pool-size", "10", intValue{&i.SQL.MaxPoolSize, 1, 1 << 16}, "maximum number of database connections"},
		{
			"idempotency.wait-timeout", "PT2S",
			durationValue{&i.WaitTimeout, time.Millisecond, time.Hour},
			"how long a retry waits for the first attempt",
		},
		{
			"idempotency.lease", "PT30S",
			durationValue{&i.Lease, time.Second, day},
			"how long a key stays reserved after its node crashes, if idempotency.sql.dsn is set; " +
				"with records in the catalog database, the key is freed after about 4 seconds",
		},
		{
			"idempotency.execution-timeout", "PT60S",
			durationValue{&i.ExecutionTimeout, time.Millisecond, day},
			"how long a mutation may run, with or without a key, unless idempotency.enabled is false",
		},
		{
			"idempotency.in-progress-status", string(runtime.InProgressAuto),
			choiceValue{&i.InProgressStatus, toStrings(runtime.InProgressAuto, runtime.InProgress409, runtime.InProgress503)},
			"status returned to a retry while the first attempt is running; auto is 503",
		},
		{
			"idempotency.stale-key", string(runtime.StaleKeyExecute),
			choiceValue{&i.StaleKey, toStrings(runtime.StaleKeyExecute, runtime.StaleKeyReject)},
			"whether to execute or reject a request if its key is older than idempotency.key-lifetime plus idempotency.grace; " +
				"a rejected commit gets 500 (state unknown), and any other request 400",
		},
		{
			"idempotency.on-store-error", string(runtime.StoreErrorFail),
			choiceValue{&i.OnStoreError, toStrings(runtime.StoreErrorFail, runtime.StoreErrorBypass)},
			"what a keyed request does when the store is unavailable: fail with 503, or bypass the store and run unprotected",
		},
		{"idempotency.max-stored-body", "16 MiB", sizeValue{&i.MaxStoredBody, 1 << 30}, "maximum size of a response body stored for replay"},
		{
			"idempotency.max-stored-metadata", "1 MiB",
			sizeValue{&i.MaxStoredMetadata, 1 << 30},
			"maximum size of the table or view metadata stored for replay after a purge; " +
				"at most three quarters of idempotency.max-stored-body, and 32 KiB for a table's commit",
		},
		{"idempotency.any-uuid-version", "false", boolValue{&i.AnyUUIDVersion}, "accept any UUID as a key, not just a UUIDv7"},
	}
}

func toStrings[T ~string](values ...T) []string {
	converted := make([]string, len(values))
	for i, v := range values {
		converted[i] = string(v)
	}
	return converted
}
