package generator

import (
	"fmt"

	"github.com/onceberg/onceberg/generator/document"
)

func (c Config) usesDescriptions() bool { return c.DocComments == FromSpec || c.DocComments == "" }

// replaceDescriptions replaces the spec's descriptions, which oapi-codegen turns into doc comments,
// with the text that Config.DocComments selects.
func (c Config) replaceDescriptions(d *document.Document) error {
	if c.usesDescriptions() {
		return nil
	}
	d.RemoveProse()
	if c.DocComments == NoComments {
		return nil
	}
	var summaries struct{ Operations, Parameters, Schemas map[string]string }
	if err := readYAML(c.Summaries, &summaries); err != nil {
		return fmt.Errorf("summaries: %w", err)
	}
	for _, item := range d.PathItems() {
		for _, method := range document.Methods {
			op := item.Get(method)
			if text := summaries.Operations[op.Get("operationId").Str()]; text != "" {
				op.Set("summary", document.NewString(text))
			}
		}
	}
	d.WalkStructure(func(_ document.Pointer, n *document.Node) {
		if text := summaries.Parameters[n.Get("name").Str()]; text != "" && n.Has("in") {
			n.Set("description", document.NewString(text))
		}
	})
	for name, schema := range d.Root.At("components", "schemas").Members() {
		if text := summaries.Schemas[name]; text != "" && !schema.Has("$ref") {
			schema.Set("description", document.NewString(text))
		}
	}
	return nil
}
