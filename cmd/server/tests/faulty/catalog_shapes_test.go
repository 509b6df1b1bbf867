package faulty

import (
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/conformance"
	"github.com/onceberg/onceberg/internal/testkit"
)

// shapeFaults appear only with the requests that engines send, not with minimal ones.
func shapeFaults() []catalogFault {
	return slices.Concat(listFaults, numberingFaults, engineFaults, sharedNameFaults())
}

var listFaults = []catalogFault{
	{"removes one snapshot of a list", ".*/several-snapshot-ids", cutLists("snapshot-ids", 1)},
	{"removes one schema of a list", ".*/several-schema-ids", cutLists("schema-ids", 1)},
	{"refuses to remove several specs", ".*/several-spec-ids", containing(`"spec-ids":\[\d+,`, respond(400))},
	{"needs sorted removals", ".*/several-removals", editLists("removals", func(keys []any) []any {
		if slices.IsSortedFunc(keys, func(a, b any) int { return strings.Compare(a.(string), b.(string)) }) {
			return keys
		}
		return keys[:1]
	})},
	{"fails to replace and add properties at once", ".*/several-properties", on(commits, containing(`"conform.item4":"4","conform.old"`, respond(500)))},
	{"keeps one blob", ".*/several-blobs", cutLists("blob-metadata", 1)},
	{"fails on a blob of several fields", ".*/several-blob-fields", containing(`"fields":\[\d+,`, respond(500))},
	{"applies one remove-snapshots", ".*/several-expiries", applyFirst("remove-snapshots", 1)},
	{"sets two refs at most", ".*/several-refs", applyFirst("set-snapshot-ref", 2)},
	{"removes one ref", ".*/several-ref-removals", applyFirst("remove-snapshot-ref", 1)},
	{"sets one statistics file", ".*/several-statistics", applyFirst("set-statistics", 1)},
	{"sets one partition statistics file", ".*/several-partition-statistics", applyFirst("set-partition-statistics", 1)},
	{"fails to remove several statistics", ".*/several-statistics-removals", containing(`remove-statistics[^\]]*remove-statistics`, respond(500))},
	{"adds one key", ".*/several-keys", applyFirst("add-encryption-key", 1)},
	{"selects the first new schema", ".*/several-schemas", applyFirst("set-current-schema", 1)},
	{"selects the first new spec", ".*/several-specs", applyFirst("set-default-spec", 1)},
	{"selects the first new order", ".*/several-orders", applyFirst("set-default-sort-order", 1)},
	{"adds one version", ".*/several-versions", applyFirst("add-view-version", 1)},
	{"keeps one partition field for each column", ".*/several-partition-fields", containing(`add-spec.*truncate\[4\]`, oneFieldPerSource)},
	{"keeps one sort field for each column", ".*/several-sort-fields", containing("add-sort-order", oneFieldPerSource)},
	{"checks four requirements", "updateTable/several-requirements", cutLists("requirements", 4)},
	{"checks one requirement of each type", ".*/several-ref-requirements|replaceView/several-requirements", keepOnePer("requirements", "type")},
	{"changes three tables at most", ".*/several-tables", cutLists("table-changes", 3)},
	{"splits a namespace into three levels at most", ".*/several-levels", on("load(Table|View)", when(func(c *call) bool {
		return strings.Count(c.PathValue("namespace"), "\x1f") > 2
	}, respond(404)))},
	{"keeps two levels of a default namespace", ".*/several-default-levels", cutLists("default-namespace", 2)},
	{"fails to replace several dialects", ".*/several-dialects", on("replaceView", containing(`"dialect":"trino".*"dialect":"spark"`, respond(500)))},
	{"fails on several selected columns", ".*/several-fields", containing(`"(select|projected-field-names)":\["\w+",`, respond(500))},
}

var oneFieldPerSource = keepOnePer("fields", "source-id")

