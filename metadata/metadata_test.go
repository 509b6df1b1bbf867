package metadata_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"testing"
	"testing/fstest"

	"github.com/onceberg/onceberg/internal/metadata/metadatatest"
	"github.com/onceberg/onceberg/metadata"
	"github.com/onceberg/onceberg/runtime"
)

const schema = `"schema": {"type": "struct", "fields": [{"id": 1, "name": "a", "type": "int", "required": false}]}`

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// status returns the status of an error response, 200 for success, and 0 for other errors.
func status[T any](_ T, err error) int {
	if response, ok := errors.AsType[*runtime.Error](err); ok {
		return response.Status
	} else if err != nil {
		return 0
	}
	return 200
}

// isStateUnknown reports whether a commit failed with "commit state unknown", after which a client
// keeps its files.
func isStateUnknown(_ *metadata.Table, err error) bool {
	response, ok := errors.AsType[*runtime.Error](err)
	return ok && response.Status == 500 && response.Type == runtime.TypeStateUnknown
}

// readerOf returns a Reader that finds content at every location.
func readerOf(content []byte) *metadata.Reader {
	return metadata.NewReader(func(context.Context, string) (fs.File, error) { return fstest.MapFS{"f": {Data: content}}.Open("f") })
}

func commitOf(format string, args ...any) *metadata.Commit {
	return must(metadata.ParseCommit(fmt.Appendf(nil, `{"updates": [`+format+`]}`, args...)))
}

func appendSnapshot(id int) *metadata.Commit {
	return commitOf(`{"action": "add-snapshot", "snapshot": {"snapshot-id": %d, "parent-snapshot-id": %d, "sequence-number": %[1]d,
		"timestamp-ms": 1, "manifest-list": "%[1]d.avro"}},
		{"action": "set-snapshot-ref", "ref-name": "main", "type": "branch", "snapshot-id": %[1]d}`, id, id-1)
}

func TestCompressedFiles(t *testing.T) {
	t.Parallel()
	request := json.RawMessage(`{"name": "t", "location": "/own", "properties": {"write.metadata.compression-codec": "gzip"}, ` + schema + `,
		"view-version": {"default-namespace": [], "representations": [{"type": "sql", "sql": "select 1", "dialect": "spark"}]}}`)
	table, view := must(metadata.CreateTable(request, "/default")), must(metadata.CreateView(request, "/default"))
	for _, files := range [][2]metadata.File{
		{table.File, must(readerOf(table.Content()).LoadTable(t.Context(), "f")).File},
		{table.File, must(readerOf(table.Content()).ParseTable(t.Context(), "f")).File},
		{view.File, must(readerOf(view.Content()).LoadView(t.Context(), "f")).File},
		{view.File, must(readerOf(view.Content()).ParseView(t.Context(), "f")).File},
	} {
		written, read := files[0], files[1]
		if json.Valid(written.Content()) || !bytes.Equal(read.JSON(), written.JSON()) || read.Location() != "/own" || len(read.UUID()) != 36 {
			t.Errorf("wrote %q, read %s", written.Content(), read.JSON())
		}
	}
}

// A damaged file is the client's fault only if the client has named it.
func TestDamagedFiles(t *testing.T) {
	t.Parallel()
	for _, content := range [][]byte{
		nil, []byte(`{}`),
		{0x1f, 0x8b, 0},
		metadatatest.WithSnapshots("/t", 1, 2)[:900],
		[]byte(`{"location": "/t", "a": tru}`), append(metadatatest.WithSnapshots("/t", 1, 2), `, "config": {}`...),
	} {
		files := readerOf(content)
		got := [...]int{
			status(files.ParseTable(t.Context(), "f")), status(files.ParseView(t.Context(), "f")),
			status(files.LoadTable(t.Context(), "f")), status(files.LoadView(t.Context(), "f")),
		}
		// A client gets 500 for an error without a status too.
		if got != [...]int{400, 400, 0, 0} && got != [...]int{400, 400, 500, 500} {
			t.Errorf("ParseTable, ParseView, LoadTable and LoadView of %q returned statuses %v, want 400, 400 and two server errors",
				content, got)
		}
	}
}

func TestRepeatedCommits(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	empty := must(metadata.CreateTable([]byte(`{"name": "t", `+schema+`}`), "/t"))
	table := must(appendSnapshot(1).Apply(ctx, empty))
	if must(appendSnapshot(1).Apply(ctx, table)) != table {
		t.Error("a repeated commit has changed the table")
	}
	for update, want := range map[string]int{
		`{"action": "remove-properties", "removals": ["a"]}`:  200,
		`{"action": "set-properties", "updates": {"a": "b"}}`: 500,
		`{"action": "set-current-schema", "schema-id": 9}`:    500,
	} {
		var tx metadata.Transaction
		must(tx.Apply(ctx, appendSnapshot(1), table))
		result, err := tx.Apply(ctx, commitOf("%s", update), empty)
		if status(result, err) != want || isStateUnknown(result, err) != (want == 500) {
			t.Errorf("%s in a repeated transaction: got %v, want %d", update, err, want)
		}
	}
	for _, commit := range []*metadata.Commit{appendSnapshot(2), appendSnapshot(3), commitOf(`{"action": "remove-snapshots", "snapshot-ids": [1, 2]}`)} {
		table = must(commit.Apply(ctx, table))
	}
	if result, err := appendSnapshot(1).Apply(ctx, table); !isStateUnknown(result, err) {
		t.Errorf("the repeat of an expired commit got %v", err)
	}
}
