package runtime

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"hash"
	"io"
	"maps"
	"mime"
	"mime/multipart"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/jsoncodec"
	"github.com/onceberg/onceberg/store"
)

// The version of the request hash ends store.Binding.Operation, which releases without versions do
// not compare. Their records have a hash of version 1 or 2. Every change to the hash, also to
// jsoncodec.AppendCanonical, needs a new version.
const (
	versionPrefix = " hash="
	hashVersion   = "2"
	// Version 3 adds Operation.Selectors, and leaves out the credentials in the query. Only operations
	// with such fields use it, so that earlier releases can read all other records.
	hashVersionWithFields = "3"
	// A multipart form has a second hash after the version, which leaves out the boundary. So earlier releases
	// still replay a request with the same bytes. For a rebuilt form they see an unknown version, and send no 422.
	formPrefix = " form="
)

// newBinding reads the body and returns the hashes that identify a request and its principal.
func newBinding(r *http.Request, state *requestState) (store.Binding, error) {
	version := hashVersion
	if len(state.op.Selectors) > 0 || slices.ContainsFunc(state.op.Credentials, func(f RequestField) bool { return f.In == "query" }) {
		version = hashVersionWithFields
	}
	body, err := state.readBody(r)
	if err != nil {
		return store.Binding{}, err
	}
	request, err := hashRequest(r, state, version, body)
	if parts := hashParts(r.Header.Get("Content-Type"), body); parts != nil {
		form, _ := hashRequest(r, state, version, parts) // it can fail only if the first hash has failed
		version += formPrefix + form.String()
	}
	return store.Binding{
		Operation: state.op.ID + " " + fullPath(r) + versionPrefix + version,
		Principal: sha256.Sum256([]byte(Principal(r.Context()))),
		Request:   request,
	}, err
}

// hashRequest returns the hash of a request's operation, path parameters, query, selectors and body.
func hashRequest(r *http.Request, state *requestState, version string, body []byte) (store.Hash, error) {
	h := newFieldHash()
	h.add("operation", state.op.ID)
	for _, v := range state.pathValues {
		value, _, err := state.pathValue(v.Name)
		if err != nil {
			return store.Hash{}, err
		}
		h.add("path", v.Name, value)
	}
	if r.URL.RawQuery != "" {
		hashQuery(h, r.URL.RawQuery, state.op, version)
	}
	for _, field := range state.op.Selectors {
		if values := field.values(r); version == hashVersionWithFields && len(values) > 0 {
			h.add(field.In, field.Name, strings.Join(values, ", ")) // as a proxy may join them
		}
	}
	var canonical []byte
	ok := false
	if len(body) > 0 && httpmsg.IsJSON(r.Header) {
		canonical, ok = jsoncodec.AppendCanonical(make([]byte, 0, min(len(body), 4<<10)), body)
	}
	if ok {
		h.addBytes("JSON", canonical)
	} else {
		h.addBytes("body", body)
	}
	return h.sum(), nil
}

