package golden

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"pgregory.net/rapid"

	"github.com/onceberg/onceberg/generator/document"
)

const keyHeader = "Idempotency-Key"

// served is one line of output from testdata/requests.
type served struct {
	Response, Replay servedResponse
	Calls            int
	Received         map[string]json.RawMessage
}

type servedResponse struct {
	Status int
	Header http.Header
	Body   []byte
}

// drawnResponse is a random response for an operation. The exported fields are sent to the harness,
// and tell the operation's function what to return.
type drawnResponse struct {
	JSON    any // the function's result
	Headers map[string]string

	status, mediaType string
	body              []byte // if it is not JSON
}

func drawResponse(t *rapid.T, values instances, operation *document.Node) drawnResponse {
	declared := operation.Get("responses").Fields[0]
	r := drawnResponse{status: declared.Name, Headers: map[string]string{}}
	for name, header := range declared.Value.Get("headers").Members() {
		if rapid.Bool().Draw(t, "has header") {
			r.Headers[name], _ = scalarText(headerValue(values.draw(t, header.Get("schema"), 0)))
		}
	}
	for mediaType, media := range declared.Value.Get("content").Members() {
		r.mediaType, r.JSON = mediaType, normalize(withoutUnknown(values.draw(t, media.Get("schema"), 0)))
		switch mediaType {
		case "text/plain":
			r.body = []byte(r.JSON.(string))
		case "image/png":
			r.body = rapid.SliceOfN(rapid.Byte(), 1, 20).Draw(t, "bytes")
			r.JSON = r.body
		}
	}
	return r
}

// compare describes the first difference from the response that the client got, or returns "" if
// there is none.
func (r drawnResponse) compare(got servedResponse) string {
	if strconv.Itoa(got.Status) != r.status || got.Header.Get("Content-Type") != r.mediaType {
		return fmt.Sprintf("want %s %s, got %d %v %s", r.status, r.mediaType, got.Status, got.Header, got.Body)
	}
	for name, value := range r.Headers {
		if !slices.Equal(got.Header[name], []string{value}) {
			return fmt.Sprintf("want the header %s: %q, got %q", name, value, got.Header)
		}
	}
	if strings.HasSuffix(r.mediaType, "json") {
		return difference(r.JSON, got.Body)
	}
	if !bytes.Equal(got.Body, r.body) {
		return fmt.Sprintf("want the body %q, got %q", r.body, got.Body)
	}
	return ""
}