var numberingFaults = []catalogFault{
	{"takes the source ID 0 for a missing one", "createTable/.*ids-from-zero", containing(`"source-id":0`, respond(400))},
	{"loses the identifier 0", "createTable/.*ids-from-zero", editLists("identifier-field-ids", func(ids []any) []any {
		return slices.DeleteFunc(ids, func(id any) bool { return encode(id) == "0" })
	})},
	{"refuses the column ID 0 in a view", ".*View/ids-from-zero", on(".*View", containing(`"fields":\[\{"id":0,`, respond(400)))},
	{"keeps one identifier", "createTable/.*ids-.*", cutLists("identifier-field-ids", 1)},
	{"needs the first partition ID 1000", "createTable/.*ids-columns-first", on("createTable", containing(`\[\{"field-id":1001,`, respond(400)))},
	{"needs the lowest IDs for the columns", ".*/.*ids-depth-first", containing(`"id":9,"name":"last"`, respond(400))},
	{"takes a high column ID for a partition ID", ".*/.*ids-with-gaps", containing(`"id":1000,`, respond(400))},
	{"confuses a nested field with a column", ".*/.*ids-.*", containing(`"name":"id".*"name":"id","required":false,"type":"long"`, respond(400))},
}

var engineFaults = []catalogFault{
	{"refuses an unknown member of a spec", ".*/engine-empty-layout", containing(`"spec-id":0,"type"`, respond(400))},
	{"refuses a final slash", ".*/engine-final-slash", containing(`"location":"[^"]*/"`, respond(400))},
	{"refuses the parent -1", ".*/engine-first-append", containing(`"parent-snapshot-id":-1,`, respond(400))},
	{"finds a new schema only with -1", ".*/engine-explicit-ids", containing(`add-schema.*set-current-schema","schema-id":1.*add-spec`, respond(400))},
	{"needs the current schema for a spec", ".*/engine-late-schema", containing(`assert-create.*add-spec.*set-current-schema`, respond(500))},
	{"keeps main removed", ".*/engine-replace.*", containing(`remove-snapshot-ref","ref-name":"main"`, ignore("set-snapshot-ref"))},
	{"needs a stored snapshot for statistics", ".*/engine-statistics", on("updateTable", containing(`add-snapshot.*set-statistics`, respond(400)))},
	{"binds the filter of a report", ".*/engine-masked-filter", containing(`"term":"id","type":"eq","value":"\(`, respond(400))},
	{"fails on a schema in a transaction", ".*/engine-alter", on("commitTransaction", containing(`add-snapshot.*add-schema`, respond(500)))},
}

// editLists applies edit to every list with the given name in the request body.
func editLists(name string, edit func([]any) []any) behaviour {
	var visit func(value any)
	visit = func(value any) {
		if elements := list(object(value)[name]); elements != nil {
			object(value)[name] = edit(elements)
		}
		for _, child := range object(value) {
			visit(child)
		}
		for _, child := range list(value) {
			visit(child)
		}
	}
	return editRequest(func(c *call) { visit(c.body) })
}

func cutLists(name string, length int) behaviour {
	return editLists(name, func(elements []any) []any { return elements[:min(length, len(elements))] })
}

// keepOnePer simulates a server that reads a list into a map, keyed by one field of its elements.
func keepOnePer(name, key string) behaviour {
	return editLists(name, func(elements []any) []any {
		counts := map[any]int{}
		return slices.DeleteFunc(elements, func(element any) bool {
			value := object(element)[key]
			counts[value]++
			return value != nil && counts[value] > 1
		})
	})
}

// applyFirst ignores all but the first n updates with the given action in a commit.
func applyFirst(action string, n int) behaviour {
	return editLists("updates", func(updates []any) []any {
		count := 0
		return slices.DeleteFunc(updates, func(update any) bool {
			if object(update)["action"] != action {
				return false
			}
			count++
			return count > n
		})
	})
}

