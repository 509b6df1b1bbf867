package repair

import (
	"fmt"
	"go/token"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/internal/collision"
	"github.com/onceberg/onceberg/generator/oapi"
)

// field is a property or a parameter that becomes a field of a Go struct.
type field struct {
	name string
	node *document.Node
	at   document.Pointer
}

// nameFields gives each property a Go name that is unique among its struct's fields and methods.
func (r *repairer) nameFields() {
	isInCode := r.findSchemasInCode()
	r.WalkSchemas(func(p document.Pointer, n *document.Node) {
		var fields []field
		for name, property := range n.Get("properties").Members() {
			fields = append(fields, field{name, property, p.To("properties", name)})
		}
		// the properties of an allOf are in the order of its schemas
		slices.SortFunc(fields, func(a, b field) int { return strings.Compare(a.name, b.name) })
		claims := r.assignGoNames(fields, reservedFieldNames(n))
		if isInCode(p) {
			r.warn(collision.Warnings(claims)...)
		}
	})
}

// reservedFieldNames returns the methods and fields that the generator adds to a schema's struct.
func reservedFieldNames(n *document.Node) []string {
	var names []string
	if allowsAdditionalProperties(n) {
		names = append(names, "AdditionalProperties", "MarshalJSON", "UnmarshalJSON")
	}
	if n.Has("discriminator") {
		names = append(names, "Discriminator", "ValueByDiscriminator")
	}
	for _, variant := range variants(n) {
		ref, _ := variant.Ref()
		names = append(names, "As"+oapi.TypeName(ref.Last()), "From"+oapi.TypeName(ref.Last()), "MarshalJSON", "UnmarshalJSON", "MarshalResponse")
	}
	return names
}

// nameParameters applies x-go-name to parameters, and names those without a valid Go name. Package
// emit resolves collisions.
func (r *repairer) nameParameters() {
	r.WalkStructure(func(p document.Pointer, n *document.Node) {
		hasType := n.Has("schema") || n.Has("content")
		if n.Has("in") && hasType {
			r.assignGoNames([]field{{n.Get("name").Str(), n, p}}, nil)
		}
	})
}

// assignGoNames sets x-go-name on the fields that can't use their default Go names. Colliding
// fields use the x-go-name from the spec if there is one; otherwise the first keeps its name and
// the rest are numbered. It returns each field's claim, for collision warnings.
func (r *repairer) assignGoNames(fields []field, reserved []string) (claims []collision.Claim) {
	count := map[string]int{}
	taken := map[string]bool{}
	for _, name := range reserved {
		count[name] = 1
		taken[name] = true
	}

	wanted := make([]string, len(fields))
	for i, f := range fields {
		wanted[i] = oapi.IdiomaticName(f.name)
		count[wanted[i]]++
	}
	for i, f := range fields {
		needsRename := count[wanted[i]] > 1 || !token.IsExported(wanted[i])
		usesGoName := r.useGoNames || needsRename
		if name := r.goNameOf(f.node); name != "" && usesGoName {
			wanted[i] = name
			r.markHandled(r.goNames[f.node.Origin()])
		} else if !token.IsExported(wanted[i]) {
			wanted[i] = "Field" + wanted[i]
		}
	}

	for i, f := range fields {
		name := uniqueName(wanted[i], func(name string) bool {
			isWantedByOther := name != wanted[i] && slices.Contains(wanted, name)
			return taken[name] || isWantedByOther
		})
		taken[name] = true
		if name != oapi.TypeName(f.name) {
			f.node.Set("x-go-name", document.NewString(name))
		}
		if name != oapi.IdiomaticName(f.name) {
			r.report("name", f.at, "its Go name is %s", name)
		}
		label := fmt.Sprintf("the property %q", f.name)
		claims = append(claims, collision.Claim{At: f.at, Label: label, Wanted: wanted[i], IsGranted: name == wanted[i]})
	}
	return claims
}
