package metadata_test

import (
	"context"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path"
	"strings"
	"testing/fstest"

	"github.com/onceberg/onceberg/metadata"
	"github.com/onceberg/onceberg/runtime"
)

// Two clients send the same schema change, the second based on a stale version of the table.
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

// A catalog creates a table in a local directory, loads it, and commits to it. After each write, it
// stores FileLocation in its database and responds with JSON.
//
// In these examples, the must helper panics on error. A real handler returns the error unchanged,
// because it already carries the status and type that clients expect.
func ExampleWarehouse() {
	ctx := context.Background()
	folder := must(os.MkdirTemp("", "warehouse"))
	defer os.RemoveAll(folder)
	files := must(metadata.OpenWarehouse([]string{folder}))

	// createTable
	created := must(metadata.CreateTable([]byte(`{"name": "events", "schema": {"type": "struct", "fields": []}}`), files.NewLocation()))
	if err := files.Write(ctx, &created.File); err != nil {
		panic(err)
	}
	location := created.FileLocation()

	// updateTable, while holding a lock on the row that stores the location
	commit := must(metadata.ParseCommit([]byte(`{"requirements": [], "updates": [{"action": "set-properties", "updates": {"owner": "ana"}}]}`)))
	current := must(files.LoadTableForCommit(ctx, location))
	if next := must(commit.Apply(ctx, current)); next != current {
		if err := files.Write(ctx, &next.File); err != nil {
			panic(err)
		}
		location = next.FileLocation()
	}

	// loadTable
	loaded := must(files.LoadTable(ctx, location))
	fmt.Printf("%.5s has the owner: %v\n", path.Base(location), strings.Contains(string(loaded.JSON()), `"owner":"ana"`))

	// registerTable, in which the client names the file
	registered := must(files.ParseTable(ctx, location))
	fmt.Println("the same table:", registered.UUID() == created.UUID())
	// Output:
	// 00001 has the owner: true
	// the same table: true
}

// A catalog without a Warehouse writes its own files and gives a Reader a function that opens them.
// Here a map stands in for the bucket.
func ExampleNewReader() {
	ctx, bucket := context.Background(), fstest.MapFS{}
	// Clients can choose locations, so every read and write first checks that the location is
	// inside the bucket.
	nameOf := func(location string) (string, error) {
		if name, found := strings.CutPrefix(location, "s3://lake/"); found && fs.ValidPath(name) {
			return name, nil
		}
		return "", runtime.Errorf(http.StatusBadRequest, "", "The location is outside of the bucket")
	}
	reader := metadata.NewReader(func(_ context.Context, location string) (fs.File, error) {
		name, err := nameOf(location)
		if err != nil {
			return nil, err
		}
		return bucket.Open(name)
	})

	for _, location := range []string{"s3://lake/events", "s3://payroll/salaries"} {
		request := fmt.Appendf(nil, `{"name": "events", "location": %q, "schema": {"type": "struct", "fields": []}}`, location)
		table := must(metadata.CreateTable(request, "s3://lake/default"))
		name, err := nameOf(table.FileLocation())
		if err != nil {
			fmt.Println(err)
			continue
		}
		bucket[name] = &fstest.MapFile{Data: table.Content()} // pass real write errors to metadata.WriteError
		fmt.Println(must(reader.LoadTable(ctx, table.FileLocation())).Location())
	}
	// Output:
	// s3://lake/events
	// 400 BadRequestException: The location is outside of the bucket
}

// A row filter refers to columns by ID. Look them up, because a new table doesn't keep the IDs in
// its request.
func ExampleTable_ColumnID() {
	table := must(metadata.CreateTable([]byte(`{"name": "customers", "schema": {"type": "struct", "fields": [
		{"id": 10, "name": "address", "required": true, "type": {"type": "struct", "fields": [
			{"id": 11, "name": "country", "type": "string", "required": true}]}}]}}`), "s3://lake/customers"))
	fmt.Println(must(table.ColumnID("address.country")))
	_, err := table.ColumnID("country")
	fmt.Println(err)
	// Output:
	// 2
	// no column named "country"
}

// A catalog creates a view and then replaces it. View files are stored and loaded just like table
// files.
func ExampleView_Replace() {
	view := must(metadata.CreateView([]byte(`{"name": "today", "properties": {},
		"schema": {"type": "struct", "fields": [{"id": 1, "name": "at", "type": "date", "required": false}]},
		"view-version": {"version-id": 1, "timestamp-ms": 1, "schema-id": 0, "summary": {}, "default-namespace": ["sales"],
			"representations": [{"type": "sql", "dialect": "spark", "sql": "SELECT current_date() AS at"}]}}`), "s3://lake/today"))
	next := must(view.Replace(context.Background(), []byte(`{"updates": [{"action": "set-properties", "updates": {"owner": "ana"}}]}`)))
	fmt.Printf("%.31s...\n", next.FileLocation())
	// Output: s3://lake/today/metadata/00001-...
}
