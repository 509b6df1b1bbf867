package report

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/generator"
	"github.com/onceberg/onceberg/generator/internal/requestdiff"
	"github.com/onceberg/onceberg/generator/plan"
)

// KeyChange describes an operation whose idempotency key declaration changed, or a new mutation.
type KeyChange struct {
	Operation string `json:"operation"`
	// Old and New are "none", "optional" or "required", or "" if the operation isn't in that spec.
	Old string `json:"old"`
	New string `json:"new"`
}

// GoChange describes an exported symbol in the generated package that was added or removed, or
// whose type or value changed.
type GoChange struct {
	Symbol string   `json:"symbol"` // such as "Snapshot" or "Snapshot.SchemaID"
	Kind   string   `json:"kind"`   // type, field, method, func, const or var
	Old    string   `json:"old"`    // empty if the symbol was added
	New    string   `json:"new"`    // empty if the symbol was removed
	Breaks []string `json:"breaks"` // Servers if existing code may stop compiling or change meaning
}

// CompareWithCode is like Compare, but also generates the code for both specs and sets Diff.Go and
// Diff.Requests.
func CompareWithCode(old, new *generator.Analysis) (Diff, error) {
	before, err := readSymbols(old)
	if err != nil {
		return Diff{}, err
	}
	after, err := readSymbols(new)
	if err != nil {
		return Diff{}, err
	}
	d := Compare(old, new)
	d.Go = compareSymbols(before, after)
	d.newFields = newFieldLines(d.Go, before, after)
	d.Requests = requestdiff.Compare(old, new)
	return d, nil
}

func compareKeys(old, new *plan.Plan) []KeyChange {
	describe := func(op plan.Operation, exists bool) string {
		switch {
		case !exists || !op.Mutates():
			return ""
		case op.KeyRequired:
			return "required"
		case op.Idempotent, op.DeclaresKey(): // the except setting must not hide a new key
			return "optional"
		}
		return "none"
	}

	changes := []KeyChange{}
	listed := map[string]bool{}
	oldIndex := plan.NewIndex(old.Operations)
	newIndex := plan.NewIndex(new.Operations)
	for _, op := range slices.Concat(new.Operations, old.Operations) {
		c := KeyChange{op.ID, describe(oldIndex.Find(op.ID)), describe(newIndex.Find(op.ID))}
		isRemovedWithoutKey := c.Old == "none" && c.New == ""
		if c.Old != c.New && !isRemovedWithoutKey && !listed[op.ID] {
			listed[op.ID] = true
			changes = append(changes, c)
		}
	}
	return changes
}

// String returns the change as a line for a terminal.
func (c KeyChange) String() string { return c.describe(generator.Source{}, nil) }

func (c KeyChange) describe(source generator.Source, otherHeaders []string) string {
	switch {
	case c.Old == "" && c.New == "none":
		return c.Operation + " is new and has no key: a retry runs it again"
	case c.Old == "":
		return c.Operation + " is new and accepts a key (" + c.New + ")"
	case c.New == "":
		return c.Operation + " accepted a key and was removed"
	case c.New == "none" && len(otherHeaders) > 0:
		return c.Operation + " loses the key: a retry with " + strings.Join(otherHeaders, " or ") + " runs it again"
	case c.New == "none":
		return c.Operation + " loses the key: a retry runs it again, unless you list it under " + source.Name("also")
	case c.Old == "none":
		return c.Operation + " gains the key (" + c.New + ")"
	}
	return c.Operation + ": the key becomes " + c.New
}

// newlySealed returns the operations whose responses the guard encrypts only with the new spec.
func newlySealed(old, new *plan.Plan) (ids []string) {
	oldIndex := plan.NewIndex(old.Operations)
	for _, op := range new.Operations {
		if before, _ := oldIndex.Find(op.ID); op.IsSealed() && !before.IsSealed() {
			ids = append(ids, op.ID)
		}
	}
	return ids
}

// secretFields lists the first few of op's secret fields, or returns "" if there are none. It skips
// Iceberg's maps of settings, which lose only their secret entries.
func secretFields(op plan.Operation) string {
	var fields []string
	for _, field := range op.SecretFields() {
		if op.IsSealed() || !slices.Contains(op.Secrets, plan.Secret{Pointer: field, Entries: true}) {
			fields = append(fields, cmp.Or(field, "the response body"))
		}
	}
	return firstFew(fields, fewNames, ", ")
}

// compareSymbols returns the changes between two packages, breaking ones first.
func compareSymbols(before, after map[string]symbol) []GoChange {
	changes := []GoChange{}
	for name, old := range before {
		c := GoChange{Symbol: name, Kind: old.kind, Old: old.String(), Breaks: []string{Servers}}
		switch new, exists := after[name]; {
		case !exists:
		case old.kind != new.kind:
			c.New = new.kind + " " + new.String()
		case old.resolved != new.resolved && old.declared == new.declared:
			c.Old = old.resolved
			c.New = new.resolved
		case old.resolved != new.resolved:
			c.New = new.String()
		case old.value != new.value:
			c.Old = old.value
			c.New = new.value
		case old.comparable && !new.comparable:
			c.Old = "comparable with =="
			c.New = "not comparable"
		default:
			continue
		}
		changes = append(changes, c)
	}

	for name, new := range after {
		if _, existed := before[name]; !existed {
			c := GoChange{Symbol: name, Kind: new.kind, New: new.String(), Breaks: []string{}}
			if requiresImplementation(name, new, before) {
				c.Breaks = []string{Servers}
			}
			changes = append(changes, c)
		}
	}

	slices.SortFunc(changes, func(a, b GoChange) int {
		return cmp.Or(len(b.Breaks)-len(a.Breaks), strings.Compare(a.Symbol, b.Symbol))
	})
	return changes
}

