// Package sqlstore stores idempotency records in PostgreSQL, MySQL, MariaDB or SQLite. It bundles
// package [bunstore] with the drivers for these databases. If you open your own pool, import
// bunstore instead.
//
// [Open] returns a store with its own connection pool. To keep your catalog in the same database,
// open it with [OpenDB], which sets the options that the store needs, and pass it to [New].
// [Migrate] creates the table. The SQL sent to each database is in store/bunstore/sql.
//
// # Databases
//
// On PostgreSQL, [OpenDB] logs a warning unless the database's encoding is UTF8 or SQL_ASCII.
//
// On MySQL and MariaDB, max_allowed_packet must be twice the size of the largest stored response,
// because responses are sent as hexadecimal literals. [OpenDB] logs a warning if it is below the
// 34 MiB needed for 16 MiB responses.
//
// SQLite is opened in WAL mode with a single write connection, so that transactions queue for it
// instead of failing. Reads use separate connections. An in-memory database has only one
// connection, so a mutation must use [DB] for reads as well.
package sqlstore
