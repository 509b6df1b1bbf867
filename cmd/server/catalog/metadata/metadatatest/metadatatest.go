// Package metadatatest makes input for tests of the catalog: damaged requests, large tables and manifests.
package metadatatest

import (
	"testing"

	"pgregory.net/rapid"

	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/metadatatest"
)

// UUIDs returns a function that generates the same UUIDs in each test.
func UUIDs() func() string { return metadatatest.UUIDs() }

// CheckError checks that an error has a kind and contains a text.
//
// Deprecated: It served the tests of the metadata engine, which is now part of the library.
func CheckError(t testing.TB, err error, kind fault.Kind, text string) {
	t.Helper()
	metadatatest.CheckError(t, err, kind, text)
}

// Decode returns a JSON object with exact numbers.
//
// Deprecated: It served the tests of the metadata engine, which is now part of the library.
func Decode(t testing.TB, text []byte) map[string]any {
	t.Helper()
	return metadatatest.Decode(t, text)
}

// Member returns a member of a JSON object as JSON, or an empty string if it does not exist.
func Member(t testing.TB, text []byte, path ...any) string {
	t.Helper()
	return metadatatest.Member(t, text, path...)
}

// CheckMember checks that [Member] returns want.
//
// Deprecated: It served the tests of the metadata engine, which is now part of the library.
func CheckMember(t testing.TB, text []byte, want string, path ...any) {
	t.Helper()
	metadatatest.CheckMember(t, text, want, path...)
}

// Mutate returns a JSON text with one to three random changes: another value, a removed or copied member, or a repeated
// element.
func Mutate(t *rapid.T, text string) []byte { return metadatatest.Mutate(t, text) }

// SnapshotID returns the ID of a snapshot of [WithSnapshots].
func SnapshotID(number int) int64 { return metadatatest.SnapshotID(number) }

// WithSnapshots returns the metadata of a table at a location, after n appends.
func WithSnapshots(location string, columns, n int) []byte {
	return metadatatest.WithSnapshots(location, columns, n)
}