// specName extracts the name of the property or parameter from a result of describeTag.
var specName = regexp.MustCompile(`(?:json|path|query|header|cookie) "([^",]+)`)

// newFieldLines returns a line for each existing type that gains properties or parameters.
func newFieldLines(changes []GoChange, before, after map[string]symbol) (lines []string) {
	gained := map[string][]string{}
	for _, c := range changes {
		owner, _, _ := strings.Cut(c.Symbol, ".")
		name := specName.FindStringSubmatch(after[c.Symbol].value)
		if c.Kind == "field" && c.Old == "" && before[owner].declared == "struct" && name != nil && name[1] != "-" {
			gained[owner] = append(gained[owner], name[1])
		}
	}
	for owner, names := range gained {
		lines = append(lines, owner+" gains "+strings.Join(names, ", "))
	}
	slices.Sort(lines)
	return lines
}

// requiresImplementation reports whether existing code must be extended for an added symbol. A new
// interface method breaks the build, and a visitor with no function for a new variant compiles but
// rejects that variant.
func requiresImplementation(name string, added symbol, before map[string]symbol) bool {
	ownerName, _, _ := strings.Cut(name, ".")
	owner, existed := before[ownerName]
	if !existed || ownerName == "API" {
		return false
	}
	isVariant := added.kind == "field" && strings.HasPrefix(added.declared, "func(")
	return isVariant || owner.declared == "interface"
}

// String returns the value of a constant, or the type of another symbol.
func (s symbol) String() string {
	if s.kind == "const" {
		return strings.TrimSpace(s.declared + " = " + s.value)
	}
	return s.declared
}

// keyLines describes the changes to the keys, and to what the guard stores.
func (d Diff) keyLines() (keys []string) {
	index := plan.NewIndex(d.newOperations)
	for _, c := range d.Keys {
		op, _ := index.Find(c.Operation)
		keys = append(keys, c.describe(d.source, op.OtherKeyHeaders))
		hadKey := c.Old != "" && c.Old != "none"
		if fields := secretFields(op); op.Idempotent && !op.IsSealed() && !hadKey && fields != "" {
			keys = append(keys, op.ID+" doesn't store: "+fields)
		}
	}
	for _, id := range d.Sealed {
		op, _ := index.Find(id)
		keys = append(keys, id+" is sealed, so set Config.SealKey: "+secretFields(op))
	}
	return keys
}

// collapseRemovedTypes returns changes without the members and constants that were removed along
// with a listed type.
func (d Diff) collapseRemovedTypes(changes []GoChange) []GoChange {
	isRemovedType := map[string]bool{}
	for _, c := range changes {
		isRemovedType[c.Symbol] = c.Kind == "type" && c.New == ""
	}
	return slices.DeleteFunc(slices.Clone(changes), func(c GoChange) bool {
		owner, _, hasOwner := strings.Cut(c.Symbol, ".")
		if c.Kind == "const" {
			owner, _, hasOwner = strings.Cut(c.Old, " = ") // see symbol.String
		}
		return c.New == "" && hasOwner && isRemovedType[owner]
	})
}

// breakingGoChanges returns the number of breaking changes, which are at the start of d.Go.
func (d Diff) breakingGoChanges() int {
	if i := slices.IndexFunc(d.Go, func(c GoChange) bool { return len(c.Breaks) == 0 }); i >= 0 {
		return i
	}
	return len(d.Go)
}

// goLines formats sorted changes. The fields and methods of an added or removed type are grouped
// below it.
func goLines(changes []GoChange) []string {
	const width, indent = 120, "         "
	var lines []string
	whole := "" // the last symbol that was added or removed
	for _, c := range changes {
		member, isMember := strings.CutPrefix(c.Symbol, whole+".")
		switch last := len(lines) - 1; {
		case isMember && strings.HasPrefix(lines[last], indent) && len(lines[last])+len(member) < width:
			lines[last] += ", " + member
		case isMember:
			lines = append(lines, indent+"with "+member)
		case c.Old == "":
			lines = append(lines, fmt.Sprintf("added    %s %s %s", c.Kind, c.Symbol, c.New))
			whole = c.Symbol
		case c.New == "":
			lines = append(lines, fmt.Sprintf("removed  %s %s %s", c.Kind, c.Symbol, c.Old))
			whole = c.Symbol
		default:
			lines = append(lines, fmt.Sprintf("changed  %s %s: %s -> %s", c.Kind, c.Symbol, c.Old, c.New))
		}
	}
	return lines
}
