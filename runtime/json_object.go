package runtime

import (
	"encoding/json"
	"maps"
	"slices"

	"github.com/onceberg/onceberg/internal/jsonread"
)

// jsonObject has the text of each member of a JSON object. It shares the memory of the object's text.
type jsonObject map[string][]byte

// splitObject returns nil if text is not a JSON object.
func splitObject(text []byte) jsonObject {
	r, object := jsonread.New(text), jsonObject{}
	if r.Peek() != '{' {
		return nil
	}
	for more := r.Open('}'); more; more = r.More('}') {
		name := string(r.Name())
		object[name] = r.Value()
	}
	if !r.Done() {
		return nil
	}
	return object
}

func (o jsonObject) text() []byte {
	text := []byte{'{'}
	for i, name := range slices.Sorted(maps.Keys(o)) {
		if i > 0 {
			text = append(text, ',')
		}
		quoted, _ := json.Marshal(name) // cannot fail on a string
		text = append(append(append(text, quoted...), ':'), o[name]...)
	}
	return append(text, '}')
}
