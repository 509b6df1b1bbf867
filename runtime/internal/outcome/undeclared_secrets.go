package outcome

import (
	"bytes"
	"encoding/json"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/onceberg/onceberg/internal/wire/jsonread"
	"github.com/onceberg/onceberg/internal/wire/secretname"
)

// This file finds secrets that no spec declares. Users put credentials in properties, and a server
// may send fields that are newer than the spec its code was generated from.

// undeclaredSecrets returns the signed URLs in a body, and settings with names like
// s3.secret-access-key. If isIceberg is true, it also returns the secrets in the fields that
// Iceberg uses for settings and credentials, whose names mean other things in other APIs.
func undeclaredSecrets(body []byte, isIceberg bool) []Secret {
	// Plain text and XML have no field to remove, so the whole body is secret.
	if bytes.ContainsAny(body, "?%") && !json.Valid(body) && secretname.HasSignedURL(body) {
		return []Secret{{Pointer: ""}}
	}
	s := secretScan{json: jsonread.NewLenient(body), isIceberg: isIceberg}
	for s.json.Peek() != 0 { // the body may be newline-delimited JSON
		s.value()
	}
	return s.found
}

// secretScan collects a body's undeclared secrets in a single pass.
type secretScan struct {
	json      jsonread.Reader
	isIceberg bool
	path      [][]byte // the names and indexes that lead to the current value
	found     []Secret
}

// value reads the next value.
func (s *secretScan) value() {
	switch s.json.Peek() {
	case '{':
		isSettings := s.isIceberg && len(s.path) > 0 && slices.Contains([]string{"config", "properties", "headers"}, string(s.path[len(s.path)-1]))
		for more := s.json.Open('}'); more; more = s.json.More('}') {
			s.child(s.json.Name(), isSettings)
		}
	case '[':
		index := make([]byte, 0, 8) // the other elements may be ordinary data
		var i int64
		for more := s.json.Open(']'); more; more = s.json.More(']') {
			s.child(strconv.AppendInt(index, i, 10), false)
			i++
		}
	case '"':
		if secretname.HasSignedURL(s.json.Text()) {
			s.add()
		}
	default:
		s.json.Skip()
	}
}

// child reads the value of a field or element. isSetting is true within a settings map.
func (s *secretScan) child(name []byte, isSetting bool) {
	s.path = append(s.path, name)
	if s.isSecret(name, isSetting) {
		s.add()
		s.json.Skip()
	} else {
		s.value()
	}
	s.path = s.path[:len(s.path)-1]
}

// isSecret reports whether the entire next value is a secret, without consuming it.
func (s *secretScan) isSecret(name []byte, isSetting bool) bool {
	next := s.json // reading from a copy does not advance s.json
	isText := next.Peek() == '"'
	// In a settings map, any value except a boolean may be a secret. Elsewhere, only a string with
	// a setting's name can be.
	mayBeSecretSetting := isSetting && !slices.Contains([]byte{'t', 'f'}, next.Peek())
	if isText && !isSetting {
		mayBeSecretSetting = secretname.IsSetting(name)
	}
	if mayBeSecretSetting {
		if secretname.Matches(string(name)) {
			return true
		}
		return isText && secretname.InURL(string(next.Text()))
	}

	if !s.isIceberg {
		return slices.ContainsFunc(s.path, isConfig) && isSecretInConfig(name, next)
	}
	if isText && len(s.path) == 1 && string(name) == "config" { // can't be split into settings
		return true
	}
	return IsCredentialsName(string(name)) && !slices.Contains([]string{"null", "true", "false", "[]", "{}"}, string(next.Value()))
}

// isConfig reports whether a field is likely to hold settings that its spec doesn't list.
func isConfig(name []byte) bool {
	return bytes.EqualFold(name, []byte("config")) || bytes.EqualFold(name, []byte("configs"))
}

// plainSetting matches the names of settings that only concern a secret, or a language model's tokens.
var plainSetting = regexp.MustCompile(`(?i)(timeout|ttl|policy|type|mode|name|length|limit|count|enabled|` +
	`tokeni[sz]er|max\w*tokens|(bos|eos|pad)_token)$`)

// isSecretInConfig reports whether a value within another API's config looks like a secret.
func isSecretInConfig(name []byte, value jsonread.Reader) bool {
	kind := value.Peek()
	if kind != '"' && kind != '{' && kind != '[' {
		return false
	}
	isNamed := secretname.Matches(string(name)) && !plainSetting.Match(name)
	if isNamed || kind != '"' {
		return isNamed
	}
	text := string(value.Text())
	return secretname.InURL(text) || (isConfig(name) && secretname.Matches(text)) // a whole file of settings
}

// add records the current value as a secret.
func (s *secretScan) add() {
	var pointer strings.Builder
	for _, name := range s.path {
		pointer.WriteString("/" + jsonread.EscapePointerToken(string(name)))
	}
	s.found = append(s.found, Secret{Pointer: pointer.String()})
}

// IsCredentialsName reports whether a field has a name like storage-credentials.
func IsCredentialsName(name string) bool { return strings.HasSuffix(name, "-credentials") }
