package variant

import (
	"math"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/conformance/internal/rest"
)

// rule restricts the variants of some fields, where the OpenAPI schemas allow more than the specs'
// prose does.
type rule struct {
	// places is a space-separated list of Variant.Place values. OPERATION:PLACE applies only to
	// that operation.
	places string
	reason string

	// requiredFrom, if set, is the first format version that requires the field. In earlier
	// versions, the field may be omitted but its value isn't varied.
	requiredFrom int
	// fixed keeps the sample's value. notAdded prevents adding the field to a sample that doesn't
	// have it.
	fixed, notAdded bool
	// only replaces the values derived from the schema, and more adds to them.
	only, more []value
	// invalid lists the labels of values that are never sent, and mayReject lists those that a
	// server may reject. "*" means all.
	invalid, mayReject string
	// links lists the fields that refer to the same thing, and so must change together.
	links string
}

func (r rule) isRequired(format int) bool { return r.requiredFrom > 0 && format >= r.requiredFrom }

func hasLabel(labels, label string) bool {
	return labels == "*" || slices.Contains(strings.Fields(labels), label)
}

func findRule(operation, place string) rule {
	for _, name := range []string{operation + ":" + place, place} {
		if i := slices.IndexFunc(rules, func(r rule) bool { return slices.Contains(strings.Fields(r.places), name) }); i >= 0 {
			return rules[i]
		}
	}
	return rule{}
}

func parse(text string) any { return rest.DecodeJSON([]byte(text)) }

