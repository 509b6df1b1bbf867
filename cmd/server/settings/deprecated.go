package settings

// deprecatedKeys returns the settings that Load accepts but --help and "server config" omit. Each
// key's About text is its deprecation warning.
func (s *Settings) deprecatedKeys() []Key {
	return []Key{
		{"max-request-body", "", bothSizesValue{sizeValue{&s.Limits.Body, 1 << 30}, &s.Limits.LargeBody}, "use limits.body and limits.large-body"},
		{
			"idempotency.when-full", "",
			choiceValue{new(string), []string{"evict", "refuse"}},
			"nothing is evicted: a full in-memory store rejects new keys",
		},
	}
}

// bothSizesValue is a sizeValue that also sets a second field.
type bothSizesValue struct {
	sizeValue
	second *int64
}

func (v bothSizesValue) set(text string) error {
	err := v.sizeValue.set(text)
	*v.second = *v.to
	return err
}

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
