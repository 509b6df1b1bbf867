package catalog

import (
	"slices"
	"strings"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
)

func tableUpdates() []commitCase {
	return slices.Concat(commonUpdates(must), schemaUpdates, layoutUpdates, snapshotUpdates, statisticsUpdates, formatUpdates)
}

func updateCases() []definition {
	cases := slices.Concat(
		defineCommits(rest.Tables, tableUpdates()),
		defineCommits(rest.Views, commonUpdates(should), viewUpdates))
	for _, k := range []rest.Kind{rest.Tables, rest.Views} {
		operation := commitOperation(k)
		cases = append(cases,
			newCase(operation+"/no-identifier", must, "schema Commit"+kindName(k)+"Request", "the optional fields can be omitted", func(r *caseRun) {
				o := r.newObject(k)
				body := o.commitBody("", setProperty)
				delete(body, "identifier")
				if k == rest.Views {
					delete(body, "requirements")
				}
				r.expectApplied(o, r.succeed(rest.Post(o.path(), body)), hasProperty)
			}),
			newCase(operation+"/metadata-location", must, "response 200", "a commit changes the metadata location", func(r *caseRun) {
				o := r.newObject(k)
				before := o.file
				o.update(r.prepare(o.commitRequest("", setProperty)))
				if r.requireSetup(o, hasProperty); o.file == before {
					r.failf("the metadata changed, but metadata-location was still %q", before)
				}
			}))
	}
	return cases
}

// commonUpdates returns the cases shared by tables and views. The spec states the rule about
// unknown updates only for tables, so the caller supplies its level.
func commonUpdates(unknownLevel runner.Level) []commitCase {
	return []commitCase{
		{
			covers: "set-properties", title: "set-properties adds properties and keeps the others", source: "schema SetPropertiesUpdate",
			updates: `{"action":"set-properties","updates":{"conform.new":"ü 雪 \"a\" \\"}}`,
			want:    `{"properties":{"conform.old":"1","conform.new":"ü 雪 \"a\" \\"}}`,
		},
		{
			covers: "remove-properties", title: "remove-properties removes only the named properties", source: "schema RemovePropertiesUpdate",
			before: setProperty, needs: hasProperty, updates: `{"action":"remove-properties","removals":["conform.old"]}`,
			want: `{"properties":{"conform.old":null,"conform.new":"1"}}`,
		},
		{
			covers: "set-location", title: "set-location either works or is rejected", source: "schema SetLocationUpdate", level: should, feature: customLocations,
			updates: `{"action":"set-location","location":"${location}/moved"}`, want: `{"location":"${location}/moved"}`,
		},
		{
			id: "update-order", title: "updates are applied in order", level: should,
			updates: join(`{"action":"set-properties","updates":{"conform.new":"0"}}`, setProperty), want: hasProperty,
		},
		{
			id: "unknown-update", title: "an unknown update returns 400, and nothing changes", level: unknownLevel,
			updates: join(setProperty, unknownUpdate), rejection: &badRequest,
		},
		{
			id: "unknown-requirement", title: "an unknown requirement returns 400, and nothing changes", level: unknownLevel,
			requirements: unknownRequirement, updates: setProperty, rejection: &badRequest,
		},
		// The spec addresses this rule to clients.
		{
			id: "invalid-new-uuid", covers: "assign-uuid", title: "assigning a different UUID is rejected", source: "schema AssignUUIDUpdate", level: quality,
			updates: `{"action":"assign-uuid","uuid":"` + otherUUID + `"}`,
		},
		{
			id: "invalid-format", covers: "upgrade-format-version", title: "an unknown format version is rejected", source: "schema UpgradeFormatVersionUpdate",
			updates: `{"action":"upgrade-format-version","format-version":99}`,
		},
	}
}

const hasNewColumn = `{"current-schema":{"fields":[` + newColumn + `]}}`

