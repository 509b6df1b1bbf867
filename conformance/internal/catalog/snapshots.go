package catalog

import "strings"

const (
	// largeID loses precision if a server parses it as a float64.
	largeID        = 1<<63 - 25
	snapshotSource = "schema AddSnapshotUpdate"
	refSource      = "schema SetSnapshotRefUpdate"
	otherRefs      = "tags and branches other than main"
	retention      = `"type":"branch","snapshot-id":1,"max-ref-age-ms":86400000000,"max-snapshot-age-ms":3600000,"min-snapshots-to-keep":3`
	firstTenRows   = `"first-row-id":0,"added-rows":10`
)

var snapshotUpdates = []commitCase{
	{
		covers: "add-snapshot", title: "the first snapshot is stored with all of its fields", source: snapshotSource, format: 2, updates: appendSnapshot(1),
		want: `{"current-snapshot-id":1,"last-sequence-number":1,"snapshots":[{"snapshot-id":1,"sequence-number":1,` +
			`"manifest-list":"${location}/metadata/snap-1.avro","summary":{"operation":"append","conform":"1"}}]}`,
	},
	{
		id: "add-snapshot-second", covers: "add-snapshot", title: "a second snapshot becomes current", source: snapshotSource, snapshots: 1,
		updates: appendSnapshot(2), want: `{"current-snapshot-id":2,"last-sequence-number":2,"snapshots":[{"snapshot-id":2}]}`,
	},
	// A server may expire snapshots, and the log is optional.
	{
		id: "add-snapshot-history", covers: "add-snapshot", title: "earlier snapshots are kept for time travel", source: metadataSource, level: quality, snapshots: 1,
		updates: appendSnapshot(2),
		want:    `{"snapshots":[{"snapshot-id":1},{"snapshot-id":2,"parent-snapshot-id":1}],"snapshot-log":[{"snapshot-id":1},{"snapshot-id":2}]}`,
	},
	{
		id: "add-snapshot-large-id", covers: "add-snapshot", title: "a snapshot ID keeps all 64 bits", source: "schema Snapshot", format: 2,
		updates: join(addSnapshot(largeID, 0, 1), setMain(largeID)), want: isAtSnapshot(largeID),
	},
	{
		id: "add-snapshot-unpublished", covers: "add-snapshot", title: "a snapshot without set-snapshot-ref does not become current", level: should,
		feature: "snapshots without a branch", snapshots: 1, updates: addSnapshot(2, 1, 2), want: `{"current-snapshot-id":1,"snapshots":[{"snapshot-id":2}]}`,
	},
	{
		id: "add-snapshot-format-1", covers: "add-snapshot", title: "a snapshot in a v1 table needs no sequence number", source: "schema Snapshot", format: 1,
		updates: join(addSnapshot(1, 0, 0), setMain(1)), want: isAtSnapshot(1),
	},
	{
		id: "add-snapshot-format-3", covers: "add-snapshot", title: "a snapshot in a v3 table advances next-row-id", source: "schema TableMetadata", format: 3,
		updates: join(addSnapshot(1, 0, 1, firstTenRows), setMain(1)), want: `{"next-row-id":10,"snapshots":[{"first-row-id":0}]}`,
	},
	{
		id: "set-snapshot-ref-tag", covers: "set-snapshot-ref", title: "a tag is stored", source: refSource, feature: otherRefs, snapshots: 1,
		updates: setRef("v1", "tag", 1), want: `{"refs":{"v1":{"type":"tag","snapshot-id":1}}}`,
	},
	{
		id: "set-snapshot-ref-branch", covers: "set-snapshot-ref", title: "an append to another branch does not change main", source: refSource,
		feature: otherRefs, snapshots: 1, updates: join(addSnapshot(2, 1, 2), setRef("audit", "branch", 2)),
		want: `{"current-snapshot-id":1,"refs":{"audit":{"type":"branch","snapshot-id":2}}}`,
	},
	{
		id: "set-snapshot-ref-retention", covers: "set-snapshot-ref", title: "a branch keeps its retention settings", source: refSource,
		feature: "retention settings", snapshots: 1,
		updates: `{"action":"set-snapshot-ref","ref-name":"main",` + retention + `}`, want: `{"refs":{"main":{` + retention + `}}}`,
	},
	{
		id: "set-snapshot-ref-rollback", covers: "set-snapshot-ref", title: "main can be rolled back to an earlier snapshot", source: refSource, snapshots: 2,
		updates: setMain(1), want: isAtSnapshot(1), gone: `{"current-snapshot-id":2,"snapshots":[{"snapshot-id":1}]}`,
	},
	{
		covers: "remove-snapshot-ref", title: "removing a tag keeps its snapshot", source: "schema RemoveSnapshotRefUpdate", feature: otherRefs,
		snapshots: 1, before: setRef("v1", "tag", 1), updates: `{"action":"remove-snapshot-ref","ref-name":"v1"}`,
		want: isAtSnapshot(1), gone: `{"refs":{"v1":{"type":"tag"}}}`,
	},
	{
		id: "remove-snapshot-ref-main", covers: "remove-snapshot-ref", title: "removing the main branch clears the current snapshot", source: metadataSource,
		feature: "removing the main branch", snapshots: 1, updates: `{"action":"remove-snapshot-ref","ref-name":"main"}`, gone: `{"current-snapshot-id":1}`,
	},
	{
		covers: "remove-snapshots", title: "removing an old snapshot keeps the current one", source: "schema RemoveSnapshotsUpdate", snapshots: 2,
		updates: `{"action":"remove-snapshots","snapshot-ids":[1]}`, want: isAtSnapshot(2), gone: `{"snapshots":[{"snapshot-id":1}]}`,
	},
	{id: "invalid-ref", title: "a branch cannot point to a missing snapshot", source: metadataSource, snapshots: 1, updates: setMain(99)},
	{
		id: "invalid-snapshot-id", title: "a duplicate snapshot ID is rejected", source: tableSpec + "Snapshots", snapshots: 1,
		updates: join(strings.Replace(addSnapshot(1, 0, 2), "snap-", "other-", 1), setMain(1)),
	},
	{
		id: "invalid-sequence-number", title: "a snapshot that reuses a sequence number is rejected", source: tableSpec + "Sequence Numbers", snapshots: 2,
		firstFormat: 2, updates: join(addSnapshot(3, 2, 2), setMain(3)),
	},
	{
		id: "invalid-row-ids", title: "a snapshot that reuses row IDs is rejected", source: tableSpec + "Row Lineage", format: 3,
		before: join(addSnapshot(1, 0, 1, firstTenRows), setMain(1)), needs: `{"snapshots":[{"first-row-id":0}]}`,
		updates: join(addSnapshot(2, 1, 2, firstTenRows), setMain(2)),
	},
}

