package proxy

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/internal/wire/buffered"
	"github.com/onceberg/onceberg/internal/wire/jsonread"
)

// An engine's storage clients call the catalog to refresh credentials, sign requests and get
// tokens. They take its URL from the uri property, and may run on machines that have no proxy.

const (
	refreshSuffix = "refresh-credentials-endpoint" // for S3, Google Cloud Storage and Azure
	// maxTableSize limits the memory used for a response. Larger responses pass through unchanged.
	maxTableSize = 1 << 30
)

// object is a JSON object whose values are kept as raw JSON.
type object map[string]json.RawMessage

// text returns the named field if it is a string, or "".
func (o object) text(name string) (text string) {
	_ = json.Unmarshal(o[name], &text)
	return text
}

// child returns the named field if it is an object, or an empty object.
func (o object) child(name string) object {
	var child object
	if json.Unmarshal(o[name], &child) != nil || child == nil {
		return object{}
	}
	return child
}

func encode[T string | object | []object](value T) json.RawMessage {
	text, _ := json.Marshal(value) // all values are valid JSON
	return text
}

// callsCatalog reports whether text may contain settings that make storage clients call the
// catalog.
func callsCatalog(text []byte) bool {
	return slices.ContainsFunc([]string{refreshSuffix, "storage-credentials", "remote-signing", "signer"}, func(word string) bool {
		// bytes.Index stops at every occurrence of its first byte, so start from a letter that is rare
		// in metadata.
		at := max(strings.IndexAny(word, "gh"), 0)
		for end := 0; ; end++ {
			i := bytes.Index(text[end:], []byte(word[at:]))
			if i < 0 {
				return false
			}
			end += i
			if bytes.HasSuffix(text[:end], []byte(word[:at])) {
				return true
			}
		}
	})
}

// rewriteStorageSettings inserts the catalog's real URL into the settings of a table, scan or
// credential. Engines don't send commits to that URL.
func (p *Handler) rewriteStorageSettings(response *http.Response) error {
	text, isBuffered := response.Body.(*buffered.Body)
	if !isBuffered {
		var err error
		if text, err = buffered.Read(response, maxTableSize); err != nil {
			return fmt.Errorf("reading the catalog's response: %w", err)
		}
		response.Body = struct {
			io.Reader
			io.Closer
		}{io.MultiReader(text, response.Body), response.Body}
	}
	mayCallCatalog := p.configCallsCatalog.Load() || callsCatalog(text.Bytes())
	if !mayCallCatalog || text.Size() >= maxTableSize || text.Fields() == nil {
		return nil
	}
	body := object(text.Fields())
	uri := p.catalog.String()
	if body["metadata"] != nil {
		uri = setURI(body, uri)
	}
	var credentials []object
	if json.Unmarshal(body["storage-credentials"], &credentials) == nil {
		for _, credential := range credentials {
			if credential != nil {
				setURI(credential, uri)
			}
		}
		body["storage-credentials"] = encode(credentials)
	}
	replaceBody(response, jsonread.JoinObject(body))
	return nil
}

// setURI sets uri in parent's config field, unless the catalog already did, and returns the
// effective value.
func setURI(parent object, uri string) string {
	config := parent.child("config")
	if config.text("uri") == "" {
		config["uri"] = encode(uri)
	}
	resolveEndpoints(config, config.text("uri"))
	parent["config"] = encode(config)
	return config.text("uri")
}

// resolveEndpoints makes credential refresh endpoints absolute, as Iceberg's Java library does.
func resolveEndpoints(properties object, uri string) {
	for name := range properties {
		path := properties.text(name)
		if strings.HasSuffix(name, refreshSuffix) && path != "" && !strings.HasPrefix(path, "http://") && !strings.HasPrefix(path, "https://") {
			properties[name] = encode(strings.TrimRight(uri, "/") + "/" + strings.TrimPrefix(path, "/"))
		}
	}
}

// mayHaveStorageSettings reports whether r is a table request other than a commit.
func mayHaveStorageSettings(r *http.Request) bool {
	_, rest, _ := strings.Cut(r.URL.EscapedPath(), "/namespaces/")
	segments := strings.Split(rest, "/")
	isCommit := r.Method == http.MethodPost && len(segments) == 3 && segments[1] == "tables"
	return !isCommit && (slices.Contains(segments, "tables") || slices.Contains(segments, "register"))
}
