// Package metadata forwards to the shared parts of the library's metadata engine.
//
// Deprecated: Use package [github.com/onceberg/onceberg/metadata].
package metadata

import (
	"github.com/onceberg/onceberg/internal/metadata"
	"github.com/onceberg/onceberg/internal/metadata/rawjson"
)

// Commit is a parsed commit to a table or a view.
type Commit[S any] = metadata.Commit[S]

// Step is a requirement or an update.
type Step[S any] = metadata.Step[S]

// StepParser reads the arguments of a step and returns the function for [Step.Run].
type StepParser[S any] = metadata.StepParser[S]

// CreateRequest holds the fields shared by the requests to create a table and a view.
type CreateRequest = metadata.CreateRequest

// List is a list in metadata, such as the schemas or the snapshots.
type List[ID comparable] = metadata.List[ID]

// Item is an element of a list.
type Item[ID comparable] = metadata.Item[ID]

// NumberedList is a list whose IDs the catalog assigns: schemas, partition specs, sort orders or
// view versions.
type NumberedList = metadata.NumberedList

// Reader reads the fields of a JSON object.
type Reader = metadata.Reader

// State is the metadata common to tables and views, while a request is changing it.
type State = metadata.State

// Identity holds the UUID and location of a table or view.
type Identity = metadata.Identity

// WithArgument returns the parser for a requirement or update with a single named argument.
func WithArgument[S, T any](
	name string, read func(rawjson.Value) (T, error), run func(state S, argument T) error, oldNames ...string,
) StepParser[S] {
	return metadata.WithArgument(name, read, run, oldNames...)
}

// ParseCommit parses a commit.
func ParseCommit[S any](noun string, body []byte, requirements, updates map[string]StepParser[S]) (*Commit[S], error) {
	return metadata.ParseCommit(noun, body, requirements, updates)
}

// ReadCreateRequest reads the fields of a [CreateRequest].
func ReadCreateRequest(r *Reader) CreateRequest { return metadata.ReadCreateRequest(r) }

// ReadList reads the list in the named optional field.
func ReadList[ID comparable](r *Reader, name, idName string, readID func(rawjson.Value) (ID, error)) *List[ID] {
	return metadata.ReadList(r, name, idName, readID)
}

// ReadNumberedList reads the list in the named optional field.
func ReadNumberedList(r *Reader, name, idName string) *NumberedList {
	return metadata.ReadNumberedList(r, name, idName)
}

// NewReader returns a reader for a JSON object.
func NewReader(noun string, text rawjson.Value) *Reader { return metadata.NewReader(noun, text) }

// ReadRequest validates a request body and returns a reader for its object.
func ReadRequest(noun string, body []byte) *Reader { return metadata.ReadRequest(noun, body) }

// Read reads a required field with a function such as [rawjson.AsInt64].
func Read[T any](r *Reader, name string, read func(rawjson.Value) (T, error)) T {
	return metadata.Read(r, name, read)
}

// ReadOr reads an optional field, or returns defaultValue.
func ReadOr[T any](r *Reader, name string, read func(rawjson.Value) (T, error), defaultValue T) T {
	return metadata.ReadOr(r, name, read, defaultValue)
}

// ReadOptional reads an optional field, or returns nil.
func ReadOptional[T any](r *Reader, name string, read func(rawjson.Value) (T, error)) *T {
	return metadata.ReadOptional(r, name, read)
}

// WithoutNulls removes null fields.
func WithoutNulls(text rawjson.Value) (rawjson.Value, error) { return metadata.WithoutNulls(text) }

// ReadState reads the fields common to tables and views.
func ReadState(r *Reader, uuidName string) State { return metadata.ReadState(r, uuidName) }

// ReadIdentity reads the UUID and the location in a metadata file.
func ReadIdentity(metadataLocation string, text []byte, uuidName string) (*Identity, error) {
	return metadata.ReadIdentity(metadataLocation, text, uuidName)
}

// FileError annotates an error from reading a metadata file with the file's location.
func FileError(location string, err error) error { return metadata.FileError(location, err) }
