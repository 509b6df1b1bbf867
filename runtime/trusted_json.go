package runtime

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"net/http"
	"reflect"

	"github.com/onceberg/onceberg/runtime/jsoncodec"
)

// TrustJSON declares that text is a valid JSON value, and that it does not change any more. If a
// json.RawMessage field of the handler's result is this very slice, the response contains it as it
// is. Otherwise, the encoder checks and copies every byte, which is most of the work for megabytes of
// table metadata. Only the last call in a request has an effect. Config.Replay can call it too.
func TrustJSON(ctx context.Context, text json.RawMessage) {
	if state := requestStateOf(ctx); state != nil {
		state.response.trusted = text
	}
}

// trustedPlaceholder replaces the trusted text while the other fields are encoded. It is random, so
// that no other field contains it.
var trustedPlaceholder = json.RawMessage(`"` + rand.Text() + `"`)

// WriteTrusted writes the success response for a result that contains the text of TrustJSON. For
// other results it writes nothing and returns false. Generated code calls it.
func WriteTrusted(w http.ResponseWriter, r *http.Request, contentType string, result any) bool {
	parts := encodeTrusted(r.Context(), result)
	if parts == nil || !bodyAllowed(ResponseStatus(r.Context())) {
		return false
	}
	deferred := DeferBody(w, r, func() ([]byte, error) { return bytes.Join(parts, nil), nil })
	WriteResponse(w, r, contentType, nil)
	if !deferred {
		for _, part := range parts {
			_, _ = w.Write(part) // fails only if the client has disconnected
		}
	}
	return true
}

// encodeTrusted returns the JSON body for a result in parts, one of which is the text of TrustJSON.
// It returns nil if the result does not contain this text or cannot be encoded.
func encodeTrusted(ctx context.Context, result any) [][]byte {
	state := requestStateOf(ctx)
	if state == nil || len(state.response.trusted) == 0 {
		return nil
	}
	trusted := state.response.trusted
	replaced, ok := withPlaceholder(result, trusted)
	if !ok {
		return nil
	}
	text, err := jsoncodec.Marshal(replaced)
	if err != nil || bytes.Count(text, trustedPlaceholder) != 1 {
		return nil
	}
	before, after, _ := bytes.Cut(text, trustedPlaceholder)
	return [][]byte{before, trusted, append(after, '\n')}
}

// withPlaceholder returns a copy of a struct in which trustedPlaceholder replaces the trusted text.
func withPlaceholder(result any, trusted json.RawMessage) (replaced any, ok bool) {
	value := reflect.Indirect(reflect.ValueOf(result))
	if value.Kind() != reflect.Struct {
		return nil, false
	}
	for i := range value.NumField() {
		if !value.Field(i).CanInterface() {
			continue
		}
		if raw, _ := reflect.TypeAssert[json.RawMessage](value.Field(i)); len(raw) == len(trusted) && &raw[0] == &trusted[0] {
			clone := reflect.New(value.Type())
			clone.Elem().Set(value)
			clone.Elem().Field(i).Set(reflect.ValueOf(trustedPlaceholder))
			return clone.Interface(), true
		}
	}
	return nil, false
}
