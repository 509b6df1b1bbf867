package invariant

import (
	"maps"
	"slices"

	"github.com/onceberg/onceberg/conformance/internal/runner"
	"github.com/onceberg/onceberg/internal/wire/jsonread"
)

func (f *findings) checkTable(d *Document) {
	f.checkRequiredFields(d)
	f.checkDeprecatedFields(d)
	for _, c := range []collection{schemas, specs, orders, snapshots, keys} {
		f.checkUniqueIDs(runner.Must, d, c)
	}
	f.checkUniqueColumns(d)
	f.checkCurrentIDs(d)
	f.checkLayouts(d)
	f.checkCounters(d)
	f.checkRefs(d)
	f.checkLogs(d)
	for _, c := range statisticsFiles {
		f.checkUniqueIDs(runner.Should, d, c)
	}
}

func (f *findings) checkRequiredFields(d *Document) {
	required, ofSnapshots := "format-version last-updated-ms last-column-id", "snapshot-id timestamp-ms"
	if d.format() <= 3 {
		required += " location"
	}
	if d.format() >= 2 {
		required += " table-uuid last-sequence-number schemas current-schema-id partition-specs default-spec-id last-partition-id" +
			" sort-orders default-sort-order-id"
	}
	if d.format() >= 3 {
		required += " next-row-id"
	}
	f.require(runner.Must, tableFields, "", d.object, required)
	// Snapshots from before an upgrade lack the newer format's fields, so require only the v1 ones.
	for i, snapshot := range d.list(snapshots.field) {
		f.require(runner.Must, snapshotFields, at(snapshots.field, i)+"/", snapshot, ofSnapshots)
	}
	if d.format() == 1 && d.has("last-sequence-number") {
		level := runner.Should
		if d.number("last-sequence-number") == 0 {
			// The REST spec allows the field in a response, and 0 is what readers assume anyway.
			level = runner.Quality
		}
		f.addf(level, formatChanges, "last-sequence-number", "was present, but should be omitted in v1")
	}
}

// checkDeprecatedFields checks the copies of the current schema and partition spec that v1 readers
// use.
func (f *findings) checkDeprecatedFields(d *Document) {
	if d.format() != 1 {
		for _, field := range []string{"schema", "partition-spec"} {
			if d.has(field) {
				f.addf(runner.Should, formatChanges, field, "was present, but should be omitted in v%d", d.format())
			}
		}
		return
	}
	// The table spec requires them in the file, but the REST spec doesn't list them for responses.
	f.require(runner.Should, tableFields, "", d.object, "schema partition-spec")
	if schema := d.find(schemas, d.text("current-schema-id")); schema != nil && d.has("schema") && !equal(schema["fields"], d.child("schema")["fields"]) {
		f.addf(runner.Must, tableFields, "schema", "differed from the current schema")
	}
	if spec := d.find(specs, d.text("default-spec-id")); spec != nil && d.has("partition-spec") && !areEquivalent(spec.list("fields"), d.list("partition-spec")) {
		f.addf(runner.Must, tableFields, "partition-spec", "differed from the fields of the default partition spec")
	}
}

// areEquivalent reports whether two partition specs have equivalent fields, ignoring field IDs.
func areEquivalent(a, b []object) bool { return slices.EqualFunc(a, b, isEquivalentField) }

func isEquivalentField(a, b object) bool {
	return a.text("name") == b.text("name") && sameSourceAndTransform(a, b)
}

func sameSourceAndTransform(a, b object) bool {
	return a.text("source-id") == b.text("source-id") && equal(a["source-ids"], b["source-ids"]) && a.text("transform") == b.text("transform")
}

// currentIDs lists the fields that select the current item of a collection.
var currentIDs = []struct {
	idField string
	collection
}{{"current-schema-id", schemas}, {"default-spec-id", specs}, {"default-sort-order-id", orders}}

