// Package bunstore keeps idempotency records in a PostgreSQL, MySQL, MariaDB or SQLite database that
// the caller has opened. It links no database driver. Package sqlstore adds the drivers, and opens a
// database from a DSN.
//
// [New] returns the store, and [Migrate] creates its table.
//
// # The SQL
//
// The folder sql shows each statement as the database gets it: [sql/postgres-pgdriver.sql],
// [sql/postgres-pgx.sql], [sql/mysql.sql] and [sql/sqlite.sql]. In each file, the section "reserve"
// has the reservation of two-phase mode, and the section "begin" that of transactional mode.
//
// # Transactions
//
// With [Store.Transact], the backend's writes and the record share a transaction. The backend gets it
// from the context, with [DB], [Tx], [Join] or package pgxtx:
//
//	record, err := s.Transact(ctx, claim, func(ctx context.Context) (store.Outcome, store.Decision, error) {
//		_, err := bunstore.DB(ctx, db).NewInsert().Model(&table).Exec(ctx)
//		...
//	})
//
// The transaction can be rolled back after the mutation has succeeded, for example because of a
// deadlock. [OnRollback] registers functions that then undo changes outside of
// the database.
//
// # Time
//
// Leases and expiry depend only on the time of the database, so the clocks of the nodes do not
// matter. The retention of a record starts at the time in its key if that is later than the time of
// the database, by at most a day. So a record that was written while the database's clock was
// behind does not expire when the clock is corrected.
//
// # Heartbeats
//
// In transactional mode, the store reserves the key with one statement before it runs the mutation.
// The last statement of the transaction stores the response. That statement fails if another
// attempt has taken the key meanwhile, so at most one attempt is committed. On PostgreSQL, a key
// adds one round trip to a request. On MySQL, and on your own pgx pool, it adds two.
//
// A retry must know whether the first attempt is still running. So while mutations run, their node
// writes a heartbeat every 0.75 seconds. About 4 seconds after the last heartbeat, a retry takes
// the key and runs.
//
// Heartbeats, and the lease renewals of two-phase mode, have a connection of their own, so that a
// busy pool does not delay them. A firewall may silently drop that connection while it is idle. If
// a heartbeat gets no response for 0.75 seconds, the store also sends it on the pool. After 1.5
// seconds, it replaces the connection.
//
// In three cases, a missing heartbeat does not prove a crash. The retry then gets 503 until the
// guard's ExecutionTimeout has passed:
//
//   - Your own pool has only 1 or 2 connections. The store does not take one of them for
//     heartbeats, so a heartbeat may be waiting for a free connection. Lease renewals wait in the
//     same way. If the lease exceeds 5 minutes, the store takes no connection for lease renewals
//     from your own pool, however large the pool is. Otherwise a reservation that is never finished
//     would keep that connection for the whole lease.
//   - The retry reaches a node in two-phase mode, which does not read heartbeats.
//   - On SQLite, a long transaction holds the write lock, so no heartbeat can be written.
//
// A node that sends no heartbeats has not always crashed. Its process may be paused, and may
// continue after a retry has taken the key. The store then cancels the mutation's context and rolls
// its transaction back.
//
// During the pause, that transaction keeps its row locks until the database ends the session. If
// you have opened the pool with sqlstore.OpenDB, the database ends the session after 6 minutes.
// SQLite has no such timeout, so it keeps its lock until the process continues or exits. On the
// other databases, you can shorten the wait. If your transactions wait for nothing but the
// database, set sqlstore.Options.ShortTransactions. The database then ends the session after 6
// seconds.
//
// # Durable responses
//
// A database can show a commit that a failover would still lose, for example after PostgreSQL
// restarts without its synchronous standby. A replay of such a record would report a success that
// can disappear. So before a replay, the store commits a small write and waits for the database's
// confirmation. A database writes its log in order, so this confirmation covers the record too.
//
// Most replays need no such write:
//
//   - On SQLite, and on PostgreSQL without synchronous_standby_names, no replay needs it.
//   - On PostgreSQL with a synchronous standby, a replay needs no write if the record is older than
//     the last write that the database has confirmed to this node.
//   - On MySQL and MariaDB, a replay needs no write if this node has committed the record itself,
//     or an earlier write has confirmed the record.
//
// On MySQL and MariaDB, the replay of another node's record therefore needs a write at first. That
// write also confirms the 128 records before and the 128 records after this record, in the order of
// their keys. Keys begin with their time, so these records belong to requests from about the same
// moment. Each node remembers at least the last 8,192 records that it has committed or confirmed.
//
// Your own code may also report a success that it has only read, such as "the table already has
// this snapshot". Call [Store.AwaitDurable] before you do. If your data is in another database than
// the records, set runtime.Config.Durable, so that the guard can wait for that database.
//
// An administrator can cancel a commit's wait for the standby. PostgreSQL then reports a success
// with a warning. Only a pool from sqlstore.OpenDB with Options.Pgx sees this warning, and treats
// the commit as unconfirmed.
//
// # While the standby is away
//
// While the synchronous standby is away, each commit waits for it. After a timeout, the node gives
// the commit up and closes the connection, but the session continues to wait in the database. If
// the node opened new connections for new commits, it would soon fill the database. So the store
// does three things until the database shows that the abandoned commit has ended:
//
//  1. It counts the waiting session against the pool's limit, so that the pool opens no new
//     connection in its place.
//  2. It sends no further writes. A mutation waits 3 seconds for the standby, and then gets 503.
//  3. On a pool from sqlstore.OpenDB, it makes [CheckMigrations] fail once the commit has waited 5
//     seconds. Use that call as your readiness check.
//
// A pool from sqlstore.OpenDB, also behind PgBouncer, has at most MaxPoolSize sessions in the
// database for requests, one for heartbeats, and one for CheckMigrations. Your own pool keeps the
// limit of SetMaxOpenConns. If nearly all sessions still wait for the standby after their timeout,
// there can be two more. The store always keeps two connections available, because it needs them
// for heartbeats and to see when the waiting commits have ended.
//
// On MySQL and on your own pool, the store counts only its own statements and the commits of its
// transactions. It does not see a write that you send directly on the pool.
//
// Oracle's MySQL shows the wait for a semi-synchronous replica only in the first waiting session.
// If that session belongs to another user, the store sees it only with the privilege PROCESS.
// Without it, the store still counts its waiting sessions against the pool, but it keeps sending
// writes, and CheckMigrations does not report the absent replica. So grant PROCESS if other users
// write to the same server.
//
// # Settings of PostgreSQL
//
// A mutation behaves the same with and without a key, even if it changes settings of its session,
// for example to select its tenant. When the store starts, it notes which schema contains its
// table, and with which role it has connected. The store uses this schema and this role for all its
// later statements.
//
// This section and the next one list all settings that matter to the store. Each item applies both
// if an administrator has made the setting a default, and if the mutation changes it. The items
// also apply on your own pool and behind PgBouncer.
//
//   - role, session_authorization: The store changes to its own role to write the record. It
//     restores your role before the commit, so your deferred triggers run with it.
//   - search_path: The store names its table with the schema. It also switches to its own
//     search_path before it writes the record. Otherwise its statement could call a SQL function
//     that a tenant has defined, and that function would run with the store's rights.
//   - default_transaction_isolation: The store works at each level, and does not change the level
//     of your transaction.
//   - transaction_read_only: The store commits your transaction, and writes the record in a second
//     one; see "Read-only transactions" below.
//   - default_transaction_read_only: If a mutation has turned it on in a session, the store turns
//     it off again. If it is an administrator's default, requests with a key get 503, and the log
//     names the setting.
//   - synchronous_commit: The store replaces off by on when it commits a record. It does not change
//     local, so with that value a failover can lose commits.
//   - client_min_messages: The store turns warnings on for the commit, so that it sees a cancelled
//     wait for the standby.
//   - statement_timeout, lock_timeout, and the timeouts of idle sessions: The store treats their
//     errors as temporary. The mutation's statement_timeout does not apply to the record.
//   - standard_conforming_strings, backslash_quote, client_encoding: The store writes responses in
//     a form that means the same with each value. If you open a pgdriver pool yourself, that driver
//     requires the defaults on and UTF8.
//   - bytea_output, DateStyle, TimeZone, extra_float_digits: The store does not depend on them.
//     Your own queries do, so sqlstore.OpenDB sets hex and ISO. Behind a pooler it cannot set
//     bytea_output, and refuses a default other than hex.
//   - enable_indexscan, plan_cache_mode, and the statistics of the table: The store always uses the
//     index to reserve a key and to store a response. These settings can make its other statements
//     slower, but do not change their results.
//   - track_activities: The store still finds the sessions that wait for a standby or a lock.
//   - lc_messages: The store recognizes a few errors of a commit by their English text. If
//     PostgreSQL reports errors in another language, the store looks for the record to learn
//     whether the commit was applied.
//
// # Settings of MySQL and MariaDB
//
// MySQL has no SET LOCAL, so a mutation's change stays in the session. If such a change would harm
// a record, the store resets the setting and repeats its statement. Therefore set what you need at
// the start of each mutation.
//
//   - the current database (USE): The store names its table with the database.
//   - SET ROLE: If the new role lacks the rights on the records, the store returns to its first
//     role.
//   - timestamp: The store notices a clock that is stopped or wrong by a second, and resets it.
//     This check needs a server without the option --sysdate-is-now.
//   - autocommit, completion_type: The store resets them, because its own changes would otherwise
//     not be committed.
//   - transaction_read_only, START TRANSACTION READ ONLY: The store ends the read-only transaction,
//     and writes the record in a second one. It does not override an administrator's read-only
//     default.
//   - sql_mode, the character set: The store writes responses in a form that means the same with
//     each value.
//   - binlog_format: If the default is STATEMENT, it does not check timestamp, because that check
//     would fail on a replica that lags behind.
//   - the isolation level: The store works at each level. At READ UNCOMMITTED, it reads each record
//     again at a stricter level, which costs several round trips.
//   - sql_select_limit, sql_safe_updates, time_zone: The store does not depend on them.
//   - innodb_lock_wait_timeout, innodb_rollback_on_timeout: After a timeout, it checks whether the
//     transaction still exists.
//   - max_allowed_packet: If a record is too large, it fails with an error that names the setting.
//
// On MySQL, sqlstore.OpenDB also corrects the defaults of each connection. It cannot do that for
// your own pool. There, [Migrate] refuses a harmful default of autocommit, completion_type,
// sql_mode or the character set, and names it.
//
// # Read-only transactions
//
// If a mutation runs SET TRANSACTION READ ONLY, its transaction cannot write the record. So the
// store commits that transaction first, and writes the record directly afterwards. If the mutation
// has changed nothing, a crash between the two commits is harmless.
//
// PostgreSQL also lets a mutation write first, and then make its transaction read-only. The store
// then handles this request as in two-phase mode: after a crash between the two commits, the retry
// follows the rules for lost attempts. The store needs a second connection to note this in the
// reservation. If your own pool has only one connection, the request is rolled back and gets 500,
// and the log names transaction_read_only.
//
// On MySQL, START TRANSACTION READ ONLY commits your earlier statements without the record. So it
// must be your first statement. Run this statement on [DB]. The store does not see statements that
// you run on [Tx], so it would not know that the transaction has become read-only. The request
// would then get "state unknown", with or without a key.
//
// [sql/postgres-pgdriver.sql]: https://github.com/onceberg/onceberg/blob/main/store/bunstore/sql/postgres-pgdriver.sql
// [sql/postgres-pgx.sql]: https://github.com/onceberg/onceberg/blob/main/store/bunstore/sql/postgres-pgx.sql
// [sql/mysql.sql]: https://github.com/onceberg/onceberg/blob/main/store/bunstore/sql/mysql.sql
// [sql/sqlite.sql]: https://github.com/onceberg/onceberg/blob/main/store/bunstore/sql/sqlite.sql
package bunstore
