package runtime

import (
	"bytes"
	"cmp"
	"encoding/json"
	"net/http"
	"reflect"
	"strings"

	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/jsoncodec"
)

// This file encodes the bodies that Config.Replay and Config.Reconcile return.

// isMissing reports whether a hook's body is nil, as after a lookup that found nothing.
func isMissing(body any) bool {
	if file, ok := body.([]byte); ok {
		return file == nil
	}
	v := reflect.ValueOf(body)
	return body == nil || v.Kind() == reflect.Pointer && v.IsNil()
}

// writeHookBody writes a success response with a hook's body. storedType is the first response's
// Content-Type, if known.
func writeHookBody(w http.ResponseWriter, r *http.Request, body any, storedType string) (err error) {
	if isMissing(body) {
		WriteResponse(w, r, "", nil)
		return nil
	}
	state := requestStateOf(r.Context())
	contentType := cmp.Or(state.response.header.Get("Content-Type"), storedType, "application/json")
	isJSON := httpmsg.IsJSON(http.Header{"Content-Type": {contentType}})
	parts := verbatimBody(body, isJSON)
	if parts == nil {
		if parts, err = jsoncodec.MarshalBody(body); err != nil {
			return err
		}
		isJSON = true
		if !strings.Contains(contentType, "json") { // the first response was a file
			contentType = "application/json"
		}
	}
	if isJSON && state.op.FilterResponse != nil {
		parts = [][]byte{state.op.FilterResponse(ResponseStatus(r.Context()), bytes.Join(parts, nil))}
	}
	WriteResponse(w, r, contentType, parts[0])
	for _, part := range parts[1:] {
		_, _ = w.Write(part) // fails only after a disconnect, or if the status forbids a body
	}
	return nil
}

// verbatimBody returns body as a single part if it is a file or text, or nil if it needs encoding.
func verbatimBody(body any, isJSON bool) [][]byte {
	switch value := body.(type) {
	case *[]byte:
		return verbatimBody(*value, isJSON)
	case *string:
		return verbatimBody(*value, isJSON)
	case []byte:
		if !isJSON || json.Valid(value) {
			return [][]byte{value}
		}
	case string:
		if !isJSON {
			return [][]byte{[]byte(value)}
		}
	}
	return nil
}
