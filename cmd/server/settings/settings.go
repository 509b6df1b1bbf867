// Package settings reads the configuration of cmd/server.
//
// [Keys] is the table of all settings. It defines the flags, the environment variables, the
// validation and the output of "server config".
//
// A setting can be in a YAML file, in an environment variable and in a flag. The flag has the
// highest precedence, the file the lowest. Overridden values must be valid too, so that the server
// finds each typing error.
package settings

import (
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/onceberg/onceberg/cmd/server/catalog/limits"
)

// Settings is the configuration of a server. Load sets every field and makes the paths of
// files and folders absolute. [Keys] describes the fields.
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

	advertise bool              // idempotency.advertise
	origins   map[string]string // the file, variable or flag that has set a key
}

// AdvertisesKeys returns the setting idempotency.advertise: whether the server asks clients to send keys.
func (s *Settings) AdvertisesKeys() bool { return s.advertise }

// DefaultShutdownDelay is the longest delay that the server chooses if Settings.ShutdownDelay is nil.
const DefaultShutdownDelay = 5 * time.Second

// Idempotency has the settings for requests with an Idempotency-Key.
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
	AnyUUIDVersion     bool
}

// Auth has the settings of package auth.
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
	// Audiences is the setting auth.oidc.audiences, with commas between the names.
	Audiences string
	// GroupsClaim is the setting auth.oidc.groups-claim.
	GroupsClaim string
	RulesFile   string
}

// AcceptedAudiences returns the names in auth.oidc.audience and auth.oidc.audiences. A token needs one of them.
func (a Auth) AcceptedAudiences() []string {
	names := []string{a.OIDC.Audience}
	for name := range strings.SplitSeq(a.Audiences, ",") {
		names = append(names, strings.TrimSpace(name))
	}
	return slices.DeleteFunc(names, func(name string) bool { return name == "" })
}

// SQL has the settings of a database connection.
type SQL struct {
	DSN, User, Password string
	MaxPoolSize         int
}

// Values of settings with a fixed set of words.
const (
	AuthNone    = "none"
	AuthTokens  = "tokens"
	AuthOIDC    = "oidc"
	LogText     = "text"
	LogJSON     = "json"
	StoreMemory = "in-memory"
	StoreSQL    = "sql"
)

// CatalogDSN returns the DSN of the catalog's database. The default is an SQLite file in
// the data folder.
func (s *Settings) CatalogDSN() string {
	if s.Catalog.SQL.DSN != "" {
		return s.Catalog.SQL.DSN
	}
	return "sqlite:" + sqlitePathEscaper.Replace(filepath.Join(s.DataFolder, "catalog.db"))
}

// sqlitePathEscaper encodes the characters of a path that have a meaning in a DSN of SQLite.
var sqlitePathEscaper = strings.NewReplacer("%", "%25", "?", "%3f", "#", "%23")

// SharesDatabase reports whether the idempotency records are in the catalog's database.
// Then a mutation and its record are written in one transaction.
func (s *Settings) SharesDatabase() bool {
	i := &s.Idempotency
	return i.Enabled && i.StoreType == StoreSQL && i.SQL.DSN == ""
}
