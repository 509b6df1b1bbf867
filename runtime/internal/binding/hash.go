package binding

import (
	"maps"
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
