package runtime

import (
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/klauspost/compress/zstd"

	"github.com/onceberg/onceberg/store"
)

// replayedHeaders are the response headers that are stored for every operation. Iceberg's Java
// client finds ETag only in this spelling.
var replayedHeaders = []string{"Content-Type", "ETag", "Location"}

// outcomeOf returns the outcome to store for an attempt. It contains the handler's summary, or else
// the response body without secrets. If the body is too large, or has large metadata that a replay
// can load, the outcome has the kind store.KindOmitted and no body.
func (k *keyedRequest) outcomeOf(a *attempt) *store.Outcome {
	o := &store.Outcome{Status: a.status, Header: http.Header{}, Kind: store.KindBody}
	for name, values := range a.header {
		if slices.Contains(replayedHeaders, name) || slices.Contains(k.state.op.Headers, http.CanonicalHeaderKey(name)) {
			o.Header[name] = slices.Clone(values)
		}
	}
	o.Header.Del("Content-Encoding")
	o.Header.Del("Content-Length")
	note := k.newNote(a)
	defer func() { note.addTo(o) }()
	if a.state.summarized && a.succeeded {
		o.Kind, o.Payload = store.KindSummary, a.state.summary
		return o
	}
	body, err := decodeResponse(a.header, k.w.Header(), a.body.Bytes(), maxStoredBody)
	ok := err == nil
	if ok && k.state.wrapped && isJSON(a.header) { // generated handlers have filtered their response
		body = k.state.op.filter(a.status, body)
	}
	secrets := k.state.op.Secrets
	if id := k.state.iceberg; a.succeeded && (id.returnsObject() || isOneOf(id, "unregisterTable", "planTableScan", "createNamespace")) {
		response := splitObject(body)
		note.uuid, note.hadSecrets = response.uuid(), len(k.state.op.Secrets) > 0 && k.hasSecrets(response)
		if k.isLoadedForReplay(response, len(body)) {
			o.Kind = store.KindOmitted
			return o
		}
		secrets = slices.Concat(secrets, undeclaredSecrets(response))
	}
	if ok && a.succeeded && len(body) > 0 && len(secrets) > 0 {
		body, ok = removeSecrets(body, secrets)
	}
	if !ok || int64(len(body)) > k.g.cfg.MaxStoredBody {
		k.observe(EventOmitted)
		k.log().Warn("response stored without its body, so it cannot be replayed", slog.Int("bytes", len(body)))
		o.Kind = store.KindOmitted
		return o
	}
	o.Payload = slices.Clone(body)
	if len(body) >= minCompressedBody {
		if compressed := encoder().EncodeAll(body, nil); len(compressed) < len(body) {
			o.Kind, o.Payload = store.KindZstd, compressed
		}
	}
	// A replay would take the handler's invalid JSON for a damaged record.
	if o.Kind == store.KindBody && hasInvalidJSON(o) {
		if len(body) == 0 {
			o.Header.Del("Content-Type")
		} else {
			o.Kind, o.Payload = store.KindZstd, encoder().EncodeAll(body, nil)
		}
	}
	return o
}

// hasInvalidJSON reports whether an uncompressed body is not the JSON that its media type promises.
func hasInvalidJSON(o *store.Outcome) bool {
	return len(o.Header["Content-Type"]) > 0 && isJSON(o.Header) && bodyAllowed(o.Status) && !json.Valid(o.Payload)
}

// minCompressedBody is the size in bytes from which bodies are compressed.
const minCompressedBody = 1 << 10

// The encoder and the decoder are safe for concurrent use. Their options are valid, so there
// is no error.
var (
	encoder = sync.OnceValue(func() *zstd.Encoder {
		e, _ := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderCRC(true))
		return e
	})
	decoder = sync.OnceValue(func() *zstd.Decoder {
		d, _ := zstd.NewReader(nil, zstd.WithDecoderConcurrency(0), zstd.WithDecoderMaxMemory(maxStoredBody))
		return d
	})
)

