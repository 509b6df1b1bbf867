package sequence

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/onceberg/onceberg/conformance/internal/rest"
)

// jsonObject is a JSON object in a request.
type jsonObject = map[string]any

// The first name is a prefix of the others, and as a pattern of SQL the second matches the third.
var objectNames = []string{"t", "t_1", "tx1"}

// namespaceSuffixes distinguish the namespaces of a sequence: the second has the first as a prefix, and the third is its child.
// The last two are decoys, whose names begin differently.
var namespaceSuffixes = []string{"", "x", ".child", "", ".decoy"}

// Indexes of namespaceSuffixes.
const (
	siblingNamespace = 1 + iota
	childNamespace
	decoyNamespace
	decoyChild
)

// parents contains the parent of each nested namespace.
var parents = map[int]int{childNamespace: 0, decoyChild: decoyNamespace}

// name is the name of a table or view.
type name struct {
	namespace int // an index of namespaceSuffixes
	name      string
}

// model is the state that the acknowledged steps must have produced.
type model struct {
	properties map[int]facts // of each existing namespace
	entries    map[name]*entry
	staged     map[name]rest.Response
	dropped    *entry // the last table that was dropped with its files, or nil
}

// entry is a table or view of the model.
type entry struct {
	kind    rest.Kind
	facts   facts
	expired []string // the keys of the snapshots that the server has removed on its own
	// loaded is the last response that has matched the facts. Steps build their requests from it, as a client does.
	loaded
	history history
}

// facts describes an object by keys such as "refs/main". An empty value equals a missing key.
type facts map[string]string

// under returns the sorted names of a group of facts, such as "main" for "refs".
func (f facts) under(group string) (names []string) {
	for key, value := range f {
		if name, found := strings.CutPrefix(key, group+"/"); found && value != "" {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// selectors are the facts that select the columns. The server chooses their values, which only a step that selects columns may change.
var selectors = []string{"current-schema-id", "current-version-id"}

// firstDifference returns the first key with different values, or "". Another UUID or selector explains further differences.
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

// setColumns replaces the facts about columns. The IDs are separate facts, because the server chooses those of a new table.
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
