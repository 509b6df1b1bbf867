package settings

import (
	"maps"
	"slices"
	"strings"
)

// Warnings describes settings that are valid but deprecated or probably unintended.
func (s *Settings) Warnings() []string {
	var warnings []string
	for _, key := range s.deprecatedKeys() {
		if origin := s.origin(key.Name); origin != defaultOrigin {
			warnings = append(warnings, key.Name+" (set by "+origin+") is deprecated; "+key.About)
		}
	}
	for _, name := range s.repeatedFlags { // the values may be secrets
		warnings = append(warnings, "--"+name+" is repeated, and only the last one applies; pass it once and separate the values with commas")
	}
	for _, name := range slices.Sorted(maps.Keys(s.valueWarnings)) {
		warnings = append(warnings, s.valueWarnings[name])
	}
	if s.Auth.RulesFile != "" && s.Auth.Type == AuthNone {
		warnings = append(warnings, `auth.rules-file is set without auth.type: requests have no principal, `+
			`so only rules for the principal "*" apply, and they apply to everyone; set auth.type to tokens or oidc`)
	}
	if s.Auth.ClientsFile != "" && s.Auth.TokenKeyFile == "" {
		warnings = append(warnings, "auth.clients-file is set without auth.token-key-file: a restart invalidates all issued tokens, "+
			`so a retry after a restart gets "state unknown", and engines such as ClickHouse and DuckDB can then delete a table's files; `+
			"set auth.token-key-file to a file that contains a random key")
	}
	return append(warnings, s.storageWarnings()...)
}

const tildeWarning = " starts with ~, which is not expanded to a home directory; use an absolute path"

// noteValue updates key's warning after current has replaced previous. Templates and shells turn an
// unset variable into an empty value, which overrides like any other.
func (s *Settings) noteValue(key Key, previous, current sourceText) {
	isEmpty := strings.TrimSpace(current.text) == "" || key.value.String() == ""
	switch {
	case startsWithTilde(key.ValueFormat(), current.text):
		s.valueWarnings[key.Name] = "the path in " + key.Name + " (set by " + current.origin + ")" + tildeWarning
	case !isEmpty, strings.HasPrefix(current.origin, "--tls."): // empty flags are the documented way to turn off TLS
		delete(s.valueWarnings, key.Name)
	case previous.text != "" && previous.origin != defaultOrigin:
		s.valueWarnings[key.Name] = current.origin + " is empty, which clears " + key.Name +
			" (set by " + previous.origin + "); remove one of the two"
	}
}

// startsWithTilde reports whether a setting's text contains a path that starts with "~".
func startsWithTilde(format, text string) bool {
	if format == "DSN" {
		return strings.HasPrefix(text, "sqlite:~") || strings.HasPrefix(text, "file:~")
	}
	return (format == "file" || format == "folder") && strings.HasPrefix(text, "~")
}
