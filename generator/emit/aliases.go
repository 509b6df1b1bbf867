package emit

import (
	"regexp"
	"strings"

	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/internal/earlier"
	"github.com/onceberg/onceberg/generator/internal/extension"
	"github.com/onceberg/onceberg/generator/oapi"
)

// declaredName matches the declaration of a type or a function.
var declaredName = regexp.MustCompile(`(?m)^\s*(?:type|func) ([\pL\pN_]+)`)

// aliasWriter declares legacy names for types and constants, so that existing code still compiles.
type aliasWriter struct {
	doc             *document.Document
	declared, taken map[string]bool
	code            strings.Builder
}

// renderAliases returns the declarations for each extension.Alias, skipping types that aren't in
// code. Release 0.7 declared these names, including some that 0.6 never had, so they must stay.
// Package earlier adds the remaining 0.6 names.
func renderAliases(d *document.Document, code string) string {
	w := &aliasWriter{doc: d, declared: map[string]bool{}, taken: takenNames(d, nil)}
	for _, match := range declaredName.FindAllStringSubmatch(code, -1) {
		w.declared[match[1]] = true
		w.taken[match[1]] = true
	}
	d.WalkSchemas(func(_ document.Pointer, n *document.Node) {
		members := n.Get("allOf").Elements()
		if n.Has(extension.Alias) && len(members) == 1 {
			ref, _ := members[0].Ref()
			w.addType(n.Get(extension.Alias).Str(), ref)
		}
	})
	return w.code.String()
}

// addType declares an alias for a component, and for the constants, visitors and inline types that
// are prefixed with the component's name.
func (w *aliasWriter) addType(alias string, ref document.Pointer) {
	target := oapi.TypeName(ref.Last())
	if !w.declared[target] || w.taken[alias] {
		return
	}
	for _, suffix := range []string{"", "Visitor", "Funcs"} {
		if w.declared[target+suffix] {
			w.declare("type", alias+suffix, target+suffix)
		}
	}
	schema := w.doc.Lookup(ref)
	for name := range schema.Get(extension.Constants).Members() {
		w.declare("const", alias+strings.TrimPrefix(name, target), name)
	}
	schema.WalkSchemas(ref, func(_ document.Pointer, part *document.Node) {
		inner, isRef := part.Ref()
		if !isRef {
			return
		}
		suffix, hasPrefix := strings.CutPrefix(oapi.TypeName(inner.Last()), target)
		if hasPrefix {
			w.addType(alias+suffix, inner)
		}
	})
}

func (w *aliasWriter) declare(keyword, name, target string) {
	if w.taken[name] {
		return
	}
	w.taken[name] = true
	w.code.WriteString(earlier.AliasDeclaration(keyword, name, target))
}
