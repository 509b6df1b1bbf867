// Package logkey formats idempotency keys for logs. The guard and the server share it, so that a
// single search finds every line for a request and its retries.
package logkey

import (
	"crypto/sha256"
	"fmt"
	"log/slog"
	"regexp"
	"strings"
)

// maxLength is the number of key bytes that are logged. The guard accepts any length that the API's
// spec allows, so this is far above the usual 36 to 255 characters while still bounding the lines
// logged for rejected keys.
const maxLength = 1024

// Attr returns a "key" attribute containing the key's [Text].
func Attr(key string) slog.Attr { return slog.String("key", Text(key)) }

// Text formats the value of an idempotency key header for logging.
//
// UUIDs are lowercased, because the guard ignores their case. In other keys, quotes, backslashes,
// percent signs and all bytes other than visible ASCII are percent-encoded, so a key can't forge a
// line or field even if the log handler escapes nothing.
//
// A key longer than 1024 bytes is truncated, and ends with "%..." and a hash of the whole key.
func Text(key string) string {
	if uuidForm.MatchString(key) {
		return strings.ToLower(key)
	}
	if len(key) <= maxLength {
		return escape(key)
	}
	hash := sha256.Sum256([]byte(key))
	return fmt.Sprintf("%s%%...%x", escape(key[:maxLength]), hash[:8])
}

// uuidForm matches RFC 9562 UUIDs. The guard treats other variants as case-sensitive text.
var uuidForm = regexp.MustCompile(`^[[:xdigit:]]{8}-[[:xdigit:]]{4}-[[:xdigit:]]{4}-[89abAB][[:xdigit:]]{3}-[[:xdigit:]]{12}$`)

func escape(key string) string {
	var text strings.Builder
	for _, b := range []byte(key) {
		if b <= ' ' || b > '~' || strings.IndexByte("\"'`\\%", b) >= 0 {
			fmt.Fprintf(&text, "%%%02X", b)
		} else {
			text.WriteByte(b)
		}
	}
	return text.String()
}
