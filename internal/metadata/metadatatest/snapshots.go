package metadatatest

import (
	"bytes"
	"fmt"
)

// SnapshotID returns the ID of a snapshot of [WithSnapshots]. The first snapshot has the number 1.
func SnapshotID(number int) int64 { return 1<<62 + int64(number) }

// WithSnapshots returns the metadata of a table at a location, after n appends. It has the size of real metadata, because
// the snapshots have the same summary as those of engines. The branch main points to the last snapshot. The table has at
// least one column.
func WithSnapshots(location string, columns, n int) []byte {
	const firstTime = 1_700_000_000_000
	var fields, list, log bytes.Buffer
	for id := 2; id <= columns; id++ {
		fmt.Fprintf(&fields, `,{"id":%d,"name":"data%d","required":false,"type":"string"}`, id, id)
	}
	for number := 1; number <= n; number++ {
		id, at := SnapshotID(number), firstTime+number
		parent := ""
		if number > 1 {
			list.WriteByte(',')
			log.WriteByte(',')
			parent = fmt.Sprintf(`"parent-snapshot-id":%d,`, SnapshotID(number-1))
		}
		fmt.Fprintf(&list, `{"sequence-number":%d,"snapshot-id":%d,%s"timestamp-ms":%d,"summary":{"operation":"append",`+
			`"added-data-files":"1","added-records":"1000","added-files-size":"123456","changed-partition-count":"1",`+
			`"total-records":"%d","total-files-size":"1234567890","total-data-files":"%d","total-delete-files":"0",`+
			`"total-position-deletes":"0","total-equality-deletes":"0"},"manifest-list":"%s/metadata/`+
			`snap-%d-1-0b1a2c3d-4e5f-6789-abcd-ef0123456789.avro","schema-id":0}`,
			number, id, parent, at, number*1000, number, location, id)
		fmt.Fprintf(&log, `{"timestamp-ms":%d,"snapshot-id":%d}`, at, id)
	}
	last := SnapshotID(n)
	return fmt.Appendf(nil, `{"format-version":2,"table-uuid":"0b1a2c3d-4e5f-4789-abcd-ef0123456789","location":%q,`+
		`"last-sequence-number":%d,"last-updated-ms":%d,"last-column-id":%d,"current-schema-id":0,"schemas":[{"type":"struct",`+
		`"schema-id":0,"fields":[{"id":1,"name":"id","required":true,"type":"long"}%s]}],`+
		`"default-spec-id":0,"partition-specs":[{"spec-id":0,"fields":[]}],"last-partition-id":999,`+
		`"default-sort-order-id":0,"sort-orders":[{"order-id":0,"fields":[]}],"properties":{"owner":"etl"},`+
		`"current-snapshot-id":%d,"refs":{"main":{"snapshot-id":%d,"type":"branch"}},"snapshots":[%s],"statistics":[],`+
		`"partition-statistics":[],"snapshot-log":[%s],"metadata-log":[]}`,
		location, n, firstTime+n, columns, fields.Bytes(), last, last, list.Bytes(), log.Bytes())
}
