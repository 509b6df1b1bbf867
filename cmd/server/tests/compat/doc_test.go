// Package compat tests that programs, settings and databases of earlier releases work with this checkout.
// Run it with "make compat". It builds the baseline releases from the Git history. With RELEASES=latest it tests
// only the latest release, and with RELEASES=earlier all others. Package generatedapi compares the generated code.
//
// The folder testdata/databases has databases that the releases wrote. To add those of a new release:
//
//	go test -tags compat ./cmd/server/tests/compat -run TestStoredData -record COMMIT=/path/to/its/server
//
// Recording needs the programs sqlite3, pg_dump and mariadb-dump.
package compat
