package generator

import (
	"fmt"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/plan"
)

// chooseHeader sets a.header to Config.Header, or else to the spec's only key header. It returns an
// error if there are several, because retries with any but the chosen one would run again.
func (a *Analysis) chooseHeader() error {
	c := a.config
	var all, selected []document.Pointer
	for at, op := range a.Read.Operations() {
		all = append(all, at)
		id := op.Get("operationId").Str()
		if (len(c.Only) == 0 || slices.Contains(c.Only, id)) && !slices.Contains(c.Except, id) {
			selected = append(selected, at)
		}
	}
	inSpec := plan.KeyHeaders(a.Read, all...)
	switch names := plan.KeyHeaders(a.Read, selected...); {
	case c.Header != "":
		a.header = c.Header
	case len(names) > 1:
		return fmt.Errorf("the spec declares several key headers, %s, but a package has only one; choose it with %s",
			strings.Join(names, " and "), c.Source.Where("header"))
	case len(names) == 1:
		a.header = names[0]
	case len(inSpec) == 1:
		a.header = inSpec[0]
	default:
		a.header = plan.DefaultHeader
	}
	a.declaresKeys = slices.ContainsFunc(inSpec, func(name string) bool { return strings.EqualFold(name, a.header) })
	return nil
}
