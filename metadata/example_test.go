package metadata_test

import (
	"context"
	"fmt"

	"github.com/onceberg/onceberg/metadata"
)

// Two clients send the same change of the schema. The second client has read an old version of the table.
func Example() {
	table, err := metadata.CreateTable([]byte(`{"name": "events", "schema": {"type": "struct", "fields": []}}`), "s3://lake/events")
	if err != nil {
		panic(err)
	}
	commit, err := metadata.ParseCommit([]byte(`{
		"requirements": [{"type": "assert-current-schema-id", "current-schema-id": 0}],
		"updates": [
			{"action": "add-schema", "schema": {"type": "struct", "fields": [{"id": 1, "name": "at", "type": "date", "required": false}]}},
			{"action": "set-current-schema", "schema-id": -1}]}`))
	if err != nil {
		panic(err)
	}
	if table, err = commit.Apply(context.Background(), table); err != nil {
		panic(err)
	}
	fmt.Printf("%.32s...\n", table.FileLocation())
	_, err = commit.Apply(context.Background(), table)
	fmt.Println(err)
	// Output:
	// s3://lake/events/metadata/00001-...
	// 409 CommitFailedException: Requirement failed: current schema changed: expected id 0 != 1
}
