package generator

import (
	"slices"
	"strings"

	"github.com/onceberg/onceberg/generator/document"
)

// isGoExtension reports whether a field is an extension with which oapi-codegen changes its Go code.
func isGoExtension(name string) bool {
	return strings.HasPrefix(name, "x-go-") || strings.HasPrefix(name, "x-oapi-codegen-") ||
		slices.Contains([]string{"x-omitempty", "x-omitzero", "x-enum-varnames", "x-enumNames", "x-order", "x-deprecated-reason"}, name)
}

// warnAboutExtensions adds one warning for all extensions of oapi-codegen that have no effect, at the place of the first.
func (a *Analysis) warnAboutExtensions() {
	var first document.Pointer
	var names []string
	used := a.Read.UsedComponents(nil)
	a.Read.WalkStructure(func(p document.Pointer, n *document.Node) {
		if component := p.Component(); component != "" && !used[component] {
			return
		}
		for name := range n.Members() {
			hasEffect := name == "x-go-name" && a.config.GoNames
			if isGoExtension(name) && !hasEffect && !slices.Contains(names, name) {
				names = append(names, name)
				if first == "" {
					first = p.To(name)
				}
			}
		}
	})
	if len(names) == 0 {
		return
	}
	hint := ""
	if slices.Contains(names, "x-go-name") {
		hint = "without \"go-names: true\", x-go-name applies only to names that collide; "
	}
	a.warn(a.Read.Errorf(first,
		"these extensions of oapi-codegen are ignored: %s; %sto keep the code of oapi-codegen, set \"router: none\"",
		strings.Join(names, ", "), hint))
}
