package httpmsg

import (
	"net/http"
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

// ErrorType returns the type in an Iceberg error response, or "".
func ErrorType(header http.Header, body []byte) string {
	body, _ = Decode(header, nil, body, MaxBody)
	return strings.Trim(string(SplitObject(SplitObject(body)["error"])["type"]), `"`)
}
