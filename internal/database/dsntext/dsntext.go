// Package dsntext decides which parts of a DSN can be shown without showing its password.
package dsntext

import (
	"regexp"
	"strings"
)

const mask = "xxxxx"

var (
	keywordForm = regexp.MustCompile(`^\s*[a-z_]+\s*=`)
	knownScheme = regexp.MustCompile(`^(postgres|postgresql|mysql|mariadb):`)
	anyScheme   = regexp.MustCompile(`^[\w+:]+://`)

	// The groups of both forms are the scheme, the user, the password, the @, and the address with
	// the database. Neither form matches if an @ follows the host: the "host" may
	// then be a part of a password that is not percent-encoded.
	urlForm   = regexp.MustCompile(`^(\w+://)(?:([^:/?#=]*)(:[^/?#]*)?(@))?(` + address + `(?:,` + address + `)*(?:/[^@?#=]*)?)(?:[?#][^@]*)?$`)
	mysqlForm = regexp.MustCompile(`^()(?:([^:/]*)(:.*)?(@))?((?:[\w-]+\([^()@=]*\)|tcp|unix)?/[^@?/=]*)(?:\?[^@/]*)?$`)
)

const address = `(?:\[[\w:.%]+\]|[\pL\w.%-]*)(?::\d{0,5})?`

// IsKeywordForm reports whether a DSN has libpq's form "host=db user=u".
func IsKeywordForm(dsn string) bool {
	return keywordForm.MatchString(dsn) && !strings.Contains(dsn, "@tcp(") && !strings.Contains(dsn, "@unix(")
}

// Redact returns a DSN without its parameters and with a masked password. Of an ambiguous DSN and of
// the keyword form, it returns at most the kind of database.
func Redact(dsn string) string {
	switch groups := split(dsn); {
	case dsn == "" || isSQLite(dsn):
		path, _, _ := strings.Cut(dsn, "?")
		return path
	case IsKeywordForm(dsn):
		return "postgres:" + mask
	case groups == nil:
		return knownScheme.FindString(dsn) + mask
	default:
		if groups[3] != "" {
			groups[3] = ":" + mask
		}
		return strings.Join(groups[1:], "")
	}
}

// IsAmbiguous reports whether a driver could read a part of the password as a host or a database.
// The errors of the driver must then not be shown.
func IsAmbiguous(dsn string) bool { return !isSQLite(dsn) && !IsKeywordForm(dsn) && split(dsn) == nil }

func split(dsn string) []string {
	if anyScheme.MatchString(dsn) {
		return urlForm.FindStringSubmatch(dsn)
	}
	return mysqlForm.FindStringSubmatch(dsn)
}

func isSQLite(dsn string) bool {
	return dsn == ":memory:" || strings.HasPrefix(dsn, "sqlite:") || strings.HasPrefix(dsn, "file:")
}
