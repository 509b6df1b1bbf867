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
	visit := func(child any, remove func()) {
		settings, isObject := child.(map[string]any)
		switch {
		case len(path) > 1:
			removed = removeSecret(child, path[1:], entries) || removed
		case child == nil:
		case entries && isObject:
			for name, setting := range settings {
				if text, _ := setting.(string); secretname.Matches(name) || secretname.InURL(text) {
					delete(settings, name)
					removed = true
				}
			}
		default:
			remove()
			removed = true
		}
	}
	switch value := value.(type) {
	case map[string]any:
		for name, child := range value {
			if path[0] == "*" || path[0] == name {
				visit(child, func() { delete(value, name) })
			}
		}
	case []any:
		for i, child := range value {
			if path[0] == "*" {
				visit(child, func() { value[i] = nil })
			}
		}
	}
	return removed
}

// undeclaredSecrets returns the secrets of an Iceberg response that its spec may not declare. Servers
// answer a commit with the body of loadTable, and users put credentials into properties.
func undeclaredSecrets(response jsonObject) (secrets []Secret) {
	for _, secret := range tableSecrets {
		if member, _, _ := strings.Cut(secret.Pointer[1:], "/"); response[member] != nil {
			secrets = append(secrets, secret)
		}
	}
	if hasSecretProperty(response) {
		secrets = append(secrets, Secret{"/properties", true})
	}
	if hasSecretProperty(splitObject(response["metadata"])) {
		secrets = append(secrets, Secret{"/metadata/properties", true})
	}
	return secrets
}

// hasSecretProperty reports whether a namespace or metadata has a property with the name of a secret.
func hasSecretProperty(object jsonObject) bool {
	for name := range splitObject(object["properties"]) {
		if secretname.Matches(name) {
			return true
		}
	}
	return false
}
