package emit

import (
	"fmt"
	"slices"
	"strings"

	"github.com/oapi-codegen/oapi-codegen/v2/pkg/codegen"

	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/oapi"
	"github.com/onceberg/onceberg/generator/plan"
)

// unionExtension passes the pointer of a union through oapi-codegen to the template.
const unionExtension = "x-onceberg-union"

// unions has the functions that the template for unions calls.
type unions struct {
	variants map[document.Pointer][][]plan.Variant
	taken    map[string]bool // the Go names of schemas and operations
}

// markUnions adds unionExtension to the unions without a discriminator.
func markUnions(d *document.Document, p *plan.Plan) unions {
	for at := range p.Unions {
		if n := d.Lookup(at); n != nil {
			n.Set(unionExtension, document.NewString(string(at)))
		}
	}
	u := unions{variants: p.Unions, taken: map[string]bool{}}
	for name, schema := range d.Root.At("components", "schemas").Members() {
		u.taken[oapi.TypeName(name)], u.taken[schema.Get("x-go-name").Str()] = true, true
	}
	for _, op := range p.Operations {
		u.taken["Operation"+oapi.TypeName(op.ID)] = true
	}
	return u
}

// visitorNames has the names of a union's visitor interface, and of its method that takes a visitor.
type visitorNames struct{ Interface, Method string }

// visitorNames returns names such as TableUpdateVisitor and Visit. If the spec needs such a name, the
// visitor gets a longer one.
func (u unions) visitorNames(t codegen.TypeDefinition) visitorNames {
	hasField := func(name string) bool {
		return slices.ContainsFunc(t.Schema.Properties, func(p codegen.Property) bool { return p.GoFieldName() == name })
	}
	suffix, method := "Visitor", "Visit"
	for u.taken[t.TypeName+suffix] || hasField(suffix) { // the type of a field may have the name, too
		suffix += "Interface"
	}
	for hasField(method) {
		method += "Variant"
	}
	return visitorNames{t.TypeName + suffix, method}
}

// describe returns the arguments of codec.As that describe a variant, each after a comma.
func (u unions) describe(union codegen.Schema, variant codegen.UnionElement) string {
	var arguments strings.Builder
	descriptions := u.descriptions(union, variant)
	for _, v := range descriptions {
		var fields []string
		if len(v.Types) > 0 {
			fields = append(fields, "Types: "+typesExpression(v.Types))
		}
		if v.Tag != "" {
			fields = append(fields, fmt.Sprintf("Tag: %q", v.Tag))
		}
		addList := func(name string, list []string) {
			if len(list) > 0 {
				fields = append(fields, fmt.Sprintf("%s: %#v", name, list))
			}
		}
		addList("Values", v.Values)
		addList("Required", v.Required)
		addList("Forbidden", v.Forbidden)
		arguments.WriteString(",\ncodec.Variant{" + strings.Join(fields, ", ") + "}")
	}
	return arguments.String()
}

func (u unions) descriptions(union codegen.Schema, variant codegen.UnionElement) []plan.Variant {
	if union.Discriminator != nil {
		tag := union.Discriminator.Property
		v := plan.Variant{Types: []string{"object"}, Tag: tag, Required: []string{tag}}
		for _, c := range union.DiscriminatorCases() {
			if c.Method == variant.Method() {
				v.Values = append(v.Values, c.Value)
			}
		}
		return []plan.Variant{v}
	}
	if union.OAPISchema == nil {
		return nil
	}
	at, _ := union.OAPISchema.Extensions[unionExtension].(string)
	if variants := u.variants[document.Pointer(at)]; len(variants) == len(union.UnionElements) {
		return variants[slices.Index(union.UnionElements, variant)]
	}
	return nil
}
