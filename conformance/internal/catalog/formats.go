package catalog

import (
	"fmt"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
)

// formatDependent lists the cases that depend on the format version, in addition to those that set
// inAllFormats.
var formatDependent = strings.Fields(`createTable/field-ids createTable/nested-layout createTable/nested-identifier createTable/staged
	updateTable/assert-create-met updateTable/staged-snapshot updateTable/staged-layout updateTable/expire-tagged loadTable/snapshots-refs
	updateTable/drop-partition-field commitTransaction/two-namespaces registerTable/register registerTable/commit-afterwards`)

// inOtherFormats returns v1 and v3 copies of each case that depends on the format version.
func inOtherFormats(all []definition) (cases []definition) {
	for _, format := range []int{1, 3} {
		for _, d := range all {
			if format < d.firstFormat || !d.inAllFormats && !slices.Contains(formatDependent, d.Operation+"/"+d.ID) {
				continue
			}
			run := d.run
			d.ID, d.Title = fmt.Sprintf("v%d-%s", format, d.ID), fmt.Sprintf("v%d table: %s", format, d.Title)
			d.run = func(r *caseRun) {
				r.useFormat(format)
				run(r)
			}
			cases = append(cases, d)
		}
	}
	return cases
}

// useFormat makes the case create its tables with the given format version; 0 keeps the default. It
// skips the case if the server doesn't support that version.
func (r *caseRun) useFormat(format int) {
	if format == 0 || format == defaultFormat {
		return
	}
	if _, isKnown := r.formats.Load(format); !isKnown {
		var o *object
		switch probe := r.try(func() { o = r.newTableInFormat(format) }); {
		case probe.Level == quality, probe.Harm == runner.RefusedRequest:
			r.skipf("the server does not support format version %d; see createTable/format-%[1]d", format)
		case probe.err != nil:
			r.endWith(probe, probe.err)
		case o.metadata["current-schema"] == nil || o.metadata["default-spec"] == nil:
			r.skipf("needs the schemas and partition-specs fields, which are optional in v1 and which the server omitted")
		default:
			r.formats.Store(format, true)
		}
	}
	r.format = format
}

// inFormat rewrites a create-table request to use the case's format version. Other requests are
// returned unchanged.
func (r *caseRun) inFormat(q rest.Request) rest.Request {
	if properties := rest.AsObject(rest.AsObject(q.Body)["properties"]); r.format != 0 && properties["format-version"] != nil {
		properties["format-version"] = fmt.Sprint(r.format)
	}
	return q
}

// expectFormat fails the case if a table doesn't have the case's format version, which the server
// is known to support.
func (r *caseRun) expectFormat(o *object) {
	if r.format != 0 && o.kind == rest.Tables {
		r.expectContent("in the table metadata", o.metadata, jsonObject{"format-version": r.format})
	}
}

// adaptSnapshots adjusts new snapshots to the table's format version, adding the fields that it
// requires and removing those that it doesn't have.
func (o *object) adaptSnapshots(updates []any) {
	const rows = 10
	format, nextRow := asInt(o.metadata["format-version"]), asInt(o.metadata["next-row-id"])
	for _, update := range updates {
		if upgrade := rest.AsObject(update)["format-version"]; upgrade != nil {
			format = asInt(upgrade)
		}
		switch snapshot := rest.AsObject(rest.AsObject(update)["snapshot"]); {
		case snapshot == nil:
		case format == 1 && asInt(snapshot["sequence-number"]) > 0:
			delete(snapshot, "sequence-number")
		case format >= 3 && snapshot["first-row-id"] == nil:
			snapshot["first-row-id"], snapshot["added-rows"] = parse(fmt.Sprint(nextRow)), parse(fmt.Sprint(rows))
			nextRow += rows
		}
	}
}

func upgradeTo(format int) string {
	return fmt.Sprintf(`{"action":"upgrade-format-version","format-version":%d}`, format)
}

const upgradeSource = "schema UpgradeFormatVersionUpdate"

