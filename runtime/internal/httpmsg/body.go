package httpmsg

import (
	"net/http"
	"strings"

	"github.com/onceberg/onceberg/internal/jsonread"
)

// IsJSON reports whether a body is JSON by its media type. A missing media type counts as JSON.
func IsJSON(header http.Header) bool {
	mediaType, _, _ := strings.Cut(header.Get("Content-Type"), ";")
	mediaType = strings.ToLower(strings.TrimSpace(mediaType))
	return mediaType == "" || mediaType == "application/json" || strings.HasSuffix(mediaType, "+json")
}

// IsPage reports whether a response is a web page, which some servers send in place of a 401.
func IsPage(status int, header http.Header) bool {
	return status == http.StatusOK && strings.HasPrefix(header.Get("Content-Type"), "text/html")
}

// Object has the text of each member of a JSON object. It shares the memory of the object's text.
type Object map[string][]byte

// SplitObject returns nil if text is not a JSON object.
func SplitObject(text []byte) Object { return jsonread.SplitObject[[]byte](jsonread.New(text)) }

// Text returns the JSON of the object.
func (o Object) Text() []byte { return jsonread.JoinObject(o) }

// ErrorType returns the type in an error response of Iceberg's form, or an empty string.
func ErrorType(header http.Header, body []byte) string {
	body, _ = Decode(header, nil, body, MaxBody)
	return strings.Trim(string(SplitObject(SplitObject(body)["error"])["type"]), `"`)
}
