package entry

import (
	"cmp"
	"encoding/json"
	"strings"
)

// ErrorMessage returns the message in the body of an error response, which is text or JSON. It is empty if the body has none.
func ErrorMessage(contentType string, body []byte) (message string, hasIcebergsForm bool) {
	var iceberg struct {
		Error struct{ Type, Message string }
	}
	_ = json.Unmarshal(body, &iceberg) // members of other types stay empty
	if iceberg.Error.Type != "" {
		return iceberg.Error.Message, true
	}
	if strings.HasPrefix(contentType, "text/plain") {
		return strings.TrimSpace(string(body)), false
	}
	var texts struct{ Message, Detail, Error string }
	_ = json.Unmarshal(body, &texts)
	return cmp.Or(texts.Message, texts.Detail, texts.Error, iceberg.Error.Message), false
}