func upgradeCases() (cases []definition) {
	for _, formats := range [][2]int{{1, 2}, {2, 3}, {1, 3}} {
		from, to := formats[0], formats[1]
		name, title := fmt.Sprintf("updateTable/upgrade-%d-to-%d", from, to), fmt.Sprintf("an upgrade from v%d to v%d", from, to)
		cases = append(cases,
			newCase(name, should, upgradeSource, title+" keeps the history, and later commits work",
				func(r *caseRun) { r.testUpgrade(from, to) }).covering("upgrade-format-version"),
			newCase(name+"-with-append", should, upgradeSource, title+" and an append work in one commit", func(r *caseRun) {
				r.tryUpgrade(r.newTableInFormat(from), to)
				o := r.newTableInFormat(from)
				o.update(r.prepare(o.appendRequest(1)))
				r.commit("", o, upgradeTo(to), o.nextAppend(2))
			}).covering("upgrade-format-version"))
	}
	same := newCase("updateTable/upgrade-to-same", should, upgradeSource, "an upgrade to the current format version is accepted", func(r *caseRun) {
		o := r.newObject(rest.Tables)
		r.commit("", o, upgradeTo(int(asInt(o.metadata["format-version"]))), setProperty)
	})
	same.inAllFormats = true
	return append(cases, same)
}

// tryUpgrade skips the case if the server rejects upgrading o, a table without snapshots, to v3. It
// does nothing for earlier versions.
func (r *caseRun) tryUpgrade(o *object, format int) {
	if format > defaultFormat {
		r.commit(fmt.Sprint("upgrades to format version ", format), o, upgradeTo(format))
	}
}

// nextAppend returns the updates that append a child of snapshot id-1, using the table's next
// sequence number.
func (o *object) nextAppend(id int64) string {
	return join(addSnapshot(id, id-1, asInt(o.metadata["last-sequence-number"])+1), setMain(id))
}

// keptByUpgrade lists the metadata fields that an upgrade must not change.
var keptByUpgrade = strings.Fields(`table-uuid location last-column-id schemas current-schema-id partition-specs default-spec-id
	last-partition-id sort-orders default-sort-order-id snapshots current-snapshot-id snapshot-log refs statistics last-sequence-number`)

func (r *caseRun) testUpgrade(from, to int) {
	r.tryUpgrade(r.newTableInFormat(from), to)
	o := r.newTableInFormat(from)
	r.requireColumnIDs(o)
	for _, updates := range []string{appendSnapshot(1), join(evolveSchema, evolveSpec, evolveOrder), appendSnapshot(2)} {
		o.update(r.prepare(o.commitRequest("", updates)))
	}
	r.send(o.commitRequest("", setRef("v1", "tag", 2))) // tags and statistics are optional
	r.send(o.commitRequest("", setStatistics))
	kept, before := jsonObject{}, r.load(o)
	for _, name := range keptByUpgrade {
		if before[name] != nil {
			kept[name] = withoutDefaults(before[name])
		}
	}
	r.commit("", o, upgradeTo(to))
	r.expectStored(o, kept)
	r.expectRequiredFields(o.metadata, to)
	r.commit("", o, o.nextAppend(3))
	r.commit("", o, `{"action":"add-spec","spec":{"spec-id":2,"fields":[{"field-id":1001,"source-id":2,"name":"text","transform":"identity"}]}}`, useLastSpec)
	r.commit("", o, o.nextAppend(4))
	r.commit("", o, removeFirst)
}

// withoutDefaults returns a pattern for value without its null fields and zero sequence numbers,
// which only some format versions write.
func withoutDefaults(value any) any {
	if list, ok := value.([]any); ok {
		var pattern []any
		for _, element := range list {
			pattern = append(pattern, withoutDefaults(element))
		}
		return pattern
	}
	if rest.AsObject(value) == nil {
		return value
	}
	pattern := jsonObject{}
	for name, child := range rest.AsObject(value) {
		if child != nil && (name != "sequence-number" || asInt(child) != 0) {
			pattern[name] = withoutDefaults(child)
		}
	}
	return pattern
}
