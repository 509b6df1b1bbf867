package binding

import (
	"bytes"
	"cmp"
	"io"
	"maps"
	"mime"
	"mime/multipart"
	"net/url"
	"slices"
	"strings"
)

// A client that builds its form from a hash map sends the fields of a retry in another order. The
// keyed hash therefore ignores the order of different names. The other hashes can't, because stored
// records depend on them.

// groupMark is in the names whose order matters, because Rails relies on it to group
// fields such as items[][name] and items[][quantity].
const groupMark = "[]["

// maxSortedNames bounds the memory for sorting a multipart form. net/http accepts no more parts.
const maxSortedNames = 1000

// sortForm returns a URL-encoded form with its fields sorted by name, and any other body unchanged.
func sortForm(contentType string, body []byte) []byte {
	isForm := strings.HasPrefix(strings.ToLower(contentType), "application/x-www-form-urlencoded")
	// curl also gives JSON and XML this media type, but a form encodes these characters.
	if !isForm || bytes.ContainsAny(body, `"<`) {
		return body
	}
	fields, err := url.ParseQuery(string(body))
	sorted := fields.Encode()
	if err != nil || strings.Contains(sorted, url.QueryEscape(groupMark)) {
		return body
	}
	return []byte(sorted)
}

// hashParts hashes the parts of a multipart form. The order of its first sortedNames distinct names
// doesn't affect the result. It returns nil for malformed forms and other bodies.
func hashParts(contentType string, body []byte, sortedNames int) []byte {
	// Most bodies don't end like a form, which saves parsing their media type.
	if !bytes.HasSuffix(bytes.TrimSpace(body), []byte("--")) {
		return nil
	}
	mediaType, parameters, _ := mime.ParseMediaType(contentType)
	// multipart.Reader doesn't detect a body that is truncated within a part's headers.
	if mediaType != "multipart/form-data" || !bytes.HasSuffix(bytes.TrimSpace(body), []byte("\n--"+parameters["boundary"]+"--")) {
		return nil
	}

	form := newFieldHash()
	form.add("charset", parameters["charset"])
	fields := map[string]*fieldHash{}
	parts := multipart.NewReader(bytes.NewReader(body), parameters["boundary"])
	content := bytes.NewBuffer(make([]byte, 0, len(body)+bytes.MinRead)) // fits any part
	for {
		part, err := parts.NextRawPart()
		if err == io.EOF { // a wrapped io.EOF means that the body is incomplete
			break
		}
		if err != nil {
			return nil
		}
		name := part.FormName()
		if fields[name] == nil && len(fields) < sortedNames && !strings.Contains(name, groupMark) {
			fields[name] = newFieldHash()
		}
		if cmp.Or(fields[name], form).addPart(part, content) != nil {
			return nil
		}
	}

	for _, name := range slices.Sorted(maps.Keys(fields)) {
		form.addBytes("field", fields[name].hash.Sum(nil))
	}
	return form.hash.Sum(nil)
}

// addPart hashes a part, and overwrites content with its body.
func (h *fieldHash) addPart(part *multipart.Part, content *bytes.Buffer) error {
	for _, name := range slices.Sorted(maps.Keys(part.Header)) {
		h.add("header", append([]string{name}, part.Header[name]...)...)
	}
	content.Reset()
	_, err := content.ReadFrom(part)
	h.addBytes("content", content.Bytes())
	return err
}
