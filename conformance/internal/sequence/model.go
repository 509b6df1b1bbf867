package sequence

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/onceberg/onceberg/conformance/internal/rest"
)

type jsonObject = map[string]any

// The first name is a prefix of the others, and the second matches the third as a SQL LIKE pattern.
var objectNames = []string{"t", "t_1", "tx1"}

// namespaceSuffixes distinguish a sequence's namespaces. The first is a prefix of the second and
// the parent of the third. The last two are decoys, whose names have a different stem.
var namespaceSuffixes = []string{"", "x", ".child", "", ".decoy"}

// Indexes of namespaceSuffixes.
const (
	siblingNamespace = 1 + iota
	childNamespace
	decoyNamespace
	decoyChild
)

// parents maps each nested namespace to its parent.
var parents = map[int]int{childNamespace: 0, decoyChild: decoyNamespace}

// name is the name of a table or view.
type name struct {
	namespace int // an index of namespaceSuffixes
	name      string
}

// model is the state that the acknowledged steps must have produced.
type model struct {
	properties map[int]facts // for each existing namespace
	entries    map[name]*entry
	staged     map[name]rest.Response
	dropped    *entry // the last table dropped without a purge, or nil
}

// entry is a table or view in the model.
type entry struct {
	kind    rest.Kind
	facts   facts
	expired []string // keys of the snapshots that the server expired on its own
	// loaded is the last response that matched the facts. Steps build their requests from it, as a
	// client would.
	loaded
	history history
}

// facts is a flat description of an object, with keys such as "refs/main". An empty value is
// equivalent to a missing key.
type facts map[string]string

// under returns the sorted names in a group of facts, such as "main" in "refs".
func (f facts) under(group string) (names []string) {
	for key, value := range f {
		if name, found := strings.CutPrefix(key, group+"/"); found && value != "" {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// selectors are the facts that determine the current columns. The server assigns their values,
// which may change only in a step that changes the columns.
var selectors = []string{"current-schema-id", "current-version-id"}

// firstDifference returns the first key whose values differ, or "". It checks the UUID and
// selectors first, because a difference there explains the others.
func (f facts) firstDifference(other facts) string {
	for _, key := range slices.Concat([]string{"uuid"}, selectors, slices.Sorted(maps.Keys(f)), slices.Sorted(maps.Keys(other))) {
		if f[key] != other[key] {
			return key
		}
	}
	return ""
}

func (f facts) setRef(name, refType, snapshot string) {
	if f["refs/"+name] = refType + " " + snapshot; name == "main" {
		f["current-snapshot-id"] = snapshot
	}
}

// head returns the snapshot of a branch or tag, or "".
func (f facts) head(ref string) string {
	_, snapshot, _ := strings.Cut(f["refs/"+ref], " ")
	return snapshot
}

func (f facts) refsTo(snapshot string) []string {
	return slices.DeleteFunc(f.under("refs"), func(ref string) bool { return f.head(ref) != snapshot })
}

// setColumns replaces the column facts. IDs are separate facts, because the server assigns them for
// a new table.
func (f facts) setColumns(schema *dataType) {
	maps.DeleteFunc(f, func(key, _ string) bool { return strings.HasPrefix(key, "column") || slices.Contains(selectors, key) })
	schema.walk("", func(path string, c *column) {
		f["columns/"+path], f["column-ids/"+path] = fmt.Sprintf("%s, required: %t", c.Type.Type, c.Required), strconv.Itoa(c.ID)
	})
}

// propertyFacts returns the properties that steps can set. Servers may add others.
func propertyFacts(properties map[string]string) facts {
	f := facts{}
	for key, value := range properties {
		if strings.HasPrefix(key, "conform.") {
			f["properties/"+key] = value
		}
	}
	return f
}