var rules = []rule{
	// Fields that identify an object or select what the request does.
	{
		places: "TableIdentifier.name TableIdentifier.namespace TableIdentifier.namespace[] CreateNamespaceRequest.namespace " +
			"CreateNamespaceRequest.namespace[] CreateTableRequest.name CreateViewRequest.name RegisterTableRequest.name RegisterViewRequest.name",
		fixed: true, reason: "a server may reject unusual names, which the name-* cases test",
	},
	{places: "query.parent", requiredFrom: 1, fixed: true, reason: "it selects the list"},
	{places: "commitTransaction:CommitTableRequest.identifier", requiredFrom: 1, reason: "each change of a transaction must name its table"},
	{places: "CommitTransactionRequest.table-changes", mayReject: "empty", reason: "the spec does not define a transaction without changes"},
	{
		places: "CreateTableRequest.location CreateViewRequest.location SetLocationUpdate.location RegisterTableRequest.metadata-location " +
			"RegisterViewRequest.metadata-location Snapshot.manifest-list StatisticsFile.statistics-path PartitionStatisticsFile.statistics-path",
		fixed: true, reason: "a location must be in the server's storage",
	},
	{places: "CreateTableRequest.stage-create", fixed: true, reason: "true creates no table; staged tables have their own samples"},
	{places: "RegisterTableRequest.overwrite", mayReject: "true", reason: "a server need not overwrite tables"},
	{places: "query.purgeRequested", mayReject: "true", reason: "a server need not purge tables"},
	{places: "header.Idempotency-Key", fixed: true, reason: "the catalog suite sends no keys"},
	{places: "header.If-None-Match", only: []value{{"unknown", `"conform"`}, {"weak", `W/"conform"`}}, reason: "HTTP defines the form of an ETag"},
	{
		places: "header.X-Iceberg-Access-Delegation", invalid: "empty", mayReject: "none",
		reason: "a header without a value requests no mechanism, and none is newer than the spec of Iceberg 1.12",
	},
	{places: "query.pageToken query.planId", fixed: true, reason: "only the server can issue a value"},
	{
		places: "query.referenced-by", only: []value{{"views", "conform\x1fouter,conform\x1finner"}}, mayReject: "*",
		reason: "the value is a list of views, which a server may look up",
	},
	{places: "ReportMetricsRequest.report-type SQLViewRepresentation.type", fixed: true, reason: "it selects the schema of the object"},

	// Fields that must match the state of the table or view.
	{
		places: "AssignUUIDUpdate.uuid AssertTableUUID.uuid AssertViewUUID.uuid AssertCurrentSchemaId.current-schema-id " +
			"AssertLastAssignedFieldId.last-assigned-field-id AssertLastAssignedPartitionId.last-assigned-partition-id " +
			"AssertDefaultSpecId.default-spec-id AssertDefaultSortOrderId.default-sort-order-id UpgradeFormatVersionUpdate.format-version " +
			"SetCurrentSchemaUpdate.schema-id SetDefaultSpecUpdate.spec-id SetDefaultSortOrderUpdate.sort-order-id " +
			"SetCurrentViewVersionUpdate.view-version-id RemoveSchemasUpdate.schema-ids[] RemovePartitionSpecsUpdate.spec-ids[] " +
			"Snapshot.schema-id ViewVersion.schema-id Schema.identifier-field-ids[] PartitionField.source-id SortField.source-id " +
			"BlobMetadata.fields[] BlobMetadata.sequence-number EncryptedKey.encrypted-by-id " +
			"PlanTableScanRequest.select[] PlanTableScanRequest.stats-fields[] " +
			"PlanTableScanRequest.snapshot-id PlanTableScanRequest.start-snapshot-id PlanTableScanRequest.end-snapshot-id",
		fixed: true, reason: "it refers to something that must exist",
	},
	{
		places: "Snapshot.snapshot-id Snapshot.parent-snapshot-id SnapshotReference.snapshot-id AssertRefSnapshotId.snapshot-id " +
			"RemoveSnapshotsUpdate.snapshot-ids[] StatisticsFile.snapshot-id RemoveStatisticsUpdate.snapshot-id " +
			"PartitionStatisticsFile.snapshot-id RemovePartitionStatisticsUpdate.snapshot-id",
		links: "snapshot-id parent-snapshot-id snapshot-ids", notAdded: true, more: []value{{"negative", number(-firstInexactInteger)}}, mayReject: "zero negative",
		reason: "a snapshot ID is any long, but the table spec recommends positive ones",
	},
	{places: "SetStatisticsUpdate.snapshot-id BlobMetadata.snapshot-id", fixed: true, reason: "it changes with the snapshot ID of the statistics file"},
	{
		places: "SetSnapshotRefUpdate.ref-name RemoveSnapshotRefUpdate.ref-name AssertRefSnapshotId.ref", links: "ref-name ref",
		reason: "requirements and updates name the same ref",
	},
	{places: "RemoveEncryptionKeyUpdate.key-id", links: "key-id", reason: "the key must exist"},
	{
		places: "RemovePropertiesUpdate.removals[] UpdateNamespacePropertiesRequest.removals[]", links: "removals updates",
		only: []value{{"unicode", entries[0].key}, {"punctuation", entries[2].key}}, reason: "the property must exist, and servers reserve some keys",
	},
	{
		places: "Snapshot.timestamp-ms ViewVersion.timestamp-ms", fixed: true,
		reason: "the logs must be in chronological order, and Iceberg's library rejects timestamps that are far apart",
	},

	// Schemas, partition specs and sort orders.
	{
		places: "Schema.schema-id PartitionSpec.spec-id SortOrder.order-id ViewVersion.version-id", only: []value{{"unused", number(42)}}, mayReject: "*",
		reason: "the server assigns the ID, and may insist on the next one",
	},
	{
		places: "StructField.id", only: []value{{"max", number(math.MaxInt32 - 200)}}, mayReject: "*", links: "id last-column-id",
		reason: "the table spec reserves the 200 highest IDs, and a server may insist on the next one",
	},
	{
		places: "AddSchemaUpdate.last-column-id ListType.element-id MapType.key-id MapType.value-id PartitionField.field-id", fixed: true,
		reason: "it follows from the IDs that the table has assigned",
	},
	{
		places: "StructField.type PartitionField.transform SortField.transform StructField.initial-default StructField.write-default", fixed: true,
		reason: "the table spec lists the valid values for each type of column, which the cases all-types, all-transforms and all-defaults send",
	},
	{places: "updateTable:StructField.required", fixed: true, reason: "a new required column needs a default value"},
	{places: "StructType.fields", invalid: "empty", reason: "partitions, sort orders and identifiers need their columns"},
	{places: "updateTable:PartitionSpec.fields", invalid: "empty", reason: "the table has this spec already, so a writer must not add it"},
	{places: "StructField.name PartitionField.name", mayReject: "unicode punctuation", reason: "a server may reject unusual names"},
	{places: "SortOrder.fields", invalid: "empty", reason: "only the order with the ID 0 is unsorted"},

	// Snapshots and refs.
	{
		places: "Snapshot.sequence-number", requiredFrom: 2, notAdded: true, only: []value{{"large", number(firstInexactInteger)}}, mayReject: "*",
		reason: "formats 2 and 3 require a number above the last one, and a server may insist on the next one",
	},
	{places: "Snapshot.first-row-id", requiredFrom: 3, fixed: true, reason: "format 3 requires the next row ID of the table"},
	{places: "Snapshot.added-rows", requiredFrom: 3, notAdded: true, invalid: "max", reason: "only format 3 has it, and adds it to the next row ID"},
	{places: "SnapshotReference.type", fixed: true, reason: "a tag lacks some branch fields, so each type has its own sample"},
	{places: "SnapshotReference.max-ref-age-ms", invalid: "zero", more: []value{{"one", number(1)}}, reason: "it must be positive"},
	{
		places: "SnapshotReference.max-snapshot-age-ms SnapshotReference.min-snapshots-to-keep", notAdded: true, invalid: "zero",
		more: []value{{"one", number(1)}}, reason: "it must be positive, and only a branch has it",
	},
	{places: "BlobMetadata.type", mayReject: "*", reason: "the Puffin spec lists the types of blobs"},
	{places: "StatisticsFile.file-size-in-bytes", invalid: "zero", reason: "a file is larger than its footer"},
	{
		places: "StatisticsFile.file-footer-size-in-bytes PartitionStatisticsFile.file-size-in-bytes", only: []value{{"large", number(1 << 32)}},
		reason: "a footer is smaller than its file, and neither is empty",
	},

	// Views.
	{places: "ViewVersion.representations", invalid: "empty", reason: "a version needs a definition"},
	{
		places: "replaceView:SQLViewRepresentation.dialect", mayReject: "*", reason: "a server may keep a view from losing a dialect",
		only: []value{{"replaces-spark", "trino"}, {"unusual-replaces-spark", unicodeText + punctuationText}},
	},
	{places: "ViewVersion.default-catalog", invalid: "empty", reason: "the view spec represents the absence of a catalog by omitting the field"},
	{
		places: "SQLViewRepresentation.sql", reason: "it must be a SELECT statement",
		only: []value{{"unicode", "select '" + unicodeText + "' -- \"a\" \\\n\t"}, {"long", "select '" + strings.Repeat("x", 5000) + "'"}},
	},

	// Scans.
	{places: "CounterResult.unit", only: []value{{"bytes", "bytes"}}, reason: "the spec lists no units, so a server may know only those of Iceberg's library"},
	{places: "TimerResult.time-unit", only: []value{{"milliseconds", "milliseconds"}}, reason: "as for the unit of a counter"},
	{
		places: "ScanReport.filter PlanTableScanRequest.filter", only: filters, mayReject: "reference",
		reason: "a predicate must fit the columns, and the form with references is newer than the released servers",
	},
	{
		places: "ComparisonPredicate.term ComparisonPredicate.value ComparisonPredicate.left ComparisonPredicate.right UnaryPredicate.term " +
			"UnaryPredicate.child", requiredFrom: 1, fixed: true, reason: "a predicate needs its operands in exactly one of the two forms",
	},
	{places: "planTableScan:UnaryPredicate.type", invalid: "is-nan not-nan", reason: "only floating-point columns can be NaN"},
	{places: "PlanTableScanRequest.select PlanTableScanRequest.min-rows-requested", mayReject: "empty zero", reason: "the spec does not define a scan for nothing"},
}

// filters are predicates for a table with the columns id and text.
var filters = []value{
	{"true", true},
	{"false", false},
	{"deprecated-true", parse(`{"type":"true"}`)},
	{"deprecated-false", parse(`{"type":"false"}`)},
	{"set", parse(`{"type":"not","child":{"type":"in","term":"id","values":[1,9007199254740993]}}`)},
	{"transform", parse(`{"type":"eq","term":{"type":"transform","transform":"bucket[16]","term":"id"},"value":1}`)},
	{"reference", parse(`{"type":"eq","left":{"type":"reference","name":"id"},"right":1}`)},
}
