// Package metadata parses and creates the metadata of Iceberg tables and views, and applies commits to it. It follows the
// rules of Iceberg's Java library, and keeps the members that it does not know. It uses no database.
// A [Warehouse] keeps the files in local folders or in a [Bucket], and a [Reader] reads them from any other storage. [SelectPage] divides
// lists into pages, and [LimitRequests] limits the memory of a catalog.
//
// To commit to a table, a catalog
//
//   - calls [Reader.LoadTableForCommit], or reads the current metadata file itself and calls [LoadTable],
//   - calls [ParseCommit] and [Commit.Apply],
//   - calls [Warehouse.Write], or writes [File.Content] to [File.FileLocation] itself,
//   - stores that location in its database, under a lock or by compare-and-swap.
//
// # Requests
//
// A parameter named request is the body of a REST request: a value of a generated type, or JSON text as []byte or
// [json.RawMessage]. Generated types keep unknown members only with the setting "models: 2".
//
// # Errors
//
// If the request causes an error, it is a [*runtime.Error] with the status and the type that Iceberg's clients expect.
// A handler returns it unchanged.
package metadata

import (
	"context"
	"encoding/json"
	"fmt"
	"sync/atomic"

	"github.com/onceberg/onceberg/internal/metadata/compression"
	"github.com/onceberg/onceberg/internal/metadata/storage"
	"github.com/onceberg/onceberg/internal/work"
	"github.com/onceberg/onceberg/runtime/jsoncodec"
)

// File is the metadata file of a [Table] or a [View].
type File struct {
	fileLocation, location, uuid string
	text                         []byte
	// writes is nil unless this process has chosen the file's name. It counts how often a Warehouse has begun to write the file.
	writes *atomic.Int32
}

// beginWrite reports whether this is the first write of a file with a new name. No table can use such a file yet.
func (f *File) beginWrite() bool { return f.writes != nil && f.writes.Add(1) == 1 }

// isWrittenAgain reports whether a Warehouse has begun more than one write of a file with a new name.
func (f *File) isWrittenAgain() bool { return f.writes != nil && f.writes.Load() > 1 }

// FileLocation returns the location of the metadata file. It is empty for a staged table. Clients can choose its folder,
// so a catalog must check it before it writes the file.
func (f *File) FileLocation() string { return f.fileLocation }

// Location returns the base location of the table or view.
func (f *File) Location() string { return f.location }

// UUID returns the UUID of the table or view. It may be empty for a table of format version 1.
func (f *File) UUID() string { return f.uuid }

// JSON returns the metadata for a response. The text must not be changed.
func (f *File) JSON() json.RawMessage { return f.text }

// Content returns the bytes to write to FileLocation. They are compressed if the name of the file requires it, and must
// not be changed.
func (f *File) Content() []byte { return compression.Compress(f.fileLocation, f.text) }

// parseRequest calls parse with the JSON of a request.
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

// parseFile calls parse with the text of a file that a client has named.
func parseFile[T any](location string, content []byte, parse func(string, []byte) (*T, error)) (*T, error) {
	text, err := storage.Unpack(context.Background(), content, work.DefaultLimit)
	if err != nil {
		return nil, storage.ReadError(location, err)
	}
	return parse(location, text)
}

// loadFile calls parse with the text of a file that the catalog has stored.
func loadFile[T any](location string, content []byte, parse func(string, []byte) (*T, error)) (*T, error) {
	text, err := storage.Unpack(context.Background(), content, compression.MaxSize)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", location, err)
	}
	return parse(location, text)
}
