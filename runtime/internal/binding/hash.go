package binding

import (
	"bytes"
	"io"
	"maps"
	"mime"
	"mime/multipart"
	"net/url"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/internal/wire/jsonread"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/pathmatch"
	"github.com/onceberg/onceberg/store"
)

// hash returns the hash of a request's operation, path parameters, query, selectors and body.
func (r *Request) hash(version string, body []byte) store.Hash {
	h := newFieldHash()
	h.add("operation", r.OperationID)
	for _, v := range r.PathValues {
		value, _ := url.QueryUnescape(pathmatch.Find(r.PathValues, v.Name).Raw)
		h.add("path", v.Name, value)
	}
	if r.HTTP.URL.RawQuery != "" {
		hashQuery(h, r.HTTP.URL.RawQuery, r.Credentials, version)
	}
	for _, field := range r.Selectors {
		if values := field.Values(r.HTTP); version == hashVersionWithFields && len(values) > 0 {
			h.add(field.In, field.Name, strings.Join(values, ", ")) // as a proxy may join them
		}
	}
	var canonical []byte
	ok := false
	if len(body) > 0 && httpmsg.IsJSON(r.HTTP.Header) {
		canonical, ok = jsonread.AppendCanonical(make([]byte, 0, min(len(body), 4<<10)), body)
	}
	if ok {
		h.addBytes("JSON", canonical)
	} else {
		h.addBytes("body", body)
	}
	return h.sum()
}

// hashParts hashes the parts of a multipart form. It returns nil for malformed forms and other
// bodies.
func hashParts(contentType string, body []byte) []byte {
	// Most bodies don't end like a form, which saves parsing their media type.
	if !bytes.HasSuffix(bytes.TrimSpace(body), []byte("--")) {
		return nil
	}
	mediaType, parameters, _ := mime.ParseMediaType(contentType)
	// multipart.Reader doesn't detect a body that is truncated within a part's headers.
	if mediaType != "multipart/form-data" || !bytes.HasSuffix(bytes.TrimSpace(body), []byte("\n--"+parameters["boundary"]+"--")) {
		return nil
	}

	h := newFieldHash()
	parts := multipart.NewReader(bytes.NewReader(body), parameters["boundary"])
	h.add("charset", parameters["charset"])
	for {
		part, err := parts.NextRawPart()
		if err == io.EOF { //nolint:errorlint // a wrapped io.EOF means that the body is incomplete
			return h.hash.Sum(nil)
		} else if err != nil {
			return nil
		}
		for _, name := range slices.Sorted(maps.Keys(part.Header)) {
			h.add("header", append([]string{name}, part.Header[name]...)...)
		}
		content, err := io.ReadAll(part)
		if err != nil {
			return nil
		}
		h.addBytes("content", content)
	}
}

func hashQuery(h *fieldHash, text string, credentials []httpmsg.Field, version string) {
	query, err := url.ParseQuery(text)
	if err != nil {
		h.add("raw query", text)
		return
	}
	for _, name := range slices.Sorted(maps.Keys(query)) {
		if version == hashVersion || !slices.Contains(credentials, httpmsg.Field{In: "query", Name: name}) {
			h.add("query", append([]string{name}, query[name]...)...)
		}
	}
}
