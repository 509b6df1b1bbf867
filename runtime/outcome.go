package runtime

import (
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/internal/metadata/compression"
	"github.com/onceberg/onceberg/internal/secretname"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/store"
)

// This file converts the response of an attempt to the outcome in its record, and back.

// replayedHeaders are the response headers that are stored for every operation. Iceberg's Java
// client finds ETag only in this spelling.
var replayedHeaders = []string{"Content-Type", "ETag", "Location"}

// outcomeOf returns the outcome to store for an attempt. It contains the handler's summary, or else
// the response body without secrets. If the body is too large, or has large metadata that a replay
// can load, the outcome has the kind store.KindOmitted and no body.
func (k *keyedRequest) outcomeOf(a *attempt) *store.Outcome {
	o := &store.Outcome{Status: a.status, Header: http.Header{}, Kind: store.KindOmitted}
	for name, values := range a.header {
		isReplayed := slices.Contains(replayedHeaders, name) || slices.Contains(k.state.op.Headers, http.CanonicalHeaderKey(name))
		if !isReplayed {
			continue
		}
		isSigned := func(value string) bool { return secretname.HasSignedURL([]byte(value)) }
		if !slices.ContainsFunc(values, isSigned) || k.state.op.isStoredField(name) {
			o.Header[name] = slices.Clone(values)
		}
	}
	o.Header.Del("Content-Encoding")
	o.Header.Del("Content-Length")
	note := k.newNote(a)
	if a.state.summarized && a.succeeded {
		o.Kind = store.KindSummary
		o.Payload = a.state.summary
	} else if body, ok := k.bodyToStore(a, &note); ok {
		setBody(o, body)
	}
	note.addTo(o)
	return o
}

// bodyToStore returns the body of a response without its secrets, or false if the record must have no body.
func (k *keyedRequest) bodyToStore(a *attempt, note *replayNote) (body []byte, ok bool) {
	body, err := httpmsg.Decode(a.header, k.w.Header(), a.body.Bytes(), httpmsg.MaxBody)
	ok = err == nil
	if ok && k.state.position.wrapsServer() && httpmsg.IsJSON(a.header) { // generated handlers have filtered their response
		body = k.state.op.filter(a.status, body)
	}
	if ok && a.succeeded {
		secrets, omit := k.recovery.findSecrets(body, note)
		if omit {
			return nil, false
		}
		if len(body) > 0 && len(secrets) > 0 {
			body, ok = removeSecrets(body, secrets)
		}
	} else if ok { // the message of an error may quote a URL
		body = secretname.WithoutSignatures(body)
	}
	if !ok || int64(len(body)) > k.g.cfg.MaxStoredBody {
		k.observe(EventOmitted)
		k.log().Warn("response stored without its body, so it cannot be replayed", slog.Int("bytes", len(body)))
		return nil, false
	}
	return body, true
}

// setBody puts a copy of a body into an outcome. It compresses a large body.
func setBody(o *store.Outcome, body []byte) {
	o.Kind = store.KindBody
	o.Payload = slices.Clone(body)
	if len(body) >= minCompressedBody {
		if compressed := compression.Zstd(body); len(compressed) < len(body) {
			o.Kind = store.KindZstd
			o.Payload = compressed
		}
	}
	// A replay would take the handler's invalid JSON for a damaged record.
	if o.Kind == store.KindBody && hasInvalidJSON(o) {
		if len(body) == 0 {
			o.Header.Del("Content-Type")
		} else {
			o.Kind = store.KindZstd
			o.Payload = compression.Zstd(body)
		}
	}
}

// hasInvalidJSON reports whether an uncompressed body is not the JSON that its media type promises.
func hasInvalidJSON(o *store.Outcome) bool {
	promisesJSON := len(o.Header["Content-Type"]) > 0 && httpmsg.IsJSON(o.Header)
	return promisesJSON && httpmsg.AllowsBody(o.Status) && !json.Valid(o.Payload)
}

// minCompressedBody is the size in bytes from which bodies are compressed.
const minCompressedBody = 1 << 10

// storedBody returns the body in an outcome, or the reason why it has no usable body.
func storedBody(o *store.Outcome) ([]byte, error) {
	switch o.Kind {
	case store.KindBody:
		if hasInvalidJSON(o) { // a compressed body has a checksum
			return nil, errors.New("its body is not valid JSON")
		}
		return o.Payload, nil
	case store.KindZstd:
		body, err := decompress(o.Payload)
		if err != nil || len(o.Payload) == 0 {
			return nil, errors.New("its body cannot be decompressed")
		}
		return body, nil
	case store.KindOmitted:
		return nil, errors.New("the response was too large to be stored")
	}
	return nil, errors.New("its kind is unknown")
}

// noteHeader is a stored header that is never sent. Its value is a replayNote, as a URL query.
const noteHeader = "Onceberg-Replay"

// replayNote has the facts about the first attempt that a replay needs.
type replayNote struct {
	credentials, principal string // digests; empty if the sender had none, or if the binding has the principal
	uuid                   string // of the table or view in the response
	hadSecrets             bool
	hasReducedMetadata     bool // the record lacks a secret of the metadata
	wasAnonymous           bool // the server has served it without the authentication that the spec requires
}

// noteOf ignores names that it does not know. It needs no url.Values, whose map is a large part of a replay's cost.
func noteOf(o *store.Outcome) (n replayNote) {
	for field := range strings.SplitSeq(o.Header.Get(noteHeader), "&") {
		name, escaped, _ := strings.Cut(field, "=")
		value, _ := url.QueryUnescape(escaped)
		switch name {
		case "anonymous":
			n.wasAnonymous = true
		case "credentials":
			n.credentials = value
		case "principal":
			n.principal = value
		case "reload":
			n.hasReducedMetadata = true
		case "renew":
			n.hadSecrets = true
		case "uuid":
			n.uuid = value
		}
	}
	return n
}

func (n replayNote) addTo(o *store.Outcome) {
	query := make([]byte, 0, 192)
	add := func(name, value string, isSet bool) {
		if isSet {
			query = append(append(append(append(query, '&'), name...), '='), url.QueryEscape(value)...)
		}
	}
	add("anonymous", "1", n.wasAnonymous)
	add("credentials", n.credentials, n.credentials != "")
	add("principal", n.principal, n.principal != "")
	add("reload", "1", n.hasReducedMetadata)
	add("renew", "1", n.hadSecrets)
	add("uuid", n.uuid, n.uuid != "")
	if len(query) > 0 {
		o.Header.Set(noteHeader, string(query[1:]))
	}
}

// newNote returns a note that identifies the sender of an attempt.
func (k *keyedRequest) newNote(a *attempt) (note replayNote) {
	if Principal(k.r.Context()) != "" {
		return note
	}
	note.wasAnonymous = k.caller.lacksRequiredAuth()
	if credentials := k.caller.credentials(); len(credentials) > 0 {
		note.credentials = k.digest(credentials...)
	}
	if name := a.principal.Name(); name != "" {
		note.principal = k.digest(name)
	}
	return note
}
