package outcome

import (
	"bytes"
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"github.com/onceberg/onceberg/internal/jsonread"
	"github.com/onceberg/onceberg/internal/wire/secretname"
)

// This file finds the secrets of a response that no spec declares. Users put credentials into properties,
// and a server may send members that are newer than the spec of its generated code.

// undeclaredSecrets returns the signed URLs in a body, and the settings with names such as s3.secret-access-key.
// If isIceberg is true, it also returns the secrets in the members that Iceberg uses for settings and
// credentials. In other APIs, members with these names have other meanings.
func undeclaredSecrets(body []byte, isIceberg bool) []Secret {
	if bytes.ContainsAny(body, "?%") && !json.Valid(body) && secretname.HasSignedURL(body) { // text or XML has no member to remove
		return []Secret{{Pointer: ""}}
	}
	s := secretScan{json: jsonread.NewLenient(body), isIceberg: isIceberg}
	for s.json.Peek() != 0 { // a body may have one value on each line
		s.value()
	}
	return s.found
}

// secretScan reads a body once, and collects its undeclared secrets.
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

// child reads the value of a member or an element. isSetting is true in a map of settings.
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

// isSecret reports whether the next value is a secret as a whole. It does not read the value.
func (s *secretScan) isSecret(name []byte, isSetting bool) bool {
	next := s.json // reading from a copy does not advance s.json
	isText := next.Peek() == '"'
	// In a map of settings, each value but a boolean may be a secret. Elsewhere, only a text with the name of a setting may be.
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
		return false
	}
	if isText && len(s.path) == 1 && string(name) == "config" { // its settings cannot be told apart
		return true
	}
	return IsCredentialsName(string(name)) && !slices.Contains([]string{"null", "true", "false", "[]", "{}"}, string(next.Value()))
}

// add records the current value as a secret.
func (s *secretScan) add() {
	var pointer strings.Builder
	for _, name := range s.path {
		pointer.WriteString("/" + jsonread.EscapePointerToken(string(name)))
	}
	s.found = append(s.found, Secret{Pointer: pointer.String()})
}

// IsCredentialsName reports whether a member has a name such as storage-credentials.
func IsCredentialsName(name string) bool { return strings.HasSuffix(name, "-credentials") }
