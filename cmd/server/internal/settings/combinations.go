package settings

import (
	"errors"
	"fmt"
	"regexp"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/files"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/store/sqlstore"
)

// locationPattern matches absolute paths, and URIs such as s3://bucket/path.
var locationPattern = regexp.MustCompile(`^(/|file:/|[A-Za-z][A-Za-z0-9+.-]*://[^/])`)

// checkCombinations validates settings that depend on each other. It returns an error if they
// conflict or if one of them would have no effect.
func (s *Settings) checkCombinations() error {
	var problems []error
	rejectIf := func(invalid bool, key, requirement string) {
		if invalid {
			problems = append(problems, fmt.Errorf("%s %s", key, requirement))
		}
	}
	s.checkDatabases(rejectIf)
	s.checkLocations(rejectIf)
	s.checkVending(rejectIf)
	i, a := &s.Idempotency, &s.Auth
	rejectIf(s.TLS.Cert != "" && s.TLS.Key == "", "tls.key", "is required with tls.cert")
	rejectIf(s.TLS.Key != "" && s.TLS.Cert == "", "tls.cert", "is required with tls.key")
	rejectIf(a.Type == AuthTokens && a.TokensFile == "" && a.ClientsFile == "", "auth.tokens-file", "or auth.clients-file is required with auth.type tokens")
	rejectIf(a.Type != AuthTokens && a.TokensFile != "", "auth.type", "must be tokens if auth.tokens-file is set")
	rejectIf(a.Type != AuthTokens && a.ClientsFile != "", "auth.type", "must be tokens if auth.clients-file is set")
	rejectIf(a.ClientsFile == "" && a.TokenKeyFile != "", "auth.clients-file", "is required with auth.token-key-file")
	rejectIf(a.ClientsFile != "" && a.TokenKeyFile == "", "auth.token-key-file", "is required with auth.clients-file, or a restart would "+
		"invalidate all tokens and engines could delete a table's files; create it with: (umask 077; openssl rand -hex 32 > token-key)")
	rejectIf(a.Type == AuthOIDC && a.OIDC.Issuer == "", "auth.oidc.issuer", "is required with auth.type oidc")
	rejectIf(a.Type == AuthOIDC && len(a.AcceptedAudiences()) == 0, "auth.oidc.audience", "or auth.oidc.audiences is required with auth.type oidc")
	rejectIf(a.Type == AuthOIDC && a.OIDC.PrincipalClaim == "", "auth.oidc.principal-claim", "must not be empty")
	rejectIf(a.Type != AuthOIDC && a.OIDC.Issuer+a.OIDC.Audience+a.Audiences+a.OIDC.JWKSURL != "", "auth.type", "must be oidc if any auth.oidc setting is set")
	rejectIf(i.Lease > i.KeyLifetime+i.Grace, "idempotency.lease", fmt.Sprintf(
		"must not be longer than idempotency.key-lifetime plus idempotency.grace; %s sets %s",
		s.origin("idempotency.lease"), runtime.FormatDuration(i.Lease)))
	rejectIf(catalog.CheckSeparator(s.Catalog.NamespaceSeparator) != nil, "catalog.namespace-separator", fmt.Sprintf(
		"must be URL-encoded and contain no letters, digits or slashes; %s sets %q",
		s.origin("catalog.namespace-separator"), s.Catalog.NamespaceSeparator))
	rejectIf(s.ShutdownDelay != nil && *s.ShutdownDelay >= s.ShutdownTimeout, "shutdown-delay", "must be shorter than shutdown-timeout, which includes it")
	if err := files.CheckProperties(s.Catalog.IO); err != nil {
		problems = append(problems, fmt.Errorf("catalog.io: %w", err))
	}
	rejectIf(s.DataFolder == "", "data-folder", "must not be empty")
	return errors.Join(problems...)
}

// checkDatabases validates the database settings.
func (s *Settings) checkDatabases(rejectIf func(invalid bool, key, requirement string)) {
	i := &s.Idempotency
	hasUser := func(s SQL) bool { return s.User+s.Password != "" }
	rejectIf(isSQLite(s.CatalogDSN()) && hasUser(s.Catalog.SQL), "catalog.dsn",
		"must be a PostgreSQL or MySQL DSN if catalog.user or catalog.password is set")
	if i.StoreType != StoreSQL {
		rejectIf(i.SQL.DSN != "" || hasUser(i.SQL), "idempotency.store-type", "must be sql if any idempotency.sql setting is set")
		return
	}
	rejectIf((i.SQL.DSN == "" || isSQLite(i.SQL.DSN)) && hasUser(i.SQL), "idempotency.sql.dsn",
		"must be a PostgreSQL or MySQL DSN if idempotency.sql.user or idempotency.sql.password is set")
}

// checkLocations validates the warehouse and the other allowed table locations.
func (s *Settings) checkLocations(rejectIf func(invalid bool, key, requirement string)) {
	const format = "must be an absolute path or a URI such as s3://bucket/path"
	if w := s.Catalog.Warehouse; w != "" {
		rejectIf(!locationPattern.MatchString(w) || files.NewStore(nil).AllowOnly(w) != nil, "catalog.warehouse", format)
	}
	for _, l := range s.Catalog.Locations {
		err := files.NewStore(nil).AllowOnly(l)
		rejectIf(err != nil, "catalog.locations", fmt.Sprintf("%s, or *: %v", format, err))
	}
}

func isSQLite(dsn string) bool {
	kind, err := sqlstore.DatabaseOf(dsn)
	return err == nil && kind == "sqlite"
}
