package settings

import (
	"maps"
	"slices"
	"strings"

	"github.com/spf13/pflag"
)

// Warnings describes settings that are valid but probably unintended.
func (s *Settings) Warnings() []string {
	warnings := slices.Clone(s.repeatedFlags)
	for _, name := range slices.Sorted(maps.Keys(s.valueWarnings)) {
		warnings = append(warnings, s.valueWarnings[name])
	}
	if s.Auth.RulesFile != "" && s.Auth.Type == AuthNone {
		warnings = append(warnings, `auth.rules-file is set without auth.type: requests have no principal, `+
			`so only rules for the principal "*" apply, and they apply to everyone; set auth.type to tokens or oidc`)
	}
	isChosen := s.origin("idempotency.max-stored-metadata") != defaultOrigin
	if limit := s.StoredMetadataLimit(); isChosen && limit < s.Idempotency.MaxStoredMetadata {
		warnings = append(warnings, "idempotency.max-stored-metadata is reduced to "+sizeValue{to: &limit}.String()+
			" because it exceeds three quarters of idempotency.max-stored-body; raise that setting too")
	}
	return append(warnings, s.storageWarnings()...)
}

// repeatedFlagWarnings describes the list flags that were given more than once. It omits the values,
// which may be secrets.
func repeatedFlagWarnings(flags *pflag.FlagSet) (warnings []string) {
	if flags == nil {
		return nil
	}
	flags.Visit(func(f *pflag.Flag) {
		if value, ok := f.Value.(*flagText); ok && value.isList && value.uses > 1 {
			warnings = append(warnings, "--"+f.Name+" is repeated, and only the last one applies; pass it once and separate the values with commas")
		}
	})
	return warnings
}

const tildeWarning = " starts with ~, which is not expanded to a home directory; use an absolute path"

// noteTilde updates key's warning for its new value.
func (s *Settings) noteTilde(key Key, value sourceText) {
	if startsWithTilde(key.ValueFormat(), value.text) {
		s.valueWarnings[key.Name] = "the path in " + key.Name + " (set by " + value.origin + ")" + tildeWarning
	} else {
		delete(s.valueWarnings, key.Name)
	}
}

// startsWithTilde reports whether a setting's text contains a path that starts with "~".
func startsWithTilde(format, text string) bool {
	if format == "DSN" {
		return strings.HasPrefix(text, "sqlite:~") || strings.HasPrefix(text, "file:~")
	}
	return (format == "file" || format == "folder") && strings.HasPrefix(text, "~")
}
