// Package sqlstore keeps idempotency records in PostgreSQL, MySQL, MariaDB or SQLite. It is package
// [bunstore] together with the drivers of these databases. If you open your pool yourself, import
// bunstore instead.
//
// [Open] returns a store with its own connection pool. A backend that keeps its catalog in the same
// database opens it with [OpenDB], which sets the options that the store needs, and passes it to
// [New]. [Migrate] creates the table. The folder store/bunstore/sql shows the SQL that each database gets.
//
// # Databases
//
// MySQL and MariaDB need a max_allowed_packet of twice the largest stored response, because it is sent
// as a hexadecimal literal. [OpenDB] logs a warning if it is below 34 MiB, the size for responses of
// 16 MiB.
//
// SQLite is opened in WAL mode with a single connection for writes, so that transactions wait for
// it in order instead of failing. Reads use other connections. An in-memory database has a single
// connection, so a mutation must use [DB] for its reads, too.
package sqlstore
