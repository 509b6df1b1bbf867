package redact

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/onceberg/onceberg/internal/wire/jsonread"
	"github.com/onceberg/onceberg/internal/wire/secretname"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/jsoncodec"
)

// Secret is a part of a body that must not be stored. runtime.Secret is converted to it, so their
// fields must match.
type Secret struct {
	// Pointer is a JSON pointer in which "*" matches any field or element, and "**" matches any
	// number of segments.
	Pointer string
	// Entries is true if the value is a settings map from which only the secret entries are
	// removed.
	Entries bool
}

// Path returns the pointer's unescaped segments. There is always at least one.
func (s Secret) Path() []string {
	path := strings.Split(strings.TrimPrefix(s.Pointer, "/"), "/")
	for i, segment := range path {
		path[i] = jsonread.UnescapePointerToken(segment)
	}
	return path
}

// HasSecret reports whether body contains any of secrets.
func HasSecret(body []byte, secrets []Secret) bool {
	if len(secrets) == 0 {
		return false
	}
	safe, _ := RemoveSecrets(body, secrets)
	return !slices.Equal(safe, body)
}

// RemoveSecrets returns a JSON body with secrets removed. It returns false if the body is not JSON,
// or is a kind of value that the pointers can't address. Such a body must not be stored.
func RemoveSecrets(body []byte, secrets []Secret) (safe []byte, ok bool) {
	// Fields that no pointer enters, such as a table's metadata, are not decoded.
	text, untouched := body, httpmsg.SplitObject(body)
	if untouched != nil {
		text = takeFields(untouched, secrets).Text()
	}
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	var value any
	if err := decoder.Decode(&value); err != nil {
		return nil, false
	}
	hasTrailingText := len(bytes.TrimSpace(text[decoder.InputOffset():])) > 0
	if hasTrailingText || !canLocate(secrets, value) {
		return nil, false
	}

	removed := false
	for _, secret := range secrets {
		removed = removeSecret(value, secret.Path(), secret.Entries) || removed
	}
	if !removed {
		return body, true
	}
	safe, err := jsoncodec.Marshal(value)
	if len(untouched) > 0 {
		maps.Copy(untouched, httpmsg.SplitObject(safe))
		safe = untouched.Text()
	}
	return safe, err == nil
}

// takeFields moves the fields that secrets can match from body to the result.
func takeFields(body httpmsg.Object, secrets []Secret) httpmsg.Object {
	isFirst := map[string]bool{}
	for _, secret := range secrets {
		isFirst[secret.Path()[0]] = true
	}
	taken := httpmsg.Object{}
	for name, value := range body {
		if isFirst[name] || isFirst["*"] || isFirst["**"] {
			taken[name] = value
			delete(body, name)
		}
	}
	return taken
}

// canLocate reports whether the pointers in secrets can address a decoded body of this type.
func canLocate(secrets []Secret, body any) bool {
	switch body.(type) {
	case string:
		return false
	case []any:
		return slices.ContainsFunc(secrets, func(s Secret) bool {
			_, err := strconv.Atoi(s.Path()[0])
			return err == nil || strings.HasPrefix(s.Pointer, "/*")
		})
	}
	return true
}

// removeSecret removes the value at path from an object, or sets it to null in an array. If entries
// is true, it removes only the settings within that value that contain a secret.
func removeSecret(value any, path []string, entries bool) (removed bool) {
	if path[0] == "**" && len(path) > 1 {
		removed = removeSecret(value, path[1:], entries)
		path = append([]string{"*"}, path...)
	}
	switch value := value.(type) {
	case map[string]any:
		if path[0] != "*" {
			return removeFromChild(value[path[0]], path[1:], entries, func() { delete(value, path[0]) }) || removed
		}
		for name, child := range value {
			removed = removeFromChild(child, path[1:], entries, func() { delete(value, name) }) || removed
		}
	case []any:
		elements := elementsAt(value, path[0])
		for i, child := range elements {
			removed = removeFromChild(child, path[1:], entries, func() { elements[i] = nil }) || removed
		}
	}
	return removed
}

// elementsAt returns the elements that match a pointer segment.
func elementsAt(array []any, segment string) []any {
	if segment == "*" {
		return array
	}
	if i, err := strconv.Atoi(segment); err == nil && i >= 0 && i < len(array) {
		return array[i : i+1]
	}
	return nil
}

// removeFromChild continues removeSecret in a field or element that matched a path segment. rest is
// the remaining path, and remove deletes the child itself.
func removeFromChild(child any, rest []string, entries bool, remove func()) (removed bool) {
	settings, isObject := child.(map[string]any)
	switch {
	case len(rest) > 0:
		return removeSecret(child, rest, entries)
	case isEmpty(child):
		return false
	case !entries || !isObject:
		remove()
		return true
	}
	for name, setting := range settings {
		if text, _ := setting.(string); secretname.Matches(name) || secretname.InURL(text) {
			delete(settings, name)
			removed = true
		}
	}
	return removed
}

// isEmpty reports whether a decoded value is one that a server sends for an unset field.
func isEmpty(value any) bool {
	switch value := value.(type) {
	case []any:
		return len(value) == 0
	case map[string]any:
		return len(value) == 0
	}
	return value == nil || value == ""
}
