package rest

import (
	"regexp"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/internal/wire/secretname"
)

const (
	mask = "***"
	// minCredential is the minimum length of a credential to mask. Shorter strings, such as "test",
	// also occur in the parts of responses that cases compare.
	minCredential = 10
)

// stringField matches a JSON field with a string value. It omits the closing quote, because the
// body may be truncated.
var stringField = regexp.MustCompile(`("([^"\\]+)"\s*:\s*")(?:[^"\\]|\\.)+`)

// MaskSettings masks the values of secret JSON fields such as s3.secret-access-key, at any depth.
// The JSON need not be valid.
func MaskSettings(text string) string {
	return stringField.ReplaceAllStringFunc(text, func(field string) string {
		if parts := stringField.FindStringSubmatch(field); parts[2] != "next-page-token" && secretname.Matches(parts[2]) {
			return parts[1] + mask
		}
		return field
	})
}

// MaskCredentials masks the user's tokens, client secrets and secret header values in text.
func (s *Client) MaskCredentials(text string) string {
	credentials := slices.Concat(s.first.allTokens(), s.second.allTokens(), s.Target.OAuth.secrets(), s.Target.SecondOAuth.secrets())
	if v := s.Target.SigV4; v != nil {
		credentials = append(credentials, v.SecretAccessKey, v.SessionToken)
	}
	for name, values := range s.Target.Header {
		if secretname.Matches(name) {
			credentials = append(credentials, strings.Fields(strings.Join(values, " "))...)
		}
	}
	return maskAll(text, credentials)
}

func maskAll(text string, credentials []string) string {
	for _, credential := range credentials {
		if len(credential) >= minCredential {
			text = strings.ReplaceAll(text, credential, mask)
		}
	}
	return text
}
