package runtime

import (
	"bytes"
	"encoding/json"
	"strings"

	"github.com/onceberg/onceberg/internal/secretname"
	"github.com/onceberg/onceberg/runtime/jsoncodec"
)

// removeSecrets returns a JSON body without the fields in secrets. It returns false if the body is
// not a JSON object. Such a body must not be stored.
func removeSecrets(body []byte, secrets []Secret) (safe []byte, ok bool) {
	decoder := json.NewDecoder(bytes.NewReader(body))
	decoder.UseNumber()
	var object map[string]any
	if decoder.Decode(&object) != nil || object == nil || len(bytes.TrimSpace(body[decoder.InputOffset():])) > 0 {
		return nil, false
	}
	removed := false
	for _, secret := range secrets {
		path := strings.Split(strings.TrimPrefix(secret.Pointer, "/"), "/")
		for i, segment := range path {
			path[i] = strings.NewReplacer("~1", "/", "~0", "~").Replace(segment)
		}
		removed = removeSecret(object, path, secret.Entries) || removed
	}
	if !removed {
		return body, true
	}
	safe, err := jsoncodec.Marshal(object)
	return safe, err == nil
}

// removeSecret removes the value at path from an object or array. An array element becomes
// null. If entries is true, it removes only the settings in the value that contain a
// secret.
func removeSecret(value any, path []string, entries bool) (removed bool) {
	if path[0] == "**" && len(path) > 1 {
		removed = removeSecret(value, path[1:], entries)
		path = append([]string{"*"}, path...)
	}
	switch value := value.(type) {
	case map[string]any:
		for name, child := range value {
			if path[0] == "*" || path[0] == name {
				removed = removeFromChild(child, path[1:], entries, func() { delete(value, name) }) || removed
			}
		}
	case []any:
		for i, child := range value {
			if path[0] == "*" {
				removed = removeFromChild(child, path[1:], entries, func() { value[i] = nil }) || removed
			}
		}
	}
	return removed
}

// removeFromChild is removeSecret for a member or an element that matches a segment of the path. rest has
// the following segments, and remove removes the child itself.
func removeFromChild(child any, rest []string, entries bool, remove func()) (removed bool) {
	settings, isObject := child.(map[string]any)
	switch {
	case len(rest) > 0:
		return removeSecret(child, rest, entries)
	case child == nil:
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
