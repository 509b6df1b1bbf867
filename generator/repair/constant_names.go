package repair

import (
	"fmt"
	"slices"

	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/internal/collision"
	"github.com/onceberg/onceberg/generator/internal/extension"
	"github.com/onceberg/onceberg/generator/internal/spelling"
	"github.com/onceberg/onceberg/generator/oapi"
)

// recordConstantNames reads an x-go-name that maps enum values to the suffixes of their constants.
// Unlike x-enum-varnames, which goes by position, it stays right if a spec update adds a value.
func (r *repairer) recordConstantNames(enum *document.Node) {
	names := enum.Get("x-go-name")
	for _, value := range spelling.ListedValues(enum) {
		if name := names.Get(value.Text); collision.StatedName(name) != "" {
			r.goNames[value.Origin()] = name
			r.markHandled(names)
		}
	}
}

// claimConstant records the Go name that an enum value would get without collisions, and whether it
// got it.
func (r *repairer) claimConstant(enum field, value, wanted string, isGranted bool) {
	label := fmt.Sprintf("the value %q of %s", value, enum.name)
	r.constants = append(r.constants, collision.Claim{At: enum.at, Label: label, Wanted: wanted, IsGranted: isGranted})
}

// warnAboutConstants warns about constants that collide with each other or with a schema.
func (r *repairer) warnAboutConstants() {
	isInCode := r.findSchemasInCode()
	isWanted := map[string]bool{}
	for _, claim := range r.constants {
		isWanted[claim.Wanted] = isWanted[claim.Wanted] || isInCode(claim.At)
	}
	claims := slices.DeleteFunc(r.constants, func(c collision.Claim) bool { return !isWanted[c.Wanted] })
	for name := range r.schemas().Members() {
		at := document.SchemaPointer(name)
		if goName := oapi.TypeName(name); isWanted[goName] {
			claims = append(claims, collision.Claim{At: at, Label: "the schema " + name, Wanted: goName, IsGranted: true})
		}
	}
	const advice = `rename the newer value with "x-go-name: {VALUE: Name}" next to its enum, and ` + extension.MoreGoNamesAdvice
	r.warn(collision.WarningsWithCure(claims, advice)...)
}
