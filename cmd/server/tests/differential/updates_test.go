//go:build interop

package differential

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

func update(action string, namesAndValues ...any) object {
	u := object{"action": action}
	for pair := range slices.Chunk(namesAndValues, 2) {
		u[pair[0].(string)] = pair[1]
	}
	return u
}

// idIn returns the ID of an item in a metadata list, or occasionally an unknown ID.
func (g *generator) idIn(list, name string) any {
	return g.mostly(cmp.Or(g.pick(fieldValues(g.current[list], name)...), any(77)), 77)
}

func (g *generator) snapshotID() any { return g.idIn("snapshots", "snapshot-id") }

// timestamp returns a time that is either near the present or far from it. No two offsets differ by
// anything close to the one-minute limit.
func (g *generator) timestamp() int64 {
	return time.Now().UnixMilli() + 1000*number(g.mostly(0, -40, -80, 40, 120, -3600, 8*3600))
}

func (g *generator) propertyKey() any {
	if g.oneIn(200) {
		return strings.Repeat("k", 50_001)
	}
	return g.pick("a", "b", "", "write.metadata.previous-versions-max", "commit.retry.num-retries", "encryption.key-id",
		"write.metadata.metrics.column.a", "version.history.num-entries", "replace.drop-dialect.allowed")
}

func (g *generator) properties() object {
	return object{g.propertyKey().(string): g.mostly(g.pick("1", "2", "3", "true"), "", "0", "-1", "+2", "3000000000")}
}

func (g *generator) createTable() object {
	g.current["format-version"] = 1 + g.IntN(3)
	properties := g.pick(object{}, g.properties()).(object)
	properties["format-version"] = fmt.Sprint(g.version())
	return object{"name": "t", "schema": g.evolveSchema(), "partition-spec": g.spec(), "write-order": g.order(), "properties": properties}
}

// createTableByCommit returns the commit of a staged table.
func (g *generator) createTableByCommit() object {
	request := g.createTable()
	return object{"requirements": []any{object{"type": "assert-create"}}, "updates": append([]any{
		update("assign-uuid", "uuid", "9c12d441-03fe-4693-9a96-a0705ddf69c1"), update("upgrade-format-version", "format-version", g.version()),
		update("add-schema", "schema", request["schema"]), update("set-current-schema", "schema-id", -1),
		update("add-spec", "spec", request["partition-spec"]), update("set-default-spec", "spec-id", -1),
		update("add-sort-order", "sort-order", request["write-order"]), update("set-default-sort-order", "sort-order-id", -1),
		update("set-location", "location", location),
	}, g.tableUpdates()...)}
}

func (g *generator) commitTable() object {
	requirements := g.some(0, 1, g.tableRequirement)
	updates := g.tableUpdates()
	for g.oneIn(3) {
		updates = append(updates, g.tableUpdates()...)
	}
	return object{"requirements": requirements, "updates": updates}
}

func (g *generator) tableRequirement() any {
	equal := func(name, member string) object {
		return object{"type": "assert-" + name, name: g.mostly(g.current[member], 1)}
	}
	refs, _ := g.current["refs"].(object)
	main, _ := refs["main"].(object)
	return g.pick(object{"type": "assert-table-uuid", "uuid": g.mostly(g.current["table-uuid"], "other")},
		object{"type": "assert-ref-snapshot-id", "ref": g.refName(), "snapshot-id": main["snapshot-id"]},
		equal("last-assigned-field-id", "last-column-id"), equal("last-assigned-partition-id", "last-partition-id"),
		equal("current-schema-id", "current-schema-id"), equal("default-spec-id", "default-spec-id"),
		equal("default-sort-order-id", "default-sort-order-id"))
}

func (g *generator) refName() any { return g.pick("main", "main", "main", "work", "release") }

func (g *generator) setRef(snapshot any) object {
	ref := update("set-snapshot-ref", "ref-name", g.refName(), "type", g.mostly("branch", "tag"), "snapshot-id", snapshot)
	if g.oneIn(6) {
		ref[g.pick("min-snapshots-to-keep", "max-snapshot-age-ms", "max-ref-age-ms").(string)] = g.IntN(5)
	}
	return ref
}

func (g *generator) appendSnapshot() []any {
	snapshot := object{
		"snapshot-id": g.Int64(), "timestamp-ms": g.timestamp(), "manifest-list": "list.avro", "schema-id": 0,
		"summary": object{"operation": g.pick("append", "delete"), "engine": "x"},
	}
	if len(elements(g.current["snapshots"])) > 0 && !g.oneIn(8) {
		snapshot["parent-snapshot-id"] = g.snapshotID()
	}
	if g.version() > 1 {
		snapshot["sequence-number"] = g.mostly(g.next("last-sequence-number"), 1, 50)
	}
	if g.version() > 2 || g.oneIn(10) {
		snapshot["first-row-id"], snapshot["added-rows"], snapshot["key-id"] = g.mostly(g.next("next-row-id")-1, 0), 1, "k"
	}
	if g.oneIn(25) {
		delete(snapshot, "manifest-list")
		snapshot["manifests"] = []any{"manifest.avro"}
	}
	g.current["snapshots"] = append(elements(g.current["snapshots"]), snapshot)
	return []any{update("add-snapshot", "snapshot", snapshot), g.setRef(snapshot["snapshot-id"])}
}

