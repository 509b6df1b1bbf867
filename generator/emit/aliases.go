package emit

import (
	"fmt"
	"strings"

	"github.com/getkin/kin-openapi/openapi3"

	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/internal/extension"
	"github.com/onceberg/onceberg/generator/oapi"
)

// renderAliases declares each extension.Alias whose target is used, with its constants, so that older programs still compile.
func renderAliases(d *document.Document, used *openapi3.Components, enums map[string][]constant, taken map[string]bool) string {
	var code strings.Builder
	declare := func(keyword, alias, target string) {
		if !taken[alias] {
			fmt.Fprintf(&code, "\n// %[2]s is an earlier name of %[3]s.\n//\n// Deprecated: Use [%[3]s].\n%[1]s %[2]s = %[3]s\n", keyword, alias, target)
		}
		taken[alias] = true
	}
	d.WalkSchemas(func(_ document.Pointer, n *document.Node) {
		alias := n.Get(extension.Alias).Str()
		members := n.Get("allOf").Elements()
		if alias == "" || len(members) != 1 || used == nil {
			return
		}
		ref, _ := members[0].Ref()
		if used.Schemas[ref.Last()] == nil {
			return
		}
		target := oapi.TypeName(ref.Last())
		declare("type", alias, target)
		for _, value := range enums[target] {
			declare("const", alias+strings.TrimPrefix(value.Name, target), value.Name)
		}
	})
	return code.String()
}
