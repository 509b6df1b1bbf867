package runtime

import "github.com/onceberg/onceberg/internal/jsonread"

// jsonObject has the text of each member of a JSON object. It shares the memory of the object's text.
type jsonObject map[string][]byte

// splitObject returns nil if text is not a JSON object.
func splitObject(text []byte) jsonObject { return jsonread.SplitObject[[]byte](jsonread.New(text)) }

func (o jsonObject) text() []byte { return jsonread.JoinObject(o) }