// storedBody returns the body in an outcome, or the reason why it has no usable body.
func storedBody(o *store.Outcome) ([]byte, error) {
	switch o.Kind {
	case store.KindBody:
		if hasInvalidJSON(o) { // a compressed body has a checksum
			return nil, errors.New("its body is not valid JSON")
		}
		return o.Payload, nil
	case store.KindZstd:
		body, err := decoder().DecodeAll(o.Payload, nil)
		if err != nil || len(o.Payload) == 0 {
			return nil, errors.New("its body cannot be decompressed")
		}
		return body, nil
	case store.KindOmitted:
		return nil, errors.New("the response was too large to be stored")
	}
	return nil, errors.New("its kind is unknown")
}

// replayStored sends a recorded response. If the record is damaged, the client gets an error: the
// request must not run again.
func (k *keyedRequest) replayStored(o *store.Outcome) error {
	if !IsFinal(o.Status) && (!isRedirect(o.Status) || k.state.iceberg != "") {
		return k.notReplayableError("its status is invalid", fmt.Errorf("status %d", o.Status))
	}
	if o.Kind == store.KindSummary {
		return k.replaySummary(o)
	}
	body, err := storedBody(o)
	if err != nil {
		return k.notReplayableError(err.Error(), fmt.Errorf("kind %q", o.Kind))
	}
	if len(body) > 0 && !bodyAllowed(o.Status) {
		return k.notReplayableError("it has a body, which its status does not allow", nil)
	}
	a := &attempt{status: o.Status, header: k.w.Header().Clone()}
	a.body.Write(body)
	if isClientError(o.Status) && k.g.transactional != nil { // a transaction stores a refusal before it is corrected
		a = k.correctCommit(a, k.isKeyFresh())
	}
	return k.sendReplay(a, o.Header)
}

// replaySummary rebuilds a response from its summary.
func (k *keyedRequest) replaySummary(o *store.Outcome) error {
	if k.g.cfg.Replay == nil {
		return k.notReplayableError("it is a summary, and Config.Replay is not set", nil)
	}
	a := k.runHandler(k.r.Context(), func(w http.ResponseWriter, r *http.Request) error {
		SetStatus(r.Context(), o.Status)
		body, err := k.g.cfg.Replay(r.Context(), newRequest(r, k.state), o.Payload)
		if err == nil && body == nil && bodyAllowed(o.Status) {
			err = errors.New("Config.Replay returned no body")
		}
		if err != nil {
			return err
		}
		return writeBody(w, r, body)
	})
	switch {
	case a.err == nil:
		return k.sendReplay(a, o.Header)
	case k.r.Context().Err() != nil:
		return k.inProgressError()
	case a.status == http.StatusServiceUnavailable: // the client should try again
		k.observe(EventInProgress)
		return a.err
	}
	// Whatever the error is, the request was applied, so the client must not see a 4xx.
	return k.notReplayableError("its response could not be rebuilt", a.err)
}

// sendReplay marks the response of a as a replay and sends it. It adds those stored headers that the
// response does not have.
func (k *keyedRequest) sendReplay(a *attempt, stored http.Header) error {
	k.observe(EventReplayed)
	for name, values := range stored {
		if _, exists := a.header[name]; !exists && name != noteHeader && (name != "Content-Type" || bodyAllowed(a.status)) {
			a.header[name] = values
		}
	}
	a.header["Idempotency-Replayed"] = []string{"true"}
	a.header["Cache-Control"] = []string{"no-store"}
	return k.sendResponse(a)
}

// notReplayableError returns the error for a retry whose record has no usable response.
func (k *keyedRequest) notReplayableError(reason string, cause error) error {
	k.observe(EventNotReplayable)
	e := Errorf(http.StatusInternalServerError, "",
		"This request was executed before and is not executed again, but its record cannot be replayed: %s", reason)
	e.Cause = fmt.Errorf("record of key %s", k.claim.Key[:8])
	if cause != nil {
		e.Cause = fmt.Errorf("%w: %w", e.Cause, cause)
	}
	return e
}

// isJSON reports whether a body is JSON by its media type. A missing media type counts as JSON.
func isJSON(header http.Header) bool {
	mediaType, _, _ := strings.Cut(header.Get("Content-Type"), ";")
	mediaType = strings.ToLower(strings.TrimSpace(mediaType))
	return mediaType == "" || mediaType == "application/json" || strings.HasSuffix(mediaType, "+json")
}
