package proof

import (
	"bytes"
	"encoding/json"
	"iter"
	"mime"
	"mime/multipart"
	"net/url"

	"github.com/onceberg/onceberg/internal/wire/jsonread"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
)

// field is a string in a query, a form or a JSON body.
type field struct {
	name, value string
	isElement   bool // it is in a JSON array, whose name it has
	start, end  int  // the offsets of its JSON text
}

// fields iterates over the strings in the request's query and body.
func (r *Request) fields() iter.Seq[field] {
	return func(yield func(field) bool) {
		var form url.Values
		if _, parameters, _ := mime.ParseMediaType(r.HTTP.Header.Get("Content-Type")); parameters["boundary"] != "" {
			// The body is already in memory, and this limit keeps its files off the disk.
			if parts, err := multipart.NewReader(bytes.NewReader(r.Body), parameters["boundary"]).ReadForm(httpmsg.MaxBody); err == nil {
				form = parts.Value
			}
		} else if !httpmsg.IsJSON(r.HTTP.Header) || !json.Valid(r.Body) {
			form, _ = url.ParseQuery(string(r.Body))
		} else if reader := jsonread.NewLenient(r.Body); !walk(&reader, field{}, yield) {
			return
		}
		for _, fields := range []url.Values{r.HTTP.URL.Query(), form} {
			for name, values := range fields {
				for _, value := range values {
					if !yield(field{name: name, value: value}) {
						return
					}
				}
			}
		}
	}
}

// jsonFields iterates over the strings at any depth of a body, if it is JSON.
func jsonFields(body []byte) iter.Seq[field] {
	return func(yield func(field) bool) {
		if json.Valid(body) {
			reader := jsonread.NewLenient(body)
			walk(&reader, field{}, yield)
		}
	}
}

// walk yields the strings in the next value, which belongs to f, until yield returns false. The JSON
// must have passed json.Valid, which limits its depth.
func walk(reader *jsonread.Reader, f field, yield func(field) bool) bool {
	switch reader.Peek() {
	case '{':
		for more := reader.Open('}'); more; more = reader.More('}') {
			if !walk(reader, field{name: string(reader.Name())}, yield) {
				return false
			}
		}
	case '[':
		for more := reader.Open(']'); more; more = reader.More(']') {
			if !walk(reader, field{name: f.name, isElement: true}, yield) {
				return false
			}
		}
	case '"':
		f.start = reader.Offset()
		f.value = string(reader.Text())
		f.end = reader.Offset()
		return yield(f)
	default:
		reader.Skip()
	}
	return true
}
