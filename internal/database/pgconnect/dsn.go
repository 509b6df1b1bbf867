package pgconnect

import (
	"errors"
	"net"
	"net/url"
	"os"
	"regexp"
	"strings"
)

// parameters holds the values of a DSN, keyed by libpq keyword.
type parameters map[string]string

var (
	errURLSyntax     = errors.New("cannot parse the PostgreSQL DSN; are special characters in the password percent-encoded?")
	errKeywordSyntax = errors.New("cannot parse the PostgreSQL DSN; are empty values and values with spaces in single quotes?")
)

// parseDSN parses a DSN in URL or keyword/value form. pgx's parser won't do, because it doesn't
// reveal which parameters were set, and it rejects URLs that pgdriver accepts.
func parseDSN(dsn string) (parameters, error) {
	scheme, rest, _ := strings.Cut(dsn, ":")
	if scheme != "postgres" && scheme != "postgresql" {
		return parseKeywords(dsn)
	}
	rest, ok := strings.CutPrefix(rest, "//")
	if !ok && rest != "" {
		return nil, errURLSyntax
	}
	p, err := parseURL(rest)
	if err != nil {
		return nil, errURLSyntax
	}
	p.applyPgdriverRules()
	return p, nil
}

var (
	keywordAndValue = regexp.MustCompile(`(?s)^([\w.]+)\s*=\s*(?:'((?:[^'\\]|\\.)*)'|((?:[^\s\\]|\\.)*))\s*`)
	escapeSequence  = regexp.MustCompile(`(?s)\\(.)`)
)

func parseKeywords(dsn string) (parameters, error) {
	p := parameters{}
	for dsn = strings.TrimLeft(dsn, " \t\r\n"); dsn != ""; {
		m := keywordAndValue.FindStringSubmatch(dsn)
		if m == nil || strings.HasPrefix(m[3], "'") {
			return nil, errKeywordSyntax
		}
		p.set(m[1], escapeSequence.ReplaceAllString(m[2]+m[3], "$1"))
		dsn = dsn[len(m[0]):]
	}
	return p, nil
}

// parseURL parses the part of a URL after "//". url.Parse can't handle multiple hosts or a socket
// directory.
func parseURL(text string) (parameters, error) {
	text, _, _ = strings.Cut(text, "#")
	text, query, _ := strings.Cut(text, "?")
	authority, database, _ := strings.Cut(text, "/")
	at := strings.LastIndex(authority, "@")
	user, password, _ := strings.Cut(authority[:max(at, 0)], ":")
	var hosts, ports []string
	for address := range strings.SplitSeq(authority[at+1:], ",") {
		host, port, err := net.SplitHostPort(address)
		if err != nil {
			if strings.Contains(address, ":") && !strings.HasSuffix(address, "]") {
				return nil, err
			}
			host = strings.Trim(address, "[]")
		}
		if strings.Trim(port, "0123456789") != "" {
			return nil, errURLSyntax
		}
		hosts, ports = append(hosts, host), append(ports, port)
	}
	p := parameters{}
	p.set("user", user)
	p.set("password", password)
	p.set("dbname", database)
	p.set("host", strings.Join(hosts, ","))
	p.set("port", strings.Join(ports, ","))
	for pair := range strings.SplitSeq(query, "&") {
		name, value, _ := strings.Cut(pair, "=")
		if !strings.HasSuffix(name, "password") { // pgdriver reads "+" as a space, libpq does not
			value = strings.ReplaceAll(value, "+", " ")
		}
		p.set(name, value)
	}
	for name, value := range p {
		var err error
		if p[name], err = url.PathUnescape(value); err != nil || !keyword.MatchString(name) {
			return nil, errURLSyntax
		}
	}
	return p, nil
}

var keyword = regexp.MustCompile(`^[\w.]+$`)

// applyPgdriverRules interprets a URL as pgdriver does wherever libpq differs. Most importantly, a
// URL without sslmode requires TLS.
func (p parameters) applyPgdriverRules() {
	if dir, port, ok := strings.Cut(p["host"], "/.s.PGSQL."); ok {
		p["host"], p["port"] = dir, port
	} else if host, port, err := net.SplitHostPort(p["host"]); err == nil && !strings.HasPrefix(host, "/") {
		p["host"], p["port"] = host, port
	}
	if p["sslmode"] == "allow" {
		p["sslmode"] = "prefer"
	}
	if schema := p["search_path"]; schema != "" && !strings.ContainsAny(schema, `,"`) {
		p["search_path"] = `"` + schema + `"` // preserve case
	}
	if p.get("service", "PGSERVICE") != "" {
		return // the defaults would override the service file
	}
	for _, d := range []struct{ name, variable, value string }{
		{"host", "PGHOST", "localhost"},
		{"user", "PGUSER", "postgres"},
		{"dbname", "PGDATABASE", "postgres"},
		{"sslmode", "PGSSLMODE", "require"},
	} {
		if p.get(d.name, d.variable) == "" {
			p[d.name] = d.value
		}
	}
}

// set sets a parameter, unless the value is empty.
func (p parameters) set(name, value string) {
	switch {
	case value == "":
	case name == "database":
		p["dbname"] = value
	case name == "ssl" && value == "true": // JDBC's form, which libpq accepts
		p["sslmode"] = "require"
	default:
		p[name] = value
	}
}

// get returns the named parameter, falling back to an environment variable. variable may be empty.
func (p parameters) get(name, variable string) string {
	if value, ok := p[name]; ok {
		return value
	}
	return os.Getenv(variable)
}

// take is like get, but also removes the parameter.
func (p parameters) take(name, variable string) string {
	defer delete(p, name)
	return p.get(name, variable)
}

// keywordDSN formats the parameters in keyword/value form.
func (p parameters) keywordDSN() string {
	var dsn strings.Builder
	escaper := strings.NewReplacer(`\`, `\\`, `'`, `\'`)
	for name, value := range p {
		dsn.WriteString(name + "='" + escaper.Replace(value) + "' ")
	}
	return dsn.String()
}
