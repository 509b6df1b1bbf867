package catalog_test

import (
	"testing"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog"
)

// A repeated commit gets no 4xx after its snapshot has expired, because later snapshots use its files.
func TestRepeatedCommitAfterExpiry(t *testing.T) {
	t.Parallel()
	s := start(t, catalog.Config{}).withNamespace()
	s.must(200, s.createTable("t"))
	post := func(status int, commit string) { t.Helper(); s.must(status, s.post(tablePath("t"), commit)) }
	postUnknown := func(commit string) { t.Helper(); s.mustFail(mayHaveExpired, s.post(tablePath("t"), commit)) }
	expire := func(id string) { post(200, update(`{"action":"remove-snapshots","snapshot-ids":[`+id+`]}`)) }
	neverApplied := updateFrom("null", `{"action":"add-snapshot","snapshot":{"snapshot-id":9,"sequence-number":1,`+
		`"timestamp-ms":1,"manifest-list":"file:/none/9.avro","summary":{"operation":"append"}}}`, setMain(9))

	post(200, firstCommit())
	post(200, updateFrom("1", addSnapshot(2, "file:/none/2.avro"), setMain(2)))
	post(200, updateFrom("2", addSnapshot(3, "file:/none/3.avro"), setMain(3)))
	expire("1")
	post(200, firstCommit()) // it is the parent of a snapshot
	expire("2")
	postUnknown(firstCommit()) // only an earlier metadata file has it
	s.mustFail(mayHaveExpired, s.commitTransaction([]string{tableChange("t", firstCommit())}))
	post(409, neverApplied)
	post(200, setProperty("write.metadata.previous-versions-max", "1"))
	postUnknown(firstCommit())
	postUnknown(neverApplied) // the log no longer proves the conflict
}
