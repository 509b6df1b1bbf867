package report

import (
	"slices"
	"strings"

	"github.com/onceberg/onceberg/generator"
	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/repair"
)

// addRawChanges adds a change for each schema that is typed under one spec and raw JSON under the
// other. The wire format may be the same, but server code no longer compiles.
func (d *Diff) addRawChanges(old, new *generator.Analysis) {
	describe := map[bool]string{false: `"a Go type"`, true: `"raw JSON"`}
	locator := new.Repaired.Locator()
	repair.WalkTyped(new.Repaired, func(p document.Pointer, after *document.Node) {
		before := old.Repaired.Lookup(p)
		if before == nil || before.Kind != document.Object {
			return
		}
		if tokens := p.Tokens(); slices.Contains(variantLists, tokens[len(tokens)-2]) {
			return // the order may differ, and each variant's type is a component of its own
		}
		if after.Has("$ref") && before.Get("$ref").Str() == after.Get("$ref").Str() {
			return // the change is listed for the target of the $ref
		}

		wasRaw := old.Repaired.Resolve(before).IsRawJSON()
		isRaw := new.Repaired.Resolve(after).IsRawJSON()
		if wasRaw == isRaw {
			return
		}

		operation := locator.Errorf(p, "").Operation
		tokens := p.Tokens()[1:]
		if p.Component() == "" && operation != "" {
			tokens = slices.Concat([]string{"operations", operation}, tokens[2:])
		}
		place := strings.ReplaceAll(strings.Join(tokens, "."), ".properties.", ".")
		operations := d.usageOf(place).operations
		// A repair moved the schema to the components.
		if len(operations) == 0 && operation != "" {
			operations = []string{operation}
		}
		d.Changes = append(d.Changes, Change{place, describe[wasRaw], describe[isRaw], []string{Servers}, operations})
	})
}
