package generator

import (
	"slices"
	"strings"

	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/repair"
)

// isGoExtension reports whether name is one of the extensions that customize oapi-codegen's output.
func isGoExtension(name string) bool {
	return strings.HasPrefix(name, "x-go-") || strings.HasPrefix(name, "x-oapi-codegen-") ||
		slices.Contains([]string{"x-omitempty", "x-omitzero", "x-enum-varnames", "x-enumNames", "x-order", "x-deprecated-reason"}, name)
}

// goExtension is an occurrence of such an extension in a spec.
type goExtension struct {
	document.Field
	at document.Pointer
}

// findGoExtensions returns the oapi-codegen extensions in a spec, skipping unused components.
func findGoExtensions(d *document.Document) (found []goExtension) {
	used := d.UsedComponents(nil)
	d.WalkStructure(func(p document.Pointer, n *document.Node) {
		if component := p.Component(); component != "" && !used[component] {
			return
		}
		for _, f := range n.Fields {
			if isGoExtension(f.Name) {
				found = append(found, goExtension{f, p.To(f.Name)})
			}
		}
	})
	return found
}

// warnAboutExtensions adds a single warning for all ignored extensions, located at the first one.
func (a *Analysis) warnAboutExtensions(extensions []goExtension, repaired repair.Result) {
	ignored := slices.DeleteFunc(extensions, func(e goExtension) bool {
		isApplied := a.config.GoNames || repaired.HandledGoName(e.Value)
		return e.Name == "x-go-name" && isApplied
	})
	var names []string
	for _, e := range ignored {
		if !slices.Contains(names, e.Name) {
			names = append(names, e.Name)
		}
	}
	if len(names) == 0 {
		return
	}
	hint := ""
	if slices.Contains(names, "x-go-name") {
		hint = "without " + a.config.Source.WithValue("go-names", "true") + ", x-go-name applies only to properties that collide; "
	}
	a.warn(a.Read.Errorf(ignored[0].at,
		"these oapi-codegen extensions are ignored: %s; %sto keep oapi-codegen's code, set %s%s",
		strings.Join(names, ", "), hint, a.config.Source.WithValue("router", "none"), a.config.Source.InFile("router")))
}
