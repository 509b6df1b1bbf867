// Package bunstore stores idempotency records in a PostgreSQL, MySQL, MariaDB or SQLite database
// opened by the caller. It doesn't link any database drivers; package sqlstore adds them and opens
// a database from a DSN.
//
// [New] returns the store, and [Migrate] creates its table.
//
// # The SQL
//
// The sql directory lists every statement as it is sent to the database:
// [sql/postgres-pgdriver.sql], [sql/postgres-pgx.sql], [sql/mysql.sql] and [sql/sqlite.sql]. In
// each file, the "reserve" section shows how two-phase mode reserves a key, and the "begin" section
// shows the equivalent for transactional mode.
//
// # Transactions
//
// With [Store.Transact], the backend's writes and the record share a transaction, which the backend
// obtains from the context using [DB], [Tx], [Join] or package pgxtx:
//
//	record, err := s.Transact(ctx, claim, func(ctx context.Context) (store.Outcome, store.Decision, error) {
//		_, err := bunstore.DB(ctx, db).NewInsert().Model(&table).Exec(ctx)
//		...
//	})
//
// The transaction can still roll back after the mutation succeeds, for example because of a
// deadlock. Use [OnRollback] to undo side effects outside the database, and [OnCommit] to delay them.
//
// # Nested and concurrent use
//
// RunInTx, BeginTx, GORM's Transaction, and pgx.BeginFunc on pgxtx.Join create savepoints. Locks,
// local settings and deferred constraints last until the store commits, and ReadOnly has no effect.
//
// [DB] and [Join] serialize concurrent statements, but concurrent nested transactions can fail. If
// one statement aborts the transaction, the other goroutines get errors that wrap the original.
// Wait for all of them to finish before mapping the error to an HTTP status.
//
// A goroutine that outlives the mutation should use Join with context.WithoutCancel. Its statements
// run on the pool after a commit and fail after a rollback, and an unfinished nested transaction
// fails the mutation if it has written. With DB, the commit waits only for writes that were already
// issued, so an unfinished RunInTx fails the mutation too. In both cases, rejected statements are
// logged.
//
// In bun hooks, event.DB and query.DB() refer to the pool rather than the transaction. On SQLite, a
// hook that uses them during the transaction deadlocks until its context ends.
//
// # Misuse
//
// The store rolls back and fails a mutation, with an error that names the remedy, if it:
//
//   - passes [DB] or [Join] a pool other than the store's;
//   - takes a session-level lock, with pg_advisory_lock or GET_LOCK;
//   - runs a statement while rows from DB are open, on your own pgdriver pool;
//   - succeeds with an unfinished nested transaction, unless that is on Join and only read, or its
//     context was canceled, which rolls it back;
//   - succeeds after a nested rollback that may have undone another goroutine's write.
//
// # bun's settings
//
// Set WithNamedArg, WithQueryHook and options on the bun.DB before you create the store. If they
// differ between statements, set them on bun.NewDB(bunstore.Join(db.DB), dialect) and run statements
// directly on that. Don't give it a connection resolver, which would take reads out of the
// transaction.
//
// # Tenants
//
// To select a tenant on PostgreSQL, run SET LOCAL ROLE or SET LOCAL search_path and your statements
// inside DB(ctx, db).RunInTx, which gives reads and two-phase mode a transaction too. In
// transactional mode, the setting lasts until the request ends. The role needs no privileges on the
// records table.
//
// # Statements while rows are open
//
// You can run a statement while iterating over rows on [Join], on SQLite, and on any PostgreSQL
// pool from sqlstore.OpenDB. On PostgreSQL, the remaining rows are first read into memory. Rows
// from pgxtx.DB must always be closed first.
//
// On your own pgdriver pool, the mutation fails on [DB], and the remaining rows are dropped on
// [Tx]. On MySQL and on your own pgx or lib/pq pool, the statement fails, and pgx can panic. The
// result of QueryRowContext counts as open until you call Scan.
//
// # Your own pool
//
// Declare the pool's size with SetMaxOpenConns so that the store doesn't have to probe for it. The
// store uses the pool in the background, so close the store first. Allow at least 3 connections, so
// that it can reserve one for heartbeats, or retries wait longer after a crash.
//
// In transactional mode, PostgreSQL parses and plans the commit's statements for every request.
// Only a pool from sqlstore.OpenDB with Options.Pgx prepares them.
//
// pgdriver ignores context cancellation, so a blocked call returns only at the context deadline or
// the driver's read timeout. Bound the wait with pgdriver.WithReadTimeout, or open the pool with
// sqlstore.OpenDB, which honors cancellation.
//
// Behind PgBouncer in transaction mode, turn off pgx's statement cache with
// default_query_exec_mode=exec unless PgBouncer has max_prepared_statements set, which is the
// default since 1.24.
//
// # Time
//
// Leases and expiry use only the database clock, so clock skew between nodes doesn't matter. If a
// key's timestamp is ahead of the database clock by less than a day, retention starts at that
// timestamp. This keeps a record written while the database clock was behind from expiring when the
// clock is corrected.
//
// # Heartbeats
//
// In transactional mode, the store reserves the key with a single statement before running the
// mutation, and stores the response in the transaction's last statement. That statement fails if
// another attempt has taken over the key, so at most one attempt commits. A key adds one round trip
// per request on PostgreSQL, and two on MySQL or on your own pgx pool.
//
// To let a retry tell whether the first attempt is still running, a node writes a heartbeat every
// 0.75 seconds while it has mutations in flight. About 4 seconds after the last heartbeat, a retry
// takes over the key and runs.
//
// Heartbeats and two-phase lease renewals use a dedicated connection so that a busy pool doesn't
// delay them. Because a firewall may silently drop that connection while it is idle, a heartbeat
// that goes unanswered for 0.75 seconds is also sent through the pool, and the connection is
// replaced after 1.5 seconds.
//
// In three cases a missing heartbeat doesn't prove a crash, and retries get 503 until the guard's
// ExecutionTimeout has passed:
//
//   - Your own pool has only 1 or 2 connections. The store doesn't dedicate one of them, so
//     heartbeats and lease renewals may be waiting for a free connection. If the lease exceeds 5
//     minutes, the store never dedicates a connection from your pool to lease renewals, whatever
//     the pool's size, because an abandoned reservation would tie it up for the whole lease.
//   - The retry reaches a node in two-phase mode, which doesn't read heartbeats.
//   - On SQLite, another transaction holds the write lock, which may be blocking heartbeats. The
//     wait ends early if the lock becomes free.
//
// A node that stops sending heartbeats may be paused rather than crashed. If it resumes after a
// retry has taken over the key, the store cancels the mutation's context and rolls back its
// transaction.
//
// During the pause, that transaction holds its row locks until the database terminates the session,
// which takes 6 minutes on a pool from sqlstore.OpenDB. If your transactions never wait on anything
// but the database, set sqlstore.Options.ShortTransactions to cut this to 6 seconds. SQLite has no
// such timeout and stays locked until the process resumes or exits.
//
// # Durable responses
//
// A database can expose a commit that a failover would still lose, for example after PostgreSQL
// restarts without its synchronous standby. Replaying such a record would report a success that
// could disappear, so the store first commits a small write and waits for the database to confirm
// it. Since the log is written in order, that confirmation covers the record too.
//
// Most replays skip this write:
//
//   - On SQLite, and on PostgreSQL without synchronous_standby_names, it is never needed.
//   - On PostgreSQL with a synchronous standby, it is skipped if the record predates the last write
//     that the database confirmed to this node.
//   - On MySQL and MariaDB, it is skipped if this node committed the record or an earlier write
//     already confirmed it.
//
// On MySQL and MariaDB, the first replay of another node's record therefore costs a write, which
// also confirms the 128 records on either side in key order. Keys start with a timestamp, so those
// records come from requests made at about the same time. Each node remembers at least the last
// 8,192 records that it committed or confirmed.
//
// If your own code reports success based only on a read, such as "the table already has this
// snapshot", call [Store.AwaitDurable] first. If your data and the records are in different
// databases, set runtime.Config.Durable so that the guard can wait for yours.
//
// When an administrator cancels a commit's wait for the standby, PostgreSQL reports success with a
// warning. Only a pool from sqlstore.OpenDB with Options.Pgx detects this warning and treats the
// commit as unconfirmed.
//
// # Standby outages
//
// While the synchronous standby is unavailable, every commit blocks on it. After a timeout the node
// abandons the commit and closes the connection, but the database session keeps waiting. Opening
// new connections for new commits would soon exhaust the database's sessions, so until the database
// shows that the abandoned commit has ended, the store does three things:
//
//  1. It counts the waiting session against the pool limit, so the pool doesn't replace it.
//  2. It stops sending writes. A mutation waits 3 seconds for the standby and then fails with 503.
//  3. On a pool from sqlstore.OpenDB, it makes [CheckMigrations] fail once the commit has waited 5
//     seconds. Use that call as your readiness check.
//
// A pool from sqlstore.OpenDB, even behind PgBouncer, uses at most MaxPoolSize database sessions
// for requests, one for heartbeats and one for CheckMigrations. Your own pool stays within
// SetMaxOpenConns. There can be two extra sessions if nearly all the others have timed out and are
// still waiting for the standby, because the store always keeps two connections available to send
// heartbeats and to detect when the waiting commits end.
//
// On MySQL and on your own pool, the store tracks only its own statements and transaction commits,
// not writes that you send directly through the pool.
//
// Oracle MySQL reports a wait for a semi-synchronous replica only on the first waiting session. If
// that session belongs to another user, the store needs the PROCESS privilege to see it, so grant
// PROCESS if other users write to the same server. Without it, the store still counts its waiting
// sessions against the pool, but it keeps sending writes and CheckMigrations doesn't report the
// missing replica.
//
// # PostgreSQL settings
//
// A mutation behaves the same with or without a key, even if it changes session settings, for
// example to select a tenant. At startup the store notes which schema contains its table and which
// role it connected as, and it uses both for all later statements.
//
// This section and the next list every setting that matters to the store. Each entry applies
// whether the setting is an administrator's default or is changed by the mutation, including on
// your own pool and behind PgBouncer.
//
//   - role, session_authorization: The store switches to its own role to write the record, and
//     restores yours before committing so that your deferred triggers run under it.
//   - search_path: The store schema-qualifies its table and switches to its own search_path before
//     writing the record. Otherwise its statement could call a tenant-defined SQL function, which
//     would run with the store's privileges.
//   - default_transaction_isolation: The store works at every level and doesn't change the level of
//     your transaction.
//   - transaction_read_only: The store commits your transaction and writes the record in a second
//     one; see "Read-only transactions" below.
//   - default_transaction_read_only: If a mutation enables it for the session, the store disables
//     it again. If it is an administrator's default, keyed requests get 503 and the log names the
//     setting.
//   - synchronous_commit: The store changes "off" to "on" when committing a record. It leaves
//     "local" alone, so with that value a failover can lose commits.
//   - client_min_messages: The store enables warnings for the commit, to detect a canceled wait for
//     the standby.
//   - statement_timeout, lock_timeout and idle session timeouts: The store treats these errors as
//     temporary. The mutation's statement_timeout doesn't apply to writing the record.
//   - standard_conforming_strings, backslash_quote, client_encoding: The store encodes responses in
//     a way that doesn't depend on them. If you open your own pgdriver pool, that driver requires
//     the defaults: standard_conforming_strings=on and client_encoding=UTF8.
//   - bytea_output, DateStyle, TimeZone, extra_float_digits: The store doesn't depend on them, but
//     your queries do, so sqlstore.OpenDB sets bytea_output=hex and DateStyle=ISO. Behind a pooler
//     it cannot set bytea_output and rejects any default other than hex.
//   - enable_indexscan, plan_cache_mode and table statistics: The store always uses the index to
//     reserve a key and store a response. These settings can slow its other statements but don't
//     change their results.
//   - track_activities: The store finds sessions waiting on a standby or lock regardless.
//   - lc_messages: The store recognizes a few commit errors by their English text. With any other
//     language, it looks up the record to learn whether the commit was applied.
//
// # MySQL and MariaDB settings
//
// MySQL has no SET LOCAL, so settings changed by a mutation persist in the session. If one would
// compromise a record, the store resets it and retries its statement, so set whatever you need at
// the start of every mutation.
//
//   - Current database (USE): The store qualifies its table with the database name.
//   - SET ROLE: If the new role lacks privileges on the records, the store reverts to its original
//     role.
//   - timestamp: The store detects and resets a clock that is frozen or off by a second. This check
//     requires a server running without --sysdate-is-now.
//   - autocommit, completion_type: The store resets them, or its own changes would not be
//     committed.
//   - transaction_read_only, START TRANSACTION READ ONLY: The store ends the read-only transaction
//     and writes the record in a second one. It doesn't override an administrator's read-only
//     default.
//   - sql_mode, character set: The store encodes responses in a way that doesn't depend on them.
//   - binlog_format: Use ROW or MIXED. With STATEMENT, InnoDB rejects every write at READ COMMITTED,
//     which sqlstore.OpenDB selects by default. At REPEATABLE READ the store can write, but skips the
//     timestamp check, which would fail on a lagging replica.
//   - Isolation level: The store works at every level, but a guard in transactional mode rejects
//     REPEATABLE READ; see [Store.CheckIsolation]. At READ UNCOMMITTED, the store rereads each
//     record at a stricter level, which costs several round trips.
//   - sql_select_limit, sql_safe_updates, time_zone: The store doesn't depend on them.
//   - innodb_lock_wait_timeout, innodb_rollback_on_timeout: After a timeout, the store checks
//     whether the transaction is still open.
//   - max_allowed_packet: An oversized record fails with an error that names the setting. Above
//     64 MiB, also raise the driver's own limit with maxAllowedPacket in the DSN.
//
// On MySQL, sqlstore.OpenDB also corrects each connection's defaults. That isn't possible on your
// own pool, so there [Migrate] fails and names the setting if autocommit, completion_type, sql_mode
// or the character set has an unsafe default.
//
// # Read-only transactions
//
// After a mutation runs SET TRANSACTION READ ONLY, its transaction cannot write the record, so the
// store commits it and writes the record immediately afterward. If the mutation changed nothing, a
// crash between the two commits is harmless.
//
// PostgreSQL also lets a mutation write first and then make its transaction read-only. The store
// handles such a request as in two-phase mode: after a crash between the two commits, the retry
// follows the rules for lost attempts. Noting this in the reservation takes a second connection, so
// if your own pool has only one, the request is rolled back with a 500 and the log names
// transaction_read_only.
//
// On MySQL, START TRANSACTION READ ONLY must be your first statement, because it commits any
// earlier ones without the record. Run it on [DB]. The store doesn't see statements run on [Tx] and
// wouldn't know that the transaction had become read-only, so the request would get
// "state unknown", with or without a key.
//
// [sql/postgres-pgdriver.sql]: https://github.com/onceberg/onceberg/blob/main/store/bunstore/sql/postgres-pgdriver.sql
// [sql/postgres-pgx.sql]: https://github.com/onceberg/onceberg/blob/main/store/bunstore/sql/postgres-pgx.sql
// [sql/mysql.sql]: https://github.com/onceberg/onceberg/blob/main/store/bunstore/sql/mysql.sql
// [sql/sqlite.sql]: https://github.com/onceberg/onceberg/blob/main/store/bunstore/sql/sqlite.sql
package bunstore
