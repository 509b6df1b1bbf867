// Package compat tests that the previous release's programs and nodes work with this checkout, and
// that the data of every release opens. Run it with "make compat", which builds the previous release
// from Git history. Package generatedapi compares the generated code.
//
// testdata/databases contains one set of databases for each stored format. If a release changes a
// table or a record, add it to storedFormats, build its server, and record its databases from the
// root of this checkout:
//
//	ONCEBERG_TEST_FULL=1 go test -tags compat ./cmd/server/tests/compat -run TestStoredData -record COMMIT=/path/to/its/server
//
// Recording requires the test databases, sqlite3, pg_dump and mariadb-dump. The same run then tests
// the new fixtures, which include a staged table and unfinished deletions. Never edit a fixture.
//
// The catalog server writes nothing that is new in formats 8 to 10. runtime/testdata has those records.
//
// The tests that also have the tag interop build older releases, to write data of which there is no
// recording.
package compat
