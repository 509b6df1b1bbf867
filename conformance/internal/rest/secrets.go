package rest

import (
	"regexp"
	"strings"

	"github.com/onceberg/onceberg/internal/secretname"
)

const (
	mask = "***"
	// minCredential is the length of the shortest credential to mask. A shorter text, such as "test", also occurs in
	// the parts of responses that the cases compare.
	minCredential = 10
)

// stringMember matches a JSON member with a string, without the closing quote, because a body may be incomplete.
var stringMember = regexp.MustCompile(`("([^"\\]+)"\s*:\s*")(?:[^"\\]|\\.)+`)

// MaskSettings hides the values of JSON members such as s3.secret-access-key, at any depth. The JSON may be invalid.
func MaskSettings(text string) string {
	return stringMember.ReplaceAllStringFunc(text, func(member string) string {
		if parts := stringMember.FindStringSubmatch(member); parts[2] != "next-page-token" && secretname.Matches(parts[2]) {
			return parts[1] + mask
		}
		return member
	})
}

// MaskCredentials hides the tester's tokens, client secrets and secret headers in a text.
func (s *Client) MaskCredentials(text string) string {
	credentials := []string{s.Token, s.Target.SecondToken}
	for _, o := range []*OAuth{s.Target.OAuth, s.Target.SecondOAuth} {
		if o != nil {
			credentials = append(credentials, o.ClientSecret)
		}
	}
	for name, values := range s.Target.Header {
		if secretname.Matches(name) {
			credentials = append(credentials, strings.Fields(strings.Join(values, " "))...)
		}
	}
	for _, credential := range credentials {
		if len(credential) >= minCredential {
			text = strings.ReplaceAll(text, credential, mask)
		}
	}
	return text
}
