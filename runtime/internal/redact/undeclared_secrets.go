package redact

import (
	"bytes"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/onceberg/onceberg/internal/wire/jsonread"
	"github.com/onceberg/onceberg/internal/wire/secretname"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
)

// This file finds secrets that no spec declares. Users put credentials in properties, and a server
// may send fields that are newer than the spec its code was generated from.

// undeclaredSecrets returns the signed URLs in a body, and settings with names like
// s3.secret-access-key. If p.UsesIcebergNames is true, it also returns the secrets in the fields that
// Iceberg uses for settings and credentials, whose names mean other things in non-Iceberg APIs. If
// field is not empty, body is the value of that field of a response. s has only its options set.
func (p *Policy) undeclaredSecrets(s secretScan, field string, body []byte) []Secret {
	s.policy, s.json, s.path = p, jsonread.NewStandard(body), make([][]byte, 0, 8)
	if field == "" {
		s.value()
	} else {
		s.child([]byte(field), false)
	}
	if s.json.Done() {
		return s.found
	}
	clear(s.fields)
	s.fields, s.found = nil, nil
	if field != "" { // invalid JSON may extend beyond its field
		return p.undeclaredSecrets(s, "", httpmsg.Object{field: body}.Text())
	}

	// Plain text and XML have no field to remove, so the whole body is secret.
	if secretname.HasSignedURL(body) {
		return []Secret{{Pointer: ""}}
	}
	if !p.UsesIcebergNames && formStart.Match(body) && s.hasSecretParameter("?"+string(body)) {
		return []Secret{{Pointer: ""}}
	}
	s.json = jsonread.NewLenient(body)
	for s.json.Peek() != 0 { // the body may be newline-delimited JSON
		s.value()
	}
	return s.found
}

// formStart matches the beginning of a URL-encoded form.
var formStart = regexp.MustCompile(`^[\w.%\[\]-]{1,100}=`)

// secretScan collects a body's undeclared secrets in a single pass.
type secretScan struct {
	// These two are options.
	isError bool
	fields  httpmsg.Object // if not nil, it receives the fields of a valid object

	policy *Policy
	json   jsonread.Reader
	path   [][]byte // the names and indexes that lead to the current value
	found  []Secret
}

// value reads the next value.
func (s *secretScan) value() {
	switch s.json.Peek() {
	case '{':
		isSettings := s.policy.UsesIcebergNames && len(s.path) > 0 && secretname.IsSettingsMap(string(s.path[len(s.path)-1]))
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
	start, isTopLevel := s.json.Offset(), len(s.path) == 1
	switch {
	case isTopLevel && s.policy.HidesSettings && string(name) == "labels":
		s.json.Skip()
	case s.isSecret(name, isSetting):
		s.add()
		s.json.Skip()
	default:
		s.value()
	}
	if isTopLevel && s.fields != nil {
		s.fields[string(name)] = bytes.TrimSpace(s.json.Since(start))
	}
	s.path = s.path[:len(s.path)-1]
}

// isSecret reports whether the entire next value is a secret, without consuming it.
func (s *secretScan) isSecret(name []byte, isSetting bool) bool {
	kind := s.json.Peek()
	isText := kind == '"'
	// In a settings map, any value except a boolean may be a secret. Elsewhere, only a string with
	// a setting's name can be.
	mayBeSecretSetting := isSetting && kind != 't' && kind != 'f'
	if isText && !isSetting {
		mayBeSecretSetting = secretname.IsSetting(name)
	}
	if mayBeSecretSetting {
		next := s.json // reading from a copy does not advance s.json
		return secretname.Matches(string(name)) || (isText && secretname.InURL(string(next.Text())))
	}

	switch {
	case !s.policy.UsesIcebergNames:
		return s.isNonIcebergSecret(name, s.json)
	case isText && len(s.path) == 1 && string(name) == "config": // can't be split into settings
		return true
	case secretname.IsCredentialsField(string(name)):
		next := s.json
		return !slices.Contains([]string{"null", "true", "false", "[]", "{}"}, string(next.Value()))
	}
	return false
}

// minSecretLength is the length below which a value is rarely a secret.
const minSecretLength = 8

// isNonIcebergSecret reports whether a setting, a string or a list's string looks like a secret.
func (s *secretScan) isNonIcebergSecret(name []byte, value jsonread.Reader) bool {
	if slices.ContainsFunc(s.path, secretname.IsNonIcebergConfig) && isSecretInConfig(name, value) {
		return true
	}
	if value.Peek() != '[' {
		return value.Peek() == '"' && s.isSecretText(name, value.Text())
	}
	for more := value.Open(']'); more && value.Peek() == '"'; more = value.More(']') {
		if s.isSecretText(name, value.Text()) {
			return true
		}
	}
	return false
}

var (
	wordText   = regexp.MustCompile(`^([a-z_.-]+|[A-Z_.-]+|([A-Z]?[a-z]{2,})+\.?)$`)
	maskedText = regexp.MustCompile(`(?i)\*{4}|•{4}|^\W?redacted\W?$`)
)

// isSecretText reports whether text is named like a secret, or is a URL that has one.
func (s *secretScan) isSecretText(name, text []byte) bool {
	if len(text) >= minSecretLength && secretname.IsProperty(name) {
		return s.isSecretValue(name, text)
	}
	if secretname.HasURLWithPassword(text) {
		return !maskedText.Match(text)
	}
	isLink := bytes.HasPrefix(text, []byte("/")) || bytes.Contains(text, []byte("://"))
	return isLink && bytes.IndexByte(text, '=') >= 0 && s.hasSecretParameter(string(text))
}

// hasSecretParameter reports whether a URL has a parameter that would be a secret as a field, as in
// an invitation's link.
func (s *secretScan) hasSecretParameter(address string) bool {
	for name, value := range secretname.URLParameters(address) {
		if len(value) >= minSecretLength && secretname.IsProperty([]byte(name)) && s.isSecretValue([]byte(name), []byte(value)) {
			return true
		}
	}
	return false
}

// isSecretValue reports whether a value that is named like a secret is one. It spares a masked value,
// an enum such as {"token": "ethereum"}, and an error's {"password": "is too short"}.
func (s *secretScan) isSecretValue(name, text []byte) bool {
	mayBeEnum := s.isError || (len(text) < secretname.MinTokenLength && bytes.Contains(bytes.ToLower(name), []byte("token")))
	isMessage := s.isError && bytes.ContainsFunc(text, isProse) && !secretname.HasURLWithPassword(text)
	return !isMessage && !maskedText.Match(text) && (!mayBeEnum || !wordText.Match(text))
}

func isProse(r rune) bool { return r == ' ' || r > unicode.MaxASCII }

// isSecretInConfig reports whether a value within a non-Iceberg API's config looks like a secret.
// Settings have many more names for one than other properties do.
func isSecretInConfig(name []byte, value jsonread.Reader) bool {
	kind := value.Peek()
	if kind != '"' && kind != '{' && kind != '[' {
		return false
	}
	isNamed := secretname.Matches(string(name)) && !secretname.IsPlainSetting(name)
	if kind != '"' {
		return isNamed
	}
	text := value.Text()
	isWholeFile := secretname.IsNonIcebergConfig(name) && secretname.Matches(string(text))
	return (isNamed || isWholeFile || secretname.InURL(string(text))) && !maskedText.Match(text)
}

// add records the current value as a secret.
func (s *secretScan) add() {
	var pointer strings.Builder
	for _, name := range s.path {
		pointer.WriteString("/" + jsonread.EscapePointerToken(string(name)))
	}
	s.found = append(s.found, Secret{Pointer: pointer.String()})
}