const (
	statistics = `{"snapshot-id":1,"statistics-path":"${location}/metadata/1.stats","file-size-in-bytes":100,"file-footer-size-in-bytes":50,` +
		`"blob-metadata":[{"type":"apache-datasketches-theta-v1","snapshot-id":1,"sequence-number":1,"fields":[1]}]}`
	setStatistics          = `{"action":"set-statistics","snapshot-id":1,"statistics":` + statistics + `}`
	partitionStatistics    = `{"snapshot-id":1,"statistics-path":"${location}/metadata/1.parquet","file-size-in-bytes":100}`
	setPartitionStatistics = `{"action":"set-partition-statistics","partition-statistics":` + partitionStatistics + `}`
)

var statisticsUpdates = []commitCase{
	{
		covers: "set-statistics", title: "set-statistics stores a statistics file", source: "schema SetStatisticsUpdate",
		feature: "statistics", snapshots: 1, updates: setStatistics, want: `{"statistics":[` + statistics + `]}`,
	},
	{
		covers: "remove-statistics", title: "remove-statistics removes a statistics file", source: "schema RemoveStatisticsUpdate",
		feature: "statistics", snapshots: 1, before: setStatistics,
		updates: `{"action":"remove-statistics","snapshot-id":1}`, gone: `{"statistics":[{"snapshot-id":1}]}`,
	},
	{
		covers: "set-partition-statistics", title: "set-partition-statistics stores a file", source: "schema SetPartitionStatisticsUpdate",
		feature: "partition statistics", snapshots: 1, updates: setPartitionStatistics, want: `{"partition-statistics":[` + partitionStatistics + `]}`,
	},
	{
		covers: "remove-partition-statistics", title: "remove-partition-statistics removes a file", source: "schema RemovePartitionStatisticsUpdate",
		feature: "partition statistics", snapshots: 1, before: setPartitionStatistics,
		updates: `{"action":"remove-partition-statistics","snapshot-id":1}`, gone: `{"partition-statistics":[{"snapshot-id":1}]}`,
	},
}
