package httpmsg

import (
	"bytes"
	"net/http"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/internal/wire/jsonread"
)

// IsJSON reports whether header declares a JSON body. A missing media type counts as JSON.
func IsJSON(header http.Header) bool {
	mediaType, _, _ := strings.Cut(header.Get("Content-Type"), ";")
	mediaType = strings.ToLower(strings.TrimSpace(mediaType))
	return mediaType == "" || mediaType == "application/json" || strings.HasSuffix(mediaType, "+json")
}

// IsPage reports whether a response is a 200 with an HTML page, which some servers send instead of
// a 401.
func IsPage(status int, header http.Header) bool {
	return status == http.StatusOK && strings.HasPrefix(header.Get("Content-Type"), "text/html")
}

// Object maps the fields of a JSON object to their raw values, which alias the original text.
type Object map[string][]byte

// SplitObject splits text into its fields. It returns nil if text is not a JSON object.
func SplitObject(text []byte) Object { return jsonread.SplitObject[[]byte](jsonread.New(text)) }

// Text encodes the object as JSON.
func (o Object) Text() []byte { return jsonread.JoinObject(o) }

// Join returns the body that consists of parts, without copying a single one.
func Join(parts [][]byte) []byte {
	if len(parts) == 1 {
		return parts[0]
	}
	return bytes.Join(parts, nil)
}

// SwapFields returns a JSON object with the given values in place of those that it has, and the old
// values that differed. It skips null fields and keeps all other bytes, so that a second swap restores
// text. known may hold one of the object's values, a large object, which then isn't parsed again.
func SwapFields(text []byte, values Object, known []byte) (result []byte, old Object) {
	old = Object{}
	r, copied := jsonread.NewLenient(text), 0
	for more := r.Peek() == '{' && r.Open('}'); more; more = r.More('}') {
		name, value := string(r.Name()), known
		if r.Peek() == '{' && len(known) > 0 && bytes.HasPrefix(r.Rest(), known) {
			r.Advance(len(known))
		} else {
			value = r.Value()
		}
		if next, ok := values[name]; ok && !bytes.Equal(value, next) && string(value) != "null" {
			old[name] = value
			result = slices.Grow(result, len(next)+len(text)-len(value)-copied)
			result = append(append(result, text[copied:r.Offset()-len(value)]...), next...)
			copied = r.Offset()
		}
	}
	if len(old) == 0 {
		return text, nil
	}
	return append(result, text[copied:]...), old
}

// ErrorType returns the type in an Iceberg error response, or "".
func ErrorType(header http.Header, body []byte) string {
	body, _ = Decode(header, nil, body, MaxBody)
	return strings.Trim(string(SplitObject(SplitObject(body)["error"])["type"]), `"`)
}
