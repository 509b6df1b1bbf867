// Package metadata parses and creates Iceberg table and view metadata, and applies commits to it.
// It follows the rules of Iceberg's Java library, preserves unknown fields, and doesn't use a
// database.
//
// A [Warehouse] keeps metadata files in local directories or a [Bucket], and a [Reader] reads them
// from any other storage. [SelectPage] paginates lists, and [LimitRequests] bounds a catalog's
// memory use. [Register] adds an update action or a requirement that this package lacks.
//
// To commit to a table:
//
//  1. Call [Reader.LoadTableForCommit].
//  2. Call [ParseCommit] and [Commit.Apply].
//  3. Call [Warehouse.Write], or write [File.Content] to [File.FileLocation] yourself.
//  4. Store that location in your database, under a lock or with compare-and-swap.
//
// # Requests
//
// Parameters named request take a REST request body, either as a generated type or as JSON in a
// []byte or [json.RawMessage].
//
// # Errors
//
// An error caused by the request is a [*runtime.Error] with the status and type that Iceberg
// clients expect. Handlers should return it unchanged.
//
// # Common rejections
//
// These get a 400:
//
//   - Moving main to a new snapshot dated more than a minute ahead of the server's clock, or more
//     than a minute before main last changed. A future timestamp would stop all other writers from
//     adding snapshots.
//   - A column default that isn't in the table spec's format, or any default on a struct, list,
//     map, variant or geospatial column.
//   - A new column named like a partition field, or a type that a partition transform doesn't
//     accept. Old specs count, because Java checks every spec against the current schema.
//   - A reserved property, such as format-version or uuid, that differs from the table's metadata.
//     These aren't stored as properties, so change the format version with the engine's upgrade
//     command. A new table takes its format-version from the property and ignores the others.
//   - source-ids in a partition or sort field. Java requires source-id.
//   - Input beyond the limits of Java's JSON parser: a property key or ref name over 50,000 bytes,
//     or more than 995 levels of nesting.
//
// # Differences from Java
//
// This package accepts [some harmless requests] that Java rejects. Unlike Java, it rejects the
// following:
//
//   - Expiry of a referenced snapshot: remove-snapshots for a snapshot that a branch or tag
//     references (Java removes the ref, even main).
//   - An outdated append: moving a branch to a new snapshot that neither follows the branch's head
//     nor has a new sequence number.
//   - A new UUID: changing a table's UUID, which clients use to detect a dropped and recreated
//     table.
//   - A dropped column's ID: a new column with that ID, unless the commit asserts the last field
//     ID.
//   - Another writer's ID: adding a schema, spec, sort order or view version under an ID that a
//     different one has, and then selecting that ID or adding a snapshot that may use it.
//   - A new master key: a commit that adds, changes or removes an existing table's
//     encryption.key-id, except to remove it from a table that has no encryption keys or encrypted
//     snapshots and, in format version 3, isn't empty; registering with overwrite replaces the
//     table, and so its key.
//   - A reserved property: a commit that sets one to a value that the table doesn't have.
//   - Format version 4: requests and files in this version.
//   - Against the spec: main as a tag, encryption keys before version 3, a view version without
//     representations, an empty name or location, a removed default partition spec, out-of-range
//     IDs or counters.
//   - Unreadable for iceberg-go: in requests, but not in registered files: uppercase types or sort
//     directions, negative IDs, scale greater than precision, a field such as ID alongside id, a
//     spec with duplicate fields or field IDs.
//   - Wrong JSON types: a number in place of a string or list (Java converts or ignores it).
//   - Unusable files: files with an empty location, a timestamp before 1970, or a nonexistent
//     default spec, sort order or current snapshot.
//
// REPLACE TABLE and commits with a requirement on the branch never count as outdated appends. To
// restore a dropped column on purpose, send assert-last-assigned-field-id with add-schema, as Java
// does.
//
// [some harmless requests]: https://github.com/onceberg/onceberg/blob/main/cmd/server/tests/differential/deliberate_test.go
package metadata

import (
	"encoding/json"
	"fmt"
	"sync/atomic"

	"github.com/onceberg/onceberg/internal/metadata/compression"
	"github.com/onceberg/onceberg/runtime/jsoncodec"
)

// File is the metadata file of a [Table] or a [View].
type File struct {
	fileLocation, location, uuid string
	text                         []byte
	// writes counts the times that a Warehouse has started writing the file. It is nil unless this
	// process chose the file's name.
	writes *atomic.Int32
}

// beginWrite counts a write, and reports whether it is the first for a newly named file, which no
// table can reference yet.
func (f *File) beginWrite() bool { return f.writes != nil && f.writes.Add(1) == 1 }

// isWrittenAgain reports whether a Warehouse has started writing a newly named file more than once.
func (f *File) isWrittenAgain() bool { return f.writes != nil && f.writes.Load() > 1 }

// FileLocation returns the location of the metadata file, or an empty string for a staged table.
// Clients can choose the directory, so a catalog must validate the location before writing to it.
func (f *File) FileLocation() string { return f.fileLocation }

// Location returns the base location of the table or view.
func (f *File) Location() string { return f.location }

// UUID returns the UUID of the table or view. It may be empty for a format version 1 table.
func (f *File) UUID() string { return f.uuid }

// JSON returns the metadata for use in a response. The caller must not modify it.
func (f *File) JSON() json.RawMessage { return f.text }

// Content returns the bytes to write to FileLocation, compressed if the file name calls for it. The
// caller must not modify them.
func (f *File) Content() []byte { return compression.Compress(f.fileLocation, f.text) }

// parseRequest calls parse with request's JSON encoding.
func parseRequest[T any](request any, parse func([]byte) (*T, error)) (_ *T, err error) {
	var text []byte
	switch request := request.(type) {
	case []byte:
		text = request
	case json.RawMessage:
		text = request
	default:
		if text, err = jsoncodec.Marshal(request); err != nil {
			return nil, fmt.Errorf("encode the request: %w", err)
		}
	}
	return parse(text)
}
