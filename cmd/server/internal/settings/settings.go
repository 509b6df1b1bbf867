// Package settings loads the configuration of cmd/server.
//
// [Keys] is the table of all settings. It drives the flags, the environment variables, validation
// and the output of "server config".
//
// [Load] reads flags, environment variables and a YAML file, in decreasing order of precedence.
// Overridden values are validated too, so that no typo goes unnoticed.
package settings

import (
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/limits"
)

// Settings is a server's configuration. Load sets every field and makes file and directory paths
// absolute. [Keys] describes the fields.
type Settings struct {
	Listen            string
	AllowedHosts      []string
	ShutdownTimeout   time.Duration
	ShutdownDelay     *time.Duration // nil if the server chooses the delay
	AuditLog          bool
	Limits            limits.Limits
	MaxWork           int64
	CompressResponses bool
	TLS               struct{ Cert, Key string }
	Auth              Auth
	Log               struct{ Level, Format string }
	Tracing           struct{ Endpoint string }
	DataFolder        string
	Catalog           struct {
		SQL                SQL
		Warehouse          string
		IO                 map[string]string
		Locations          []string
		Warehouses         []string
		NamespaceSeparator string
	}
	Idempotency Idempotency
	Storage     Storage

	advertise     bool              // idempotency.advertise
	origins       map[string]string // the file, variable or flag that set each key
	repeatedFlags []string          // warnings about flags whose earlier values were discarded
	valueWarnings map[string]string // by key, for the value that took precedence
}

// AdvertisesKeys reports whether the server asks clients to send keys (idempotency.advertise).
func (s *Settings) AdvertisesKeys() bool { return s.advertise }

// DefaultShutdownDelay is the longest delay that the server uses if Settings.ShutdownDelay is nil.
const DefaultShutdownDelay = 5 * time.Second

// Idempotency holds the settings for requests with an Idempotency-Key.
type Idempotency struct {
	Enabled            bool
	KeyLifetime        time.Duration
	LifetimeInDefaults bool
	Grace              time.Duration
	StoreType          string
	MaxEntries         int
	MaxBytes           int64
	CleanupInterval    time.Duration
	SQL                SQL
	WaitTimeout        time.Duration
	Lease              time.Duration
	ExecutionTimeout   time.Duration
	InProgressStatus   string
	StaleKey           string
	OnStoreError       string
	MaxStoredBody      int64
	MaxStoredMetadata  int64
	AnyUUIDVersion     bool
}

// Auth holds the settings for package auth.
type Auth struct {
	Type                    string
	TokensFile, ClientsFile string
	TokenKeyFile            string
	TokenLifetime           time.Duration
	OIDC                    struct {
		Issuer, Audience, JWKSURL string
		ClockSkew                 time.Duration
		PrincipalClaim            string
	}
	// Audiences is the comma-separated value of auth.oidc.audiences.
	Audiences string
	// GroupsClaim is the value of auth.oidc.groups-claim.
	GroupsClaim string
	RulesFile   string
}

// AcceptedAudiences returns the names in auth.oidc.audience and auth.oidc.audiences. A token must
// have at least one of them.
func (a Auth) AcceptedAudiences() []string {
	names := []string{a.OIDC.Audience}
	for name := range strings.SplitSeq(a.Audiences, ",") {
		names = append(names, strings.TrimSpace(name))
	}
	return slices.DeleteFunc(names, func(name string) bool { return name == "" })
}

// SQL holds the settings for a database connection.
type SQL struct {
	DSN, User, Password string
	MaxPoolSize         int
}

// Values of the enumerated settings.
const (
	AuthNone    = "none"
	AuthTokens  = "tokens"
	AuthOIDC    = "oidc"
	LogText     = "text"
	LogJSON     = "json"
	StoreMemory = "in-memory"
	StoreSQL    = "sql"
)

// CatalogDSN returns the DSN of the catalog database, which defaults to a SQLite file in the data
// directory.
func (s *Settings) CatalogDSN() string {
	if s.Catalog.SQL.DSN != "" {
		return s.Catalog.SQL.DSN
	}
	return "sqlite:" + sqlitePathEscaper.Replace(filepath.Join(s.DataFolder, "catalog.db"))
}

// sqlitePathEscaper escapes the path characters that are special in a SQLite DSN.
var sqlitePathEscaper = strings.NewReplacer("%", "%25", "?", "%3f", "#", "%23")

// StoredMetadataLimit returns the effective idempotency.max-stored-metadata. The database is sized
// for idempotency.max-stored-body, and base64 makes stored metadata a third larger. 32 KiB fits in
// any database.
func (s *Settings) StoredMetadataLimit() int64 {
	capacity := max(s.Idempotency.MaxStoredBody/4*3, 32<<10)
	return min(s.Idempotency.MaxStoredMetadata, capacity)
}

// SharesDatabase reports whether idempotency records are stored in the catalog database, in which
// case a mutation and its record are written in one transaction.
func (s *Settings) SharesDatabase() bool {
	i := &s.Idempotency
	return i.Enabled && i.StoreType == StoreSQL && i.SQL.DSN == ""
}
