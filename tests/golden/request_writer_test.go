package golden

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"pgregory.net/rapid"

	"github.com/onceberg/onceberg/generator/document"
)

// requestWriter encodes a request with random values as OpenAPI specifies, independently of package
// codec.
type requestWriter struct {
	t      *rapid.T
	values instances

	Target string
	Header http.Header
	Body   []byte
	// checks holds a function for each parameter and for the body, which describes how the received
	// value differs from the one sent, or returns "" if it doesn't.
	checks map[string]func(received json.RawMessage) string
}

// write builds a request for an operation of a path item. It returns false if a random value can't
// be encoded, such as null in a query.
func (w *requestWriter) write(method, path string, item *document.Node) bool {
	operation := item.Get(strings.ToLower(method))
	w.Target, w.Header, w.checks = path, http.Header{}, map[string]func(json.RawMessage) string{}
	for _, p := range slices.Concat(item.Get("parameters").Elements(), operation.Get("parameters").Elements()) {
		p = w.values.doc.Resolve(p)
		if p.Get("name").Str() == keyHeader {
			continue
		}
		if (p.Get("required").True() || rapid.Bool().Draw(w.t, "has parameter")) && !w.writeParameter(p) {
			return false
		}
	}
	body := w.values.doc.Resolve(operation.Get("requestBody"))
	if body == nil || !body.Get("required").True() && rapid.IntRange(0, 3).Draw(w.t, "has body") == 0 {
		return true
	}
	mediaType := rapid.SampledFrom(body.Get("content").Fields).Draw(w.t, "media type")
	return w.writeBody(mediaType.Name, mediaType.Value.Get("schema"), body.Get("content"))
}

// joinLists joins the values of each form field with "explode: false". It returns false if the result
// would be ambiguous.
func joinLists(entries url.Values, encodings *document.Node) bool {
	for name, encoding := range encodings.Members() {
		if texts := entries[name]; texts != nil && encoding.Has("explode") && !encoding.Get("explode").True() {
			if slices.ContainsFunc(texts, func(text string) bool { return text == "" || strings.ContainsAny(text, ", ") }) {
				return false
			}
			entries.Set(name, strings.Join(texts, ","))
		}
	}
	return true
}

func (w *requestWriter) writeBody(mediaType string, schema, content *document.Node) bool {
	var check func(received json.RawMessage) string
	mediaType = strings.Replace(mediaType, "*", "gif", 1)
	switch {
	case strings.HasSuffix(mediaType, "json"):
		value := w.values.draw(w.t, schema, 0)
		if value == nil {
			return false
		}
		w.Body = encodeJSON(withUnknown(value))
		check = func(received json.RawMessage) string { return difference(value, received) }
	case mediaType == "application/x-www-form-urlencoded":
		value := normalize(withoutUnknown(w.values.draw(w.t, schema, 0)))
		entries := url.Values{}
		if !addEntries(entries, "", value) || !joinLists(entries, content.At(mediaType, "encoding")) {
			return false
		}
		w.Body, check = []byte(entries.Encode()), newTextCheck(value, normalize(entries))
	case mediaType == "text/plain":
		value := normalize(w.values.draw(w.t, schema, 0))
		text, _ := scalarText(value)
		w.Body, check = []byte(text), newTextCheck(value)
	default:
		w.Body = rapid.SliceOfN(rapid.Byte(), 1, 20).Draw(w.t, "bytes")
		check = func(received json.RawMessage) string {
			if want := encodeJSON(w.Body); string(want) != string(received) {
				return fmt.Sprintf("want %s, got %s", want, received)
			}
			return ""
		}
		raw := 0 // media types whose bodies are bytes
		for name := range content.Members() {
			if !strings.HasSuffix(name, "json") && !strings.HasPrefix(name, "text/") && !strings.HasSuffix(name, "urlencoded") {
				raw++
			}
		}
		if raw > 1 || strings.HasPrefix(mediaType, "multipart/") || strings.HasSuffix(mediaType, "gif") {
			mediaType += "; boundary=b"
			w.checks["header Content-Type"] = newTextCheck(mediaType)
		}
	}
	w.Header.Set("Content-Type", mediaType)
	w.checks["body"] = check
	return true
}
