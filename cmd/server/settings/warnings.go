package settings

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