// sharedNameFaults simulate a unique index on names across all kinds of objects, where one request
// doesn't handle a violation.
func sharedNameFaults() (faults []catalogFault) {
	for _, c := range conformance.CatalogCases() {
		form, held, isSharedName := strings.Cut(c.ID, "named-like-")
		if !isSharedName {
			continue
		}
		collides := func(q *call) bool { return q.form() == form && q.isNameHeldBy(held) }
		faults = append(faults, catalogFault{
			fmt.Sprintf("fails if %s%s meets a %s", form, c.Operation, held), c.Operation + "/" + c.ID, on(c.Operation, when(collides, respond(500))),
		})
	}
	return faults
}

// form returns the prefix of the case IDs for this kind of request.
func (c *call) form() string {
	switch {
	case c.body["stage-create"] == true, strings.Contains(c.text, "assert-create"):
		return "staged-"
	case c.body["overwrite"] == true:
		return "overwrite-"
	case encode(object(c.body["source"])["namespace"]) != encode(object(c.body["destination"])["namespace"]):
		return "move-"
	}
	return ""
}

// isNameHeldBy reports whether an object of the given kind already has the name that the call
// assigns.
func (c *call) isNameHeldBy(kind string) bool {
	var levels []string
	for _, level := range c.newName() {
		levels = append(levels, url.PathEscape(fmt.Sprint(level)))
	}
	last := len(levels) - 1
	if last < 1 {
		return false
	}
	path := strings.Join(levels, "%1F")
	if kind != "namespace" {
		path = strings.Join(levels[:last], "%1F") + "/" + kind + "s/" + levels[last]
	}
	return c.send("GET", "/v1/namespaces/"+path, "").status == 200
}

func (c *call) newName() []any {
	body := c.body
	if changes := list(body["table-changes"]); len(changes) > 0 {
		body = object(changes[0])
	}
	for _, member := range []string{"identifier", "destination"} {
		if id := object(body[member]); id != nil {
			return append(slices.Clone(list(id["namespace"])), id["name"])
		}
	}
	if c.operation == "createNamespace" {
		return list(body["namespace"])
	}
	return []any{c.PathValue("namespace"), body["name"]}
}

var shapeCase = regexp.MustCompile(`^(several-|(staged-)?ids-|engine-|.*named-like-)`)

// A server with all faults of shapes passes all other cases. TestCatalogFaults shows that the cases for shapes find each.
func TestShapeFaultsFailNoOtherCase(t *testing.T) {
	t.Parallel()
	testkit.SkipIfShort(t, "runs hundreds of conformance cases")
	var behaviours []behaviour
	for _, fault := range shapeFaults() {
		if !strings.HasSuffix(fault.fails, "Table/staged-named-like-view") { // a random sequence can have this step too
			behaviours = append(behaviours, fault.behaviour)
		}
	}
	var others []string
	for _, c := range conformance.CatalogCases() {
		// The cases schema and invariants would run the cases that are not selected.
		judgesOthers := c.ID == "schema" || strings.HasPrefix(c.ID, "invariants")
		if !shapeCase.MatchString(c.ID) && !judgesOthers {
			others = append(others, c.Operation+"/"+c.ID)
		}
	}
	report := runCatalog(t, startCatalog(t, newFullCatalog(t), firstOf(behaviours...)), conformance.Options{Only: others, Keep: true})
	for _, r := range report.Results {
		if r.FailsRun() || r.Status == conformance.Inconclusive {
			t.Errorf("%s/%s is %s, want no problem: %s", r.Operation, r.Case, r.Status, r.Finding)
		}
	}
}

// A server may refuse each name that another kind of object has.
func TestSharedNamesMayConflict(t *testing.T) {
	t.Parallel()
	isHeld := func(c *call) bool { return slices.ContainsFunc([]string{"namespace", "table", "view"}, c.isNameHeldBy) }
	server := startCatalog(t, newFullCatalog(t), when(isHeld, respond(409)))
	expectPasses(t, conformance.RunCatalog, conformance.Target{URL: server}, "*/*named-like-*")
}
