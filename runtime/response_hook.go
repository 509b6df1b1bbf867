package runtime

import (
	"bytes"
	"cmp"
	"net/http"
	"reflect"
	"regexp"

	"github.com/onceberg/onceberg/runtime/jsoncodec"
)

// This file encodes the bodies that Config.Replay and Config.Reconcile return.

// jsonMediaType matches the media types of a single JSON value, including text/json and
// application/x-amz-json-1.1, but not those of a sequence, such as application/x-ndjson.
var jsonMediaType = regexp.MustCompile(`(?i)^[^;]*[/+-]json(-[\d.]+)?\s*(;|$)`)

// isMissing reports whether a hook's body is nil or a nil pointer, as after a failed lookup.
func isMissing(body any) bool {
	v := reflect.ValueOf(body)
	return body == nil || v.Kind() == reflect.Pointer && v.IsNil()
}

// writeHookBody writes a success response with a hook's body. storedType is the first response's
// Content-Type, if known.
func writeHookBody(w http.ResponseWriter, r *http.Request, body any, storedType string) error {
	if isMissing(body) {
		WriteResponse(w, r, "", nil)
		return nil
	}
	state := requestStateOf(r.Context())
	contentType := cmp.Or(state.response.header.Get("Content-Type"), storedType, "application/json")
	if !jsonMediaType.MatchString(contentType) {
		if content, ok := fileContent(body); ok {
			WriteResponse(w, r, contentType, content)
			return nil
		}
		contentType = "application/json"
	}

	parts, err := jsoncodec.MarshalBody(body)
	if err != nil {
		return err
	}
	if state.op.FilterResponse != nil {
		parts = [][]byte{state.op.FilterResponse(ResponseStatus(r.Context()), bytes.Join(parts, nil))}
	}
	WriteResponse(w, r, contentType, parts[0])
	for _, part := range parts[1:] {
		_, _ = w.Write(part) // fails only after a disconnect, or if the status forbids a body
	}
	return nil
}

// fileContent returns body's bytes if it has a type that functions use for a file or text.
func fileContent(body any) ([]byte, bool) {
	switch value := body.(type) {
	case []byte:
		return value, true
	case *[]byte:
		return *value, true
	case string:
		return []byte(value), true
	case *string:
		return []byte(*value), true
	}
	return nil, false
}
