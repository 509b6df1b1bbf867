package keys

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/conformance/internal/rest"
)

const (
	metadataFile  = "metadata file"
	maxStateValue = 60 // bytes of a value in a finding
)

// catalogState describes the objects that a mutation changes.
type catalogState struct {
	// objects maps the name of each existing object, such as "table a.b", to its compared fields.
	objects map[string]map[string]string
	// commits is the number of commits to a table, or -1 if it is unknown.
	commits int
}

func (s catalogState) equal(other catalogState) bool {
	return s.commits == other.commits && maps.EqualFunc(s.objects, other.objects, maps.Equal)
}

// join merges two states. The result's commit count is unknown.
func (s catalogState) join(other catalogState) catalogState {
	objects := map[string]map[string]string{}
	maps.Copy(objects, s.objects)
	maps.Copy(objects, other.objects)
	return catalogState{objects, -1}
}

// readState returns the state of the objects that a mutation changes.
func (m mutation) readState() catalogState {
	if m.state == nil {
		return catalogState{commits: -1}
	}
	return m.state()
}

// namespaceStateReader returns a function that reads the state of a namespace.
func (r *caseRun) namespaceStateReader(name string) func() catalogState {
	return func() catalogState {
		namespace := r.Get(rest.NamespacePath(name))
		if namespace == nil {
			return catalogState{commits: -1}
		}
		return catalogState{map[string]map[string]string{"namespace " + name: suiteProperties(namespace["properties"])}, -1}
	}
}

// stateReader returns a function that reads the state of a table or view.
func (r *caseRun) stateReader(o object) func() catalogState {
	return func() catalogState {
		loaded := r.Get(o.path())
		if loaded == nil {
			return catalogState{}
		}
		metadata := rest.AsObject(loaded["metadata"])
		commits := -1
		if log, ok := metadata["metadata-log"].([]any); ok {
			commits = len(log)
		}
		fields := suiteProperties(metadata["properties"])
		fields["UUID"] = fmt.Sprint(metadata[string(o.kind)+"-uuid"])
		fields[metadataFile] = fmt.Sprint(loaded["metadata-location"])
		name := fmt.Sprintf("%s %s.%s", o.kind, o.namespace, o.name)
		return catalogState{map[string]map[string]string{name: fields}, commits}
	}
}

// suiteProperties returns the properties that the suite sets, ignoring those that servers add.
func suiteProperties(properties any) map[string]string {
	fields := map[string]string{}
	for name, value := range rest.AsObject(properties) {
		if strings.HasPrefix(name, "conform.") {
			fields["property "+name] = string(rest.EncodeJSON(value))
		}
	}
	return fields
}

// describeChange returns a sentence that lists only the differences between two states.
func describeChange(before, after catalogState) string {
	if before.equal(after) {
		return "The catalog did not change"
	}
	var changes []string
	for _, name := range sortedKeys(before.objects, after.objects) {
		old, current := before.objects[name], after.objects[name]
		switch {
		case old == nil:
			changes = append(changes, name+" appeared")
		case current == nil:
			changes = append(changes, name+" disappeared")
		case old["UUID"] != current["UUID"]:
			changes = append(changes, name+" was replaced by one with a different UUID")
		case !maps.Equal(old, current):
			changes = append(changes, fmt.Sprintf("%s changed (%s)", name, describeFields(old, current)))
		}
	}
	if changes == nil {
		return fmt.Sprintf("The metadata log went from %d to %d entries", before.commits, after.commits)
	}
	return "In the catalog, " + strings.Join(changes, ", and ")
}

func describeFields(before, after map[string]string) string {
	var changes []string
	for _, name := range sortedKeys(before, after) {
		old, current := cmp.Or(before[name], "unset"), cmp.Or(after[name], "unset")
		if old == current {
			continue
		}
		if name == metadataFile && path.Base(old) != path.Base(current) {
			old, current = path.Base(old), path.Base(current)
		}
		changes = append(changes, fmt.Sprintf("%s from %s to %s", name, rest.Truncate(old, maxStateValue), rest.Truncate(current, maxStateValue)))
	}
	return strings.Join(changes, "; ")
}

// sortedKeys returns the keys that occur in either map.
func sortedKeys[V any](a, b map[string]V) []string {
	names := slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b))
	slices.Sort(names)
	return slices.Compact(names)
}