// hashParts returns the hash of the parts of a multipart form. It returns nil for other bodies and for malformed forms.
func hashParts(contentType string, body []byte) []byte {
	if !bytes.HasSuffix(bytes.TrimSpace(body), []byte("--")) { // this spares other bodies the parser of media types
		return nil
	}
	mediaType, parameters, _ := mime.ParseMediaType(contentType)
	// The reader does not notice that a body ends within the headers of a part.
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

func hashQuery(h *fieldHash, text string, op *Operation, version string) {
	query, err := url.ParseQuery(text)
	if err != nil {
		h.add("raw query", text)
		return
	}
	for _, name := range slices.Sorted(maps.Keys(query)) {
		if version == hashVersion || !slices.Contains(op.Credentials, RequestField{"query", name}) {
			h.add("query", append([]string{name}, query[name]...)...)
		}
	}
}

// isSameRequest reports whether the binding of a record belongs to this request. It returns an
// error if the record has an unknown version of the hash.
func (k *keyedRequest) isSameRequest(record *store.Record) (bool, error) {
	own := k.callID.binding
	stored := record.Binding
	if stored.Principal != own.Principal && !k.isPrincipalInNote(record) {
		return false, nil
	}

	version, form := versionOf(stored)
	ownVersion, ownForm := versionOf(own)
	isSameForm := form != "" && form == ownForm
	if stored.Request == own.Request || isSameForm {
		return hasSamePath(stored, k.r, k.state.op), nil
	}
	if version == "" && stored.Request == hashV1(k.r, k.state) {
		return hasSamePath(stored, k.r, k.state.op), nil
	}

	hasFields := ownVersion == hashVersionWithFields
	recordLacksFields := isOneOf(version, "", hashVersion)
	switch {
	case stored.Operation != "" && recordLacksFields && hasFields:
		earlier, err := hashRequest(k.r, k.state, hashVersion, k.state.body)
		return stored.Request == earlier && hasSamePath(stored, k.r, k.state.op), err
	case recordLacksFields:
		return false, nil
	case version == hashVersionWithFields && hasFields:
		return false, nil
	}
	return false, fmt.Errorf("unknown version %q of the request hash", version)
}

// versionOf returns the version of the request hash, and the second hash of a multipart form.
func versionOf(binding store.Binding) (version, form string) {
	_, version, _ = strings.Cut(binding.Operation, versionPrefix)
	version, _, _ = strings.Cut(version, tenantPrefix)
	version, form, _ = strings.Cut(version, formPrefix)
	return version, form
}

// isPrincipalInNote reports whether a guard before the authentication has written the record for this principal.
func (k *keyedRequest) isPrincipalInNote(record *store.Record) bool {
	name := Principal(k.r.Context())
	return name != "" && record.Final() && noteOf(record.Outcome).principal == k.digest(name)
}

// hasSamePath reports whether a binding has the operation and the path of a request. The hash does
// not contain the base path, which may select another catalog.
func hasSamePath(stored store.Binding, r *http.Request, op *Operation) bool {
	text, _, hasVersion := strings.Cut(stored.Operation, versionPrefix)
	if text == "" { // the store does not keep the text
		return true
	}
	path := r.URL.EscapedPath()
	if hasVersion {
		path = fullPath(r)
	}
	storedPath, sameOperation := strings.CutPrefix(text, op.ID+" ")
	return sameOperation && normalizePath(storedPath) == normalizePath(path)
}

// fullPath returns the path of a request, with a base path that http.StripPrefix has removed. It is
// escaped to ASCII, which every database accepts.
func fullPath(r *http.Request) string {
	path := r.URL.EscapedPath()
	if sent, _, _ := strings.Cut(r.RequestURI, "?"); sent == path {
		return path
	}
	if sent, err := url.ParseRequestURI(r.RequestURI); err == nil && strings.HasSuffix(sent.Path, r.URL.Path) {
		return sent.EscapedPath()
	}
	return path
}

// normalizePath returns the same text for all encodings of a path.
func normalizePath(path string) string {
	if decoded, err := url.PathUnescape(path); err == nil {
		path = decoded
	}
	return strings.ReplaceAll(path, "+", " ")
}

// fieldHash hashes fields with their lengths, so that ("ab", "c") and ("a", "bc") differ.
type fieldHash struct {
	hash   hash.Hash
	buffer [128]byte // for the encoding of one field
}

func newFieldHash() *fieldHash { return &fieldHash{hash: sha256.New()} }

// add adds a field to the hash. kind distinguishes fields of different kinds with equal values.
func (h *fieldHash) add(kind string, values ...string) {
	field := binary.BigEndian.AppendUint64(h.buffer[:0], uint64(len(values)))
	field = appendWithLength(field, kind)
	for _, value := range values {
		field = appendWithLength(field, value)
	}
	h.hash.Write(field)
}

// addBytes is like add for a single value, which it does not copy.
func (h *fieldHash) addBytes(kind string, value []byte) {
	field := appendWithLength(binary.BigEndian.AppendUint64(h.buffer[:0], 1), kind)
	h.hash.Write(binary.BigEndian.AppendUint64(field, uint64(len(value))))
	h.hash.Write(value)
}

func (h *fieldHash) sum() store.Hash { return store.Hash(h.hash.Sum(h.buffer[:0])) }

func appendWithLength(out []byte, text string) []byte {
	return append(binary.BigEndian.AppendUint64(out, uint64(len(text))), text...)
}