var schemaUpdates = []commitCase{
	{
		covers: "add-schema", title: "add-schema does not change the current schema", source: "schema AddSchemaUpdate",
		updates: addSchema(columns, newColumn), want: `{"current-schema-id":${current-schema-id},"schemas":[{"fields":[` + newColumn + `]}]}`,
	},
	{
		id: "add-schema-last-column", covers: "add-schema", title: "the server computes an omitted last-column-id", source: "schema AddSchemaUpdate",
		updates: strings.Replace(evolveSchema, `"last-column-id":4,`, "", 1), want: `{"last-column-id":4}`,
	},
	{
		id: "add-schema-drop-column", covers: "add-schema", title: "last-column-id does not decrease after a column is dropped", source: metadataSource,
		updates: join(`{"action":"add-schema","last-column-id":3,"schema":{"type":"struct","schema-id":1,"fields":[`+
			`{"id":1,"name":"id","type":"long","required":true}]}}`, useLastSchema),
		want: `{"last-column-id":3}`, gone: `{"current-schema":{"fields":[{"id":3}]}}`,
	},
	{
		id: "add-schema-rename-column", covers: "add-schema", title: "a renamed and widened column keeps its ID", source: tableSpec + "Schema Evolution",
		updates: strings.Replace(evolveSchema, `"name":"n","type":"int"`, `"name":"wide","type":"long"`, 1),
		want:    `{"current-schema":{"fields":[{"id":3,"name":"wide","type":"long"}]}}`,
	},
	{
		covers: "set-current-schema", title: "schema ID -1 selects the last added schema", source: "schema SetCurrentSchemaUpdate",
		updates: evolveSchema, want: hasNewColumn,
	},
	{
		id: "set-current-schema-back", covers: "set-current-schema", title: "an earlier schema can be selected by ID", source: "schema SetCurrentSchemaUpdate",
		before: evolveSchema, updates: `{"action":"set-current-schema","schema-id":${first:current-schema-id}}`,
		want: `{"current-schema-id":${first:current-schema-id}}`,
	},
	{
		covers: "remove-schemas", title: "remove-schemas removes an unused schema", source: "schema RemoveSchemasUpdate", feature: "remove-schemas",
		before: evolveSchema, updates: `{"action":"remove-schemas","schema-ids":[${first:current-schema-id}]}`,
		want: hasNewColumn, gone: `{"schemas":[{"schema-id":${first:current-schema-id}}]}`,
	},
	{
		id: "invalid-schema-id", title: "a missing schema cannot become current, and nothing changes", source: metadataSource,
		updates: join(setProperty, invalidUpdate),
	},
	{
		id: "invalid-field-ids", title: "duplicate column IDs are rejected", source: typesSource,
		updates: join(addSchema(columns, `{"id":3,"name":"added","type":"date","required":false}`), useLastSchema),
	},
	{
		id: "invalid-type", title: "a column of an unknown type is rejected", source: typesSource,
		updates: strings.Replace(evolveSchema, `"date"`, `"no-such-type"`, 1),
	},
	{
		id: "invalid-schema-removal", title: "the current schema cannot be removed", source: metadataSource,
		updates: `{"action":"remove-schemas","schema-ids":[${current-schema-id}]}`,
	},
}

