// Package logkey writes idempotency keys into logs. The guard and the server both use it, so that one
// search finds all lines of a request and its retries.
package logkey

import (
	"crypto/sha256"
	"fmt"
	"log/slog"
	"regexp"
	"strings"
)

// maxLength is the number of bytes of a key that a log shows. The guard accepts every length that an API's
// spec allows. This limit is far above the usual 36 to 255 characters, and bounds the lines of refused keys.
const maxLength = 1024

// Attr returns the field "key" with the [Text] of a key.
func Attr(key string) slog.Attr { return slog.String("key", Text(key)) }

// Text returns the form of an idempotency key for logs. key is the value of the request's header.
//
// A UUID is written in lower case, because the guard ignores its case. Other keys stay unchanged if they
// consist of visible ASCII characters. Quotes, backslashes, percent signs and all other bytes are written
// as %XX, as in a URL. So a key cannot forge a line or a field, even if the log's handler escapes nothing.
//
// A key of more than 1024 bytes is cut. It then ends with "%..." and a hash of the whole key.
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

// uuidForm matches the UUIDs of RFC 9562. The guard treats other variants as text, in which case matters.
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
