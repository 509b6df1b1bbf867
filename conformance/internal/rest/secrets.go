package rest

import (
	"regexp"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/internal/wire/secretname"
)

const (
	mask = "***"
	// minCredential is the length of the shortest credential to mask. A shorter text, such as "test", also occurs in
	// the parts of responses that the cases compare.
	minCredential = 10
)

// stringField matches a JSON member with a string, without the closing quote, because a body may be incomplete.
var stringField = regexp.MustCompile(`("([^"\\]+)"\s*:\s*")(?:[^"\\]|\\.)+`)

// MaskSettings hides the values of JSON members such as s3.secret-access-key, at any depth. The JSON may be invalid.
func MaskSettings(text string) string {
	return stringField.ReplaceAllStringFunc(text, func(field string) string {
		if parts := stringField.FindStringSubmatch(field); parts[2] != "next-page-token" && secretname.Matches(parts[2]) {
			return parts[1] + mask
		}
		return field
	})
}

// MaskCredentials hides the tester's tokens, client secrets and secret headers in a text.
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
