// Package compat tests that code, settings and databases from earlier releases work with this
// checkout. Run it with "make compat", which builds the baseline releases from Git history.
// RELEASES=latest tests only the latest release, and RELEASES=earlier all the others, which
// RELEASES=older and RELEASES=newer split in half. Package generatedapi compares the generated code.
//
// testdata/databases contains databases written by each release. To add a new release's:
//
//	go test -tags compat ./cmd/server/tests/compat -releases latest -run TestStoredData -record COMMIT=/path/to/its/server
//
// Recording requires sqlite3, pg_dump and mariadb-dump.
package compat