// tableUpdates returns the updates for one change of a table.
func (g *generator) tableUpdates() []any {
	mostlyBoth := func(updates ...any) []any { return updates[:g.mostly(2, 1).(int)] }
	switch choice := g.IntN(20); {
	case choice < 5:
		return mostlyBoth(g.appendSnapshot()...)
	case choice < 9:
		return mostlyBoth(update("add-schema", "schema", g.evolveSchema()), update("set-current-schema", "schema-id", -1))
	case choice < 11:
		return mostlyBoth(update("add-spec", "spec", g.spec()), update("set-default-spec", "spec-id", -1))
	case choice < 12:
		return mostlyBoth(update("add-sort-order", "sort-order", g.order()), update("set-default-sort-order", "sort-order-id", -1))
	case choice < 14:
		return []any{g.pick(g.setRef(g.snapshotID()), update("remove-snapshots", "snapshot-ids", g.some(1, 2, g.snapshotID)))}
	case choice < 15:
		return []any{g.commonUpdate()}
	}
	statistics := object{
		"snapshot-id": g.snapshotID(), "statistics-path": "p", "file-size-in-bytes": 9, "file-footer-size-in-bytes": 1,
		"blob-metadata": []any{object{"type": "t", "snapshot-id": 1, "sequence-number": 1, "fields": []any{1}, "properties": object{"ndv": "1"}}},
	}
	key := object{
		"key-id": g.pick("k", "l"), "encrypted-key-metadata": g.pick("AAAA", "AA==", "AA", "A", "AA\nAA", "-_-_"),
		"encrypted-by-id": "m", "properties": object{"a": "b"},
	}
	return []any{g.pick(
		update("set-current-schema", "schema-id", g.idIn("schemas", "schema-id")),
		update("set-default-spec", "spec-id", g.idIn("partition-specs", "spec-id")),
		update("set-default-sort-order", "sort-order-id", g.idIn("sort-orders", "order-id")),
		update("remove-schemas", "schema-ids", []any{g.idIn("schemas", "schema-id")}),
		update("remove-partition-specs", "spec-ids", []any{g.idIn("partition-specs", "spec-id")}),
		update("remove-snapshot-ref", "ref-name", g.refName()), update("upgrade-format-version", "format-version", 1+g.IntN(3)),
		update("set-statistics", "statistics", statistics), update("remove-statistics", "snapshot-id", g.snapshotID()),
		update("set-partition-statistics", "partition-statistics", statistics), update("remove-partition-statistics", "snapshot-id", g.snapshotID()),
		update("add-encryption-key", "encryption-key", key), update("remove-encryption-key", "key-id", "k"),
	)}
}

// commonUpdate returns an update that exists for tables and for views.
func (g *generator) commonUpdate() any {
	return g.pick(update("set-properties", "updates", g.properties()), update("set-properties", "updates", g.properties()),
		update("remove-properties", "removals", g.some(0, 2, g.propertyKey)),
		update("set-location", "location", g.pick("file:/u", "s3://b/t/", "")), update("upgrade-format-version", "format-version", g.IntN(3)),
		update("assign-uuid", "uuid", g.pick(cmp.Or(g.current["table-uuid"], g.current["view-uuid"]), "11111111-1111-4111-8111-111111111111")))
}

func (g *generator) viewVersion(schema any) object {
	query := func(dialect any) any {
		return object{"type": "sql", "sql": fmt.Sprint("select ", g.IntN(5)), "dialect": dialect}
	}
	return object{
		"version-id": g.mostly(1+g.IntN(5), 0, 100), "timestamp-ms": g.timestamp(), "schema-id": schema,
		"summary": object{"engine": "x"}, "default-catalog": "c", "default-namespace": g.mostly([]any{"n"}, []any{}),
		"representations": g.mostly([]any{query("spark")}, []any{}, []any{query("trino")}, []any{query("spark"), query(g.pick("Spark", "trino"))}),
	}
}

func (g *generator) createView() object {
	return object{"name": "v", "schema": g.evolveSchema(), "view-version": g.viewVersion(0), "properties": g.properties()}
}

func (g *generator) commitView() object {
	g.current["last-column-id"] = 200
	setLast := update("set-current-view-version", "view-version-id", -1)
	var updates []any
	for len(updates) == 0 || g.oneIn(3) {
		updates = append(updates, elements(g.pick(
			[]any{update("add-schema", "schema", g.evolveSchema()), update("add-view-version", "view-version", g.viewVersion(-1)), setLast},
			[]any{update("add-view-version", "view-version", g.viewVersion(g.idIn("schemas", "schema-id"))), setLast}[:1+g.IntN(2)],
			[]any{update("set-current-view-version", "view-version-id", g.idIn("versions", "version-id"))},
			[]any{g.commonUpdate()},
		))...)
	}
	return object{"requirements": []any{object{"type": "assert-view-uuid", "uuid": g.mostly(g.current["view-uuid"], "other")}}, "updates": updates}
}
