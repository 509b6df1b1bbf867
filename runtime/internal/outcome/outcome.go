// Package outcome converts responses to and from store.Outcome. A readable outcome contains only the
// headers that a replay needs, a body without secrets, and a [Note] about the first attempt; package
// redact finds and removes the secrets. Any other outcome is encrypted by [Seal].
package outcome

import (
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/internal/metadata/compression"
	"github.com/onceberg/onceberg/internal/wire/jsonread"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/store"
)

// replayedHeaders are stored for every operation. Iceberg's Java client recognizes ETag only with
// this capitalization.
var replayedHeaders = []string{"Content-Type", "ETag", "Location"}

// IsAlwaysReplayed reports whether a header is Content-Type, ETag or Location.
func IsAlwaysReplayed(name string) bool { return slices.Contains(replayedHeaders, name) }

// NormalizeHeader respells Content-Type, ETag and Location as records have them.
func NormalizeHeader(header http.Header) {
	for name, values := range header {
		for _, standard := range replayedHeaders {
			if name != standard && strings.EqualFold(name, standard) {
				delete(header, name)
				header[standard] = values
			}
		}
	}
}

// RemoveDefaults removes Content-Type, ETag and Location from a replay's header if o's differ, and
// likewise the other headers of a whole outcome. Values that middleware set ahead of the handler may
// not describe the stored response.
func RemoveDefaults(header http.Header, o *store.Outcome) {
	NormalizeHeader(header)
	isWhole := NoteOf(o).IsWhole
	for name, stored := range o.Header {
		replaces := slices.Contains(replayedHeaders, name) || (isWhole && name != "Set-Cookie")
		if replaces && stored != nil && !slices.Equal(stored, header[name]) {
			delete(header, name)
		}
	}
}

// New returns an outcome that takes ownership of header. It has no body yet; see SetBody.
func New(status int, header http.Header) *store.Outcome {
	header.Del("Content-Encoding")
	header.Del("Content-Length")
	return &store.Outcome{Status: status, Header: header, Kind: store.KindOmitted}
}

// SetBody stores a copy of body in an outcome, compressing it if it is large.
func SetBody(o *store.Outcome, body []byte) {
	o.Kind = store.KindBody
	if len(body) >= minCompressedBody {
		if compressed := compression.Zstd(body); len(compressed) < len(body) {
			o.Kind = store.KindZstd
			o.Payload = compressed
			return
		}
	}
	o.Payload = slices.Clone(body)
	// A replay would mistake the handler's invalid JSON for a corrupt record.
	if hasInvalidJSON(o) {
		if len(body) == 0 {
			o.Header.Del("Content-Type")
		} else {
			o.Kind = store.KindZstd
			o.Payload = compression.Zstd(body)
		}
	}
}

// WithBody returns a copy of o with an uncompressed body and another note.
func WithBody(o *store.Outcome, body []byte, note Note) *store.Outcome {
	whole := &store.Outcome{Status: o.Status, Header: o.Header.Clone(), Kind: store.KindBody, Payload: body}
	whole.Header.Del(NoteHeader)
	note.AddTo(whole)
	return whole
}

// hasInvalidJSON reports whether an uncompressed body is declared as JSON but isn't valid.
func hasInvalidJSON(o *store.Outcome) bool {
	promisesJSON := len(o.Header["Content-Type"]) > 0 && httpmsg.IsJSON(o.Header)
	return promisesJSON && httpmsg.AllowsBody(o.Status) && !jsonread.ValidStandard(o.Payload)
}

// minCompressedBody is the size in bytes of the smallest body that is worth compressing.
const minCompressedBody = 1 << 10

// Body returns an outcome's body, or an error explaining why it has no usable one.
func Body(o *store.Outcome) ([]byte, error) {
	switch o.Kind {
	case store.KindBody:
		if hasInvalidJSON(o) { // a compressed body has a checksum
			return nil, errors.New("its body is not valid JSON")
		}
		return o.Payload, nil
	case store.KindZstd:
		body, err := compression.Unzstd(o.Payload, httpmsg.MaxBody)
		if err != nil || len(o.Payload) == 0 {
			return nil, errors.New("its body cannot be decompressed")
		}
		return body, nil
	case store.KindOmitted:
		return nil, errors.New("the response was too large to store")
	}
	return nil, errors.New("its kind is unknown")
}

// HasData reports whether a stored response is a success with a body or a secret.
func HasData(o *store.Outcome) bool {
	hasBody := len(o.Payload) > 0 || o.Kind == store.KindOmitted || NoteOf(o).NeedsProof
	return httpmsg.IsSuccess(o.Status) && hasBody
}