// layoutUpdates change partition specs and sort orders.
var layoutUpdates = []commitCase{
	{
		covers: "add-spec", title: "add-spec does not change the default spec", source: "schema AddPartitionSpecUpdate", updates: addSpec(1),
		want: `{"default-spec-id":${default-spec-id},"last-partition-id":1000,"partition-specs":[{"fields":[{"field-id":1000,"source-id":1}]}]}`,
	},
	{
		id: "add-spec-reused-field", covers: "add-spec", title: "a partition field without an ID gets the ID of an equivalent field", source: partitioningSource,
		firstFormat: 2, before: evolveSpec, needs: `{"partition-specs":[{"fields":[{"field-id":1000}]}]}`,
		updates: join(`{"action":"add-spec","spec":{"spec-id":2,"fields":[`+
			`{"source-id":1,"name":"part","transform":"bucket[16]"},{"source-id":2,"name":"text","transform":"identity"}]}}`, useLastSpec),
		want: `{"default-spec":{"fields":[{"field-id":1000,"source-id":1},{"source-id":2}]}}`,
	},
	{
		covers: "set-default-spec", title: "spec ID -1 selects the last added partition spec", source: "schema SetDefaultSpecUpdate",
		updates: evolveSpec, want: `{"default-spec":{"fields":[{"source-id":1,"transform":"bucket[16]"}]}}`,
	},
	{
		id: "set-default-spec-back", covers: "set-default-spec", title: "an earlier partition spec can be selected by ID", source: "schema SetDefaultSpecUpdate",
		before: evolveSpec, updates: `{"action":"set-default-spec","spec-id":${first:default-spec-id}}`, want: `{"default-spec-id":${first:default-spec-id}}`,
	},
	{
		covers: "remove-partition-specs", title: "remove-partition-specs removes an unused spec", source: "schema RemovePartitionSpecsUpdate",
		feature: "remove-partition-specs", before: evolveSpec, updates: `{"action":"remove-partition-specs","spec-ids":[${first:default-spec-id}]}`,
		gone: `{"partition-specs":[{"spec-id":${first:default-spec-id}}]}`,
	},
	{
		covers: "add-sort-order", title: "add-sort-order does not change the default sort order", source: "schema AddSortOrderUpdate", updates: addOrder(2),
		want: `{"default-sort-order-id":${default-sort-order-id},"sort-orders":[{"fields":[{"source-id":2,"direction":"desc"}]}]}`,
	},
	{
		covers: "set-default-sort-order", title: "sort order ID -1 selects the last added sort order", source: "schema SetDefaultSortOrderUpdate",
		updates: evolveOrder, want: hasSortOrder,
	},
	{id: "invalid-spec-id", title: "a missing spec cannot become the default", source: metadataSource, updates: `{"action":"set-default-spec","spec-id":99}`},
	{id: "invalid-partition-source", title: "a partition field with an unknown source column is rejected", source: partitioningSource, updates: join(addSpec(99), useLastSpec)},
	{
		id: "invalid-spec-removal", title: "the default spec cannot be removed", source: metadataSource,
		updates: `{"action":"remove-partition-specs","spec-ids":[${default-spec-id}]}`,
	},
	{
		id: "invalid-order-id", title: "a missing sort order cannot become the default", source: metadataSource,
		updates: `{"action":"set-default-sort-order","sort-order-id":99}`,
	},
	{id: "invalid-sort-source", title: "a sort field with an unknown source column is rejected", source: sortingSource, updates: join(addOrder(99), useLastOrder)},
}

const (
	encryptionKey = `{"key-id":"k","encrypted-key-metadata":"Y29uZm9ybQ=="}`
	addKey        = `{"action":"add-encryption-key","encryption-key":` + encryptionKey + `}`
	hasKey        = `{"encryption-keys":[` + encryptionKey + `]}`
)

var formatUpdates = []commitCase{
	{
		id: "upgrade-format-version-2", covers: "upgrade-format-version", title: "a v1 table can be upgraded to v2", source: "schema UpgradeFormatVersionUpdate",
		format: 1, updates: `{"action":"upgrade-format-version","format-version":2}`, want: `{"format-version":2}`,
	},
	{
		id: "upgrade-format-version-3", covers: "upgrade-format-version", title: "a v2 table can be upgraded to v3", source: "schema UpgradeFormatVersionUpdate",
		format: 2, feature: "format version 3", updates: `{"action":"upgrade-format-version","format-version":3}`, want: `{"format-version":3,"next-row-id":0}`,
	},
	{
		id: "invalid-downgrade", title: "a format version downgrade is rejected", source: "schema UpgradeFormatVersionUpdate",
		format: 2, updates: `{"action":"upgrade-format-version","format-version":1}`,
	},
	{
		covers: "add-encryption-key", title: "add-encryption-key stores a key", source: "schema AddEncryptionKeyUpdate",
		format: 3, feature: "encryption keys", updates: addKey, want: hasKey,
	},
	{
		covers: "remove-encryption-key", title: "remove-encryption-key removes a key", source: "schema RemoveEncryptionKeyUpdate",
		format: 3, feature: "encryption keys", before: addKey, updates: `{"action":"remove-encryption-key","key-id":"k"}`, gone: hasKey,
	},
}
