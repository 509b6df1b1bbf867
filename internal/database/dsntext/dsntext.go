// Package dsntext makes DSNs safe to display. [Redact] masks the password, and [IsAmbiguous]
// detects DSNs whose password could leak through a driver's errors.
package dsntext

import (
	"regexp"
	"slices"
	"strings"
)

const mask = "xxxxx"

var (
	keywordForm = regexp.MustCompile(`^\s*[a-z_]+\s*=`)
	knownScheme = regexp.MustCompile(`^(postgres|postgresql|mysql|mariadb):`)
	anyScheme   = regexp.MustCompile(`^[\w+:]+://`)

	// Both forms capture the scheme, the user, the password, the @, and the address with the
	// database name. Neither matches if an @ follows the host, because the "host" may then be part
	// of a password that wasn't percent-encoded.
	urlForm   = regexp.MustCompile(`^(\w+://)(?:([^:/?#=]*)(:[^/?#]*)?(@))?(` + address + `(?:,` + address + `)*(?:/[^@?#=]*)?)(?:[?#][^@]*)?$`)
	mysqlForm = regexp.MustCompile(`^()(?:([^:/]*)(:.*)?(@))?((?:[\w-]+\([^()@=]*\)|tcp|unix)?/[^@?/=]*)(?:\?[^@/]*)?$`)
)

const address = `(?:\[[\w:.%]+\]|[\pL\w.%-]*)(?::\d{0,5})?`

// IsKeywordForm reports whether dsn is in libpq's keyword/value form, such as "host=db user=u".
func IsKeywordForm(dsn string) bool {
	return keywordForm.MatchString(dsn) && !strings.Contains(dsn, "@tcp(") && !strings.Contains(dsn, "@unix(")
}

// Redact returns dsn with its parameters removed and its password masked. For an ambiguous DSN or
// one in keyword form, it reveals at most the kind of database.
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

var (
	keywordPair = regexp.MustCompile(`(?s)[\w.]+\s*=\s*(?:'(?:[^'\\]|\\.)*'?|(?:[^\s\\]|\\.)*)`)
	addressPair = regexp.MustCompile(`^(?:host|hostaddr|port|dbname|database|service)\s*=\s*'?[\pL\w./:,%-]+'?$`)
)

// Describe is like Redact, but also reveals the parameters that select a PostgreSQL server and
// database.
func Describe(dsn string) string {
	mayBeSecret := func(pair string) bool { return !addressPair.MatchString(pair) }
	if IsKeywordForm(dsn) {
		return "postgres:" + strings.Join(slices.DeleteFunc(keywordPair.FindAllString(dsn, -1), mayBeSecret), " ")
	}
	_, query, _ := strings.Cut(dsn, "?")
	pairs := slices.DeleteFunc(strings.Split(query, "&"), mayBeSecret)
	if len(pairs) == 0 || !urlForm.MatchString(dsn) {
		return Redact(dsn)
	}
	return Redact(dsn) + "?" + strings.Join(pairs, "&")
}

// IsAmbiguous reports whether a driver could mistake part of the password for a host or database
// name, in which case the driver's errors must not be shown.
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