func (f *findings) checkCurrentIDs(d *Document) {
	for _, current := range currentIDs {
		id := d.text(current.idField)
		if isUnsorted := current.collection == orders && id == "0"; d.has(current.collection.field) && !isUnsorted {
			f.checkExists(tableFields, current.idField, id, d, current.collection)
		}
	}
	f.checkExists(tableFields, "current-snapshot-id", d.currentSnapshot(), d, snapshots)
}

// checkLayouts checks the partition specs and sort orders.
func (f *findings) checkLayouts(d *Document) {
	for i, order := range d.list(orders.field) {
		if (order.text(orders.id) == "0") != (len(order.list("fields")) == 0) {
			f.addf(runner.Must, sorting, at(orders.field, i), "had ID %s and a field count of %d, but ID 0 and only ID 0 means unsorted", order.text(orders.id), len(order.list("fields")))
		}
	}
	schema := d.find(schemas, d.text("current-schema-id"))
	for _, current := range currentIDs[1:] {
		for _, field := range d.find(current.collection, d.text(current.idField)).list("fields") {
			if schema != nil && field.has("source-id") && field.text("transform") != "void" && !slices.Contains(columnIDs(schema), field.number("source-id")) {
				f.addf(runner.Must, current.source, current.idField, "used source column %s, which was not in the current schema", field.text("source-id"))
			}
		}
	}
	for i, spec := range d.list(specs.field) {
		seen := map[string]bool{}
		for _, field := range spec.list("fields") {
			if id := field.text("field-id"); id != "" && seen[id] {
				f.addf(runner.Must, partitioning, at(specs.field, i), "had duplicate partition field ID %s", id)
			}
			seen[field.text("field-id")] = true
		}
	}
}

// checkCounters checks that each counter is at least the highest value in use, so that the next
// writer won't assign a duplicate.
func (f *findings) checkCounters(d *Document) {
	used := map[string][]int64{"last-column-id": columnIDs(d.child("schema"))}
	for _, schema := range d.list(schemas.field) {
		used["last-column-id"] = append(used["last-column-id"], columnIDs(schema)...)
	}
	for _, spec := range d.list(specs.field) {
		for _, field := range spec.list("fields") {
			used["last-partition-id"] = append(used["last-partition-id"], field.number("field-id"))
		}
	}
	for _, snapshot := range d.list(snapshots.field) {
		used["last-sequence-number"] = append(used["last-sequence-number"], snapshot.number("sequence-number"))
		if snapshot.has("first-row-id") {
			used["next-row-id"] = append(used["next-row-id"], snapshot.number("first-row-id")+snapshot.number("added-rows"))
		}
	}
	for _, counter := range slices.Sorted(maps.Keys(used)) {
		if values := used[counter]; d.has(counter) && len(values) > 0 && d.number(counter) < slices.Max(values) {
			f.addf(runner.Must, tableFields, counter, "was %d, but the values in use require at least %d", d.number(counter), slices.Max(values))
		}
	}
}

func (f *findings) checkRefs(d *Document) {
	refs := d.child("refs")
	for _, name := range slices.Sorted(maps.Keys(refs)) {
		ref, path := refs.child(name), "refs/"+jsonread.EscapePointerToken(name)
		f.require(runner.Must, references, path+"/", ref, "snapshot-id type")
		f.checkExists(references, path+"/snapshot-id", ref.text("snapshot-id"), d, snapshots)
		if ref.text("type") == "tag" && (ref.has("min-snapshots-to-keep") || ref.has("max-snapshot-age-ms")) {
			f.addf(runner.Must, references, path, "was a tag, but had branch retention settings")
		}
	}
	if main := refs.child("main"); main != nil && (main.text("type") != "branch" || main.text("snapshot-id") != d.currentSnapshot()) {
		f.addf(runner.Must, tableFields, "refs/main", "was a %s at snapshot %s, but must be a branch at current-snapshot-id %q",
			main.text("type"), main.text("snapshot-id"), d.currentSnapshot())
	}
}
