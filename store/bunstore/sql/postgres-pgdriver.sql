-- The SQL that package bunstore sends to PostgreSQL through pgdriver, the default driver.
-- With lib/pq, the statements on records are the same.
-- A division such as 1 / length(owner) fails on purpose if the reservation is gone, which undoes the statement.
-- CASE WHEN TRUE has no effect. MySQL gets a check of its session in that place.
-- A record is kept from the time in its key if that is up to a day (86400000 ms) ahead, because the database's clock may be behind.
-- A call of generate_series only makes the planner use the index, also while the table is almost empty.
-- The section "begin" turns synchronous_commit off for its INSERT, because the later commit makes that row durable.
--
--                         reserves the key     stores the response
--   two-phase mode        section "reserve"    section "finalize"
--   transactional mode    section "begin"      section "commit"
--
-- A test has recorded this SQL on a pool like that of sqlstore.OpenDB, and has added line breaks. Do not run it.
-- The values are examples. In milliseconds, 30000 is the lease, 1800000 the retention, 1717986918400 the key's time.
-- The file omits migrations, readiness checks, the set-up of connections, nested transactions, and the checks
-- of a session after a failed or abandoned statement.
--
-- Do not edit. To update: go test ./store/bunstore -run TestSQLFiles -update


-- =====================================================================================================================
-- Start
-- =====================================================================================================================

-- name: session
-- Once for each store, to learn the place of its table and its own settings.

SELECT
  CAST(CAST(relnamespace AS regnamespace) AS TEXT),
  quote_literal(session_user),
  quote_literal(current_setting('role')),
  quote_literal(current_setting('search_path')),
  current_setting('default_transaction_read_only') = 'on'
FROM pg_class
WHERE oid = CAST('iceberg_idempotency_key_meta' AS regclass);


-- =====================================================================================================================
-- Two-phase mode
-- =====================================================================================================================

-- name: reserve
-- The reservation of two-phase mode. It is committed before the handler runs.

INSERT INTO public.iceberg_idempotency_key_meta (
  idempotency_key, operation_binding, principal_hash, request_hash, owner, attempt, lease_expires_at, audit_info,
  created_at, expires_at
)
VALUES (
  '01900000-0000-7000-8000-000000000000', 'createTable sales', 'hash-of-principal', 'hash-of-request', 'own-token',
  CASE WHEN TRUE THEN 1 END,
  CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT) + 30000,
  'audit-info',
  CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT),
  CASE
    WHEN
      1717986918400 > CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT)
      AND 1717986918400 < CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT) + 86400000
    THEN 1717986918400
    ELSE CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT)
  END + 1800000
)
ON CONFLICT DO NOTHING
RETURNING CASE current_setting('synchronous_commit') WHEN 'off' THEN set_config('synchronous_commit', 'on', true) END;


-- name: renewRow
-- While the handler runs, to extend the lease.

UPDATE public.iceberg_idempotency_key_meta
SET
  expires_at = expires_at + CASE
    WHEN CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT) + 30000 > lease_expires_at
    THEN CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT) + 30000 - lease_expires_at
    ELSE 0
  END,
  lease_expires_at = CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT) + 30000
WHERE idempotency_key = '01900000-0000-7000-8000-000000000000' AND owner = 'own-token' AND http_status IS NULL
RETURNING CASE current_setting('synchronous_commit') WHEN 'off' THEN set_config('synchronous_commit', 'on', true) END;


-- name: finalize
-- After the handler, to store its response.

INSERT INTO public.iceberg_idempotency_key_meta AS r (
  idempotency_key, operation_binding, principal_hash, request_hash, owner, attempt, audit_info, created_at, expires_at
)
VALUES (
  '01900000-0000-7000-8000-000000000000', '', '', '', '', 0, '',
  CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT),
  0
)
ON CONFLICT (idempotency_key)
DO UPDATE SET
  http_status = 200,
  response_headers = '{}',
  response_encoding = 'body',
  response_summary = decode('7b7d', 'hex'),
  lease_expires_at = NULL,
  finalized_at = EXCLUDED.created_at,
  expires_at = CASE
    WHEN 1717986918400 > EXCLUDED.created_at AND 1717986918400 < EXCLUDED.created_at + 86400000
    THEN 1717986918400
    ELSE EXCLUDED.created_at
  END + 1800000
WHERE r.owner = 'own-token' AND r.http_status IS NULL
RETURNING
  CASE current_setting('synchronous_commit') WHEN 'off' THEN set_config('synchronous_commit', 'on', true) END,
  1 / length(owner);


-- name: releaseRow
-- After an attempt that was not applied, to free its key.

DELETE FROM public.iceberg_idempotency_key_meta
WHERE idempotency_key = '01900000-0000-7000-8000-000000000000' AND owner = 'own-token' AND http_status IS NULL
RETURNING CASE current_setting('synchronous_commit') WHEN 'off' THEN set_config('synchronous_commit', 'on', true) END;


-- =====================================================================================================================
-- Transactional mode
-- =====================================================================================================================

-- name: begin
-- The reservation of transactional mode. It is committed before the handler runs.

INSERT INTO public.iceberg_idempotency_key_meta (
  idempotency_key, operation_binding, principal_hash, request_hash, owner, attempt, lease_expires_at, audit_info,
  created_at, expires_at
)
VALUES (
  '01900000-0000-7000-8000-000000000000', 'createTable sales', 'hash-of-principal', 'hash-of-request', 'own-token',
  CASE WHEN TRUE THEN 0 END,
  CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT) + 30000,
  'transaction 0 of heartbeat-RANDOM monitored=true',
  CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT),
  CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT) + 1800000
)
ON CONFLICT DO NOTHING
RETURNING set_config('synchronous_commit', 'off', true);


-- name: commit
-- The handler's transaction. Its last change stores the response.

BEGIN;

/* the application */ UPDATE account SET balance = 1;

-- These 6 statements share one round trip.
SET LOCAL statement_timeout = '29s';
SAVEPOINT onceberg_writable;
SET LOCAL transaction_read_only = off;
RELEASE onceberg_writable;
SELECT
  set_config('onceberg.user', session_user, true),
  set_config('onceberg.role', current_setting('role'), true),
  set_config('onceberg.path', current_setting('search_path'), true),
  CASE WHEN session_user <> 'onceberg' THEN set_config('session_authorization', 'onceberg', true) END,
  set_config('role', 'none', true),
  set_config('search_path', '"$user", public', true);
INSERT INTO public.iceberg_idempotency_key_meta AS r (
  idempotency_key, operation_binding, principal_hash, request_hash, owner, attempt, audit_info, created_at, expires_at
)
VALUES (
  '01900000-0000-7000-8000-000000000000', '', '', '', '', 0, '',
  CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT),
  0
)
ON CONFLICT (idempotency_key)
DO UPDATE SET
  attempt = r.attempt + 1,
  audit_info = 'audit-info',
  http_status = 200,
  response_headers = '{}',
  response_encoding = 'body',
  response_summary = decode('7b7d', 'hex'),
  lease_expires_at = NULL,
  finalized_at = EXCLUDED.created_at,
  expires_at = CASE
    WHEN
      (
        CASE
          WHEN 1717986918400 > EXCLUDED.created_at AND 1717986918400 < EXCLUDED.created_at + 86400000
          THEN 1717986918400
          ELSE EXCLUDED.created_at
        END + 1800000
      ) - r.expires_at BETWEEN 0 AND CASE WHEN 1800000 < 1000000 THEN 1800000 / 1000 ELSE 1000 END
    THEN r.expires_at
    ELSE CASE
      WHEN 1717986918400 > EXCLUDED.created_at AND 1717986918400 < EXCLUDED.created_at + 86400000
      THEN 1717986918400
      ELSE EXCLUDED.created_at
    END + 1800000
  END
WHERE
  r.owner = 'own-token'
  AND r.http_status IS NULL
  AND r.audit_info = 'transaction 0 of heartbeat-RANDOM monitored=true'
  AND set_config('idle_in_transaction_session_timeout', '6s', true) <> ''
RETURNING
  1 / length(owner),
  CASE current_setting('synchronous_commit') WHEN 'off' THEN set_config('synchronous_commit', 'on', true) END,
  CASE
    WHEN session_user <> current_setting('onceberg.user')
    THEN set_config('session_authorization', current_setting('onceberg.user'), true)
  END,
  set_config('role', current_setting('onceberg.role'), true),
  set_config('search_path', current_setting('onceberg.path'), true);

COMMIT;


-- name: commit, alone
-- After a handler that has not used its transaction.

INSERT INTO public.iceberg_idempotency_key_meta AS r (
  idempotency_key, operation_binding, principal_hash, request_hash, owner, attempt, audit_info, created_at, expires_at
)
VALUES (
  '01900000-0000-7000-8000-000000000000', '', '', '', '', 0, '',
  CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT),
  0
)
ON CONFLICT (idempotency_key)
DO UPDATE SET
  attempt = r.attempt + 1,
  audit_info = 'audit-info',
  http_status = 200,
  response_headers = '{}',
  response_encoding = 'body',
  response_summary = decode('7b7d', 'hex'),
  lease_expires_at = NULL,
  finalized_at = EXCLUDED.created_at,
  expires_at = CASE
    WHEN
      (
        CASE
          WHEN 1717986918400 > EXCLUDED.created_at AND 1717986918400 < EXCLUDED.created_at + 86400000
          THEN 1717986918400
          ELSE EXCLUDED.created_at
        END + 1800000
      ) - r.expires_at BETWEEN 0 AND CASE WHEN 1800000 < 1000000 THEN 1800000 / 1000 ELSE 1000 END
    THEN r.expires_at
    ELSE CASE
      WHEN 1717986918400 > EXCLUDED.created_at AND 1717986918400 < EXCLUDED.created_at + 86400000
      THEN 1717986918400
      ELSE EXCLUDED.created_at
    END + 1800000
  END
WHERE
  r.owner = 'own-token'
  AND r.http_status IS NULL
  AND r.audit_info = 'transaction 0 of heartbeat-RANDOM monitored=true'
  AND set_config('idle_in_transaction_session_timeout', '6s', true) <> ''
RETURNING
  1 / length(owner),
  CASE current_setting('synchronous_commit') WHEN 'off' THEN set_config('synchronous_commit', 'on', true) END;


-- name: commit, with a deferred change
-- After a handler of the catalog server whose only change is a compare-and-swap.

WITH
  one AS (UPDATE account SET balance = balance + 1 WHERE name = 'a' AND balance = 1 RETURNING 1),
  two AS (
    INSERT INTO public.iceberg_idempotency_key_meta AS r (
      idempotency_key, operation_binding, principal_hash, request_hash, owner, attempt, audit_info, created_at,
      expires_at
    )
    VALUES (
      '01900000-0000-7000-8000-000000000000', '', '', '', '', 0, '',
      CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT),
      0
    )
    ON CONFLICT (idempotency_key)
    DO UPDATE SET
      attempt = r.attempt + 1,
      audit_info = 'audit-info',
      http_status = 200,
      response_headers = '{}',
      response_encoding = 'body',
      response_summary = decode('7b7d', 'hex'),
      lease_expires_at = NULL,
      finalized_at = EXCLUDED.created_at,
      expires_at = CASE
        WHEN
          (
            CASE
              WHEN 1717986918400 > EXCLUDED.created_at AND 1717986918400 < EXCLUDED.created_at + 86400000
              THEN 1717986918400
              ELSE EXCLUDED.created_at
            END + 1800000
          ) - r.expires_at BETWEEN 0 AND CASE WHEN 1800000 < 1000000 THEN 1800000 / 1000 ELSE 1000 END
        THEN r.expires_at
        ELSE CASE
          WHEN 1717986918400 > EXCLUDED.created_at AND 1717986918400 < EXCLUDED.created_at + 86400000
          THEN 1717986918400
          ELSE EXCLUDED.created_at
        END + 1800000
      END
    WHERE
      r.owner = 'own-token'
      AND r.http_status IS NULL
      AND r.audit_info = 'transaction 0 of heartbeat-RANDOM monitored=true'
      AND set_config('idle_in_transaction_session_timeout', '6s', true) <> ''
      AND EXISTS (SELECT FROM one)
    RETURNING
      1 / length(owner),
      CASE current_setting('synchronous_commit') WHEN 'off' THEN set_config('synchronous_commit', 'on', true) END
  )
SELECT 1 / (SELECT count(*) FROM two)
FROM one;


-- name: reject
-- After a handler that has rejected the request, to undo its changes and store the rejection.

ROLLBACK;

INSERT INTO public.iceberg_idempotency_key_meta AS r (
  idempotency_key, operation_binding, principal_hash, request_hash, owner, attempt, audit_info, created_at, expires_at
)
VALUES (
  '01900000-0000-7000-8000-000000000000', '', '', '', '', 0, '',
  CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT),
  0
)
ON CONFLICT (idempotency_key)
DO UPDATE SET
  attempt = r.attempt + 1,
  audit_info = 'audit-info',
  http_status = 409,
  response_headers = '{}',
  response_encoding = 'body',
  response_summary = decode('7b7d', 'hex'),
  lease_expires_at = NULL,
  finalized_at = EXCLUDED.created_at,
  expires_at = CASE
    WHEN
      (
        CASE
          WHEN 1717986918400 > EXCLUDED.created_at AND 1717986918400 < EXCLUDED.created_at + 86400000
          THEN 1717986918400
          ELSE EXCLUDED.created_at
        END + 1800000
      ) - r.expires_at BETWEEN 0 AND CASE WHEN 1800000 < 1000000 THEN 1800000 / 1000 ELSE 1000 END
    THEN r.expires_at
    ELSE CASE
      WHEN 1717986918400 > EXCLUDED.created_at AND 1717986918400 < EXCLUDED.created_at + 86400000
      THEN 1717986918400
      ELSE EXCLUDED.created_at
    END + 1800000
  END
WHERE
  r.owner = 'own-token' AND r.http_status IS NULL AND r.audit_info = 'transaction 0 of heartbeat-RANDOM monitored=true'
RETURNING
  CASE current_setting('synchronous_commit') WHEN 'off' THEN set_config('synchronous_commit', 'on', true) END,
  1 / length(owner);


-- name: heartbeat
-- Periodically while a slow handler runs, and before this mode sends takeOverRow.

INSERT INTO public.iceberg_idempotency_key_meta (
  idempotency_key, operation_binding, principal_hash, request_hash, owner, attempt, lease_expires_at, audit_info,
  created_at, expires_at
)
VALUES (
  'heartbeat-RANDOM', '', '0000000000000000000000000000000000000000000000000000000000000000',
  '0000000000000000000000000000000000000000000000000000000000000000', 'none',
  CASE WHEN TRUE THEN 0 END,
  CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT) + 3000,
  'own-token',
  CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT),
  CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT) + 60000
)
ON CONFLICT (idempotency_key)
DO UPDATE SET
  lease_expires_at = CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT) + 3000,
  audit_info = 'own-token',
  expires_at = CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT) + 60000
RETURNING set_config('synchronous_commit', 'off', true);


-- name: markRow
-- After a commit without a response. If this changes the row, the commit was not applied.

UPDATE public.iceberg_idempotency_key_meta
SET audit_info = 'transaction 1 of heartbeat-RANDOM monitored=false'
WHERE idempotency_key = '01900000-0000-7000-8000-000000000000' AND owner = 'own-token' AND http_status IS NULL
RETURNING CASE current_setting('synchronous_commit') WHEN 'off' THEN set_config('synchronous_commit', 'on', true) END;


-- name: releaseRow, after a rollback
-- After a handler that has failed, to free its key.

ROLLBACK;

DELETE FROM public.iceberg_idempotency_key_meta
WHERE idempotency_key = '01900000-0000-7000-8000-000000000000' AND owner = 'own-token' AND http_status IS NULL
RETURNING set_config('synchronous_commit', 'off', true);


-- name: RunInTransaction
-- For a request without a key.

BEGIN;

/* the application */ UPDATE account SET balance = 1;

SELECT 1;

COMMIT;


-- =====================================================================================================================
-- Retries and expiry, in both modes
-- =====================================================================================================================

-- name: find
-- Whenever the store reads a record or a heartbeat, such as for a retry whose key already has a row.

SELECT
  idempotency_key, operation_binding, principal_hash, request_hash, owner, attempt, lease_expires_at, http_status,
  response_headers, response_encoding, response_summary, audit_info, created_at, finalized_at, expires_at,
  CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT),
  set_config('bytea_output', 'hex', true) <> '' AND current_setting('synchronous_standby_names') <> '',
  CAST(CAST(xmin AS TEXT) AS BIGINT),
  txid_snapshot_xmin(txid_current_snapshot())
FROM public.iceberg_idempotency_key_meta
WHERE idempotency_key = '01900000-0000-7000-8000-000000000000'
LIMIT 1;


-- name: deleteExpiredRow
-- When a request finds an expired record under its key.

-- (Here the store sends the SQL for the record from section "reserve".)

-- (Here the store sends the SQL for the record from section "find".)

DELETE FROM public.iceberg_idempotency_key_meta
WHERE
  idempotency_key = '01900000-0000-7000-8000-000000000000'
  AND expires_at <= CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT)
RETURNING set_config('synchronous_commit', 'off', true);

-- (Here the store sends the SQL for the record from section "reserve".)


-- name: purgeableKeysSQL, purgeSQL
-- In the background, to delete expired records.

SELECT idempotency_key
FROM public.iceberg_idempotency_key_meta
WHERE
  expires_at <= (SELECT CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT))
  AND (http_status IS NOT NULL OR lease_expires_at <= CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT))
  AND TRUE
ORDER BY expires_at
LIMIT 500;

DELETE FROM public.iceberg_idempotency_key_meta
WHERE
  idempotency_key IN ('01900000-0000-7000-8000-000000000000')
  AND expires_at <= (SELECT CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT))
  AND (http_status IS NOT NULL OR lease_expires_at <= CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT))
  AND TRUE
RETURNING set_config('synchronous_commit', 'off', true);


-- =====================================================================================================================
-- Lost attempts
-- =====================================================================================================================

-- name: takeOverRow
-- When a retry finds a reservation of two-phase mode whose lease has ended.

-- (Here the store sends the SQL for the record from section "reserve".)

-- (Here the store sends the SQL for the record from section "find".)

UPDATE public.iceberg_idempotency_key_meta
SET
  operation_binding = 'createTable sales',
  attempt = attempt + 1,
  lease_expires_at = CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT) + 30000,
  audit_info = 'audit-info',
  owner = 'own-token',
  expires_at = CASE
    WHEN
      1717986918400 > CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT)
      AND 1717986918400 < CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT) + 86400000
    THEN 1717986918400
    ELSE CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT)
  END + 1800000
WHERE
  lease_expires_at = 1718000030000
  AND idempotency_key = '01900000-0000-7000-8000-000000000000'
  AND owner = 'lost-token'
  AND http_status IS NULL
RETURNING CASE current_setting('synchronous_commit') WHEN 'off' THEN set_config('synchronous_commit', 'on', true) END;


-- name: restoreRow
-- When a retry in transactional mode is rolled back after takeOverRow.

UPDATE public.iceberg_idempotency_key_meta
SET
  owner = 'lost-token',
  lease_expires_at = CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT),
  audit_info = 'audit-info'
WHERE idempotency_key = '01900000-0000-7000-8000-000000000000' AND owner = 'own-token' AND http_status IS NULL
RETURNING CASE current_setting('synchronous_commit') WHEN 'off' THEN set_config('synchronous_commit', 'on', true) END;


-- name: deleteLostRow
-- When a retry in transactional mode finds the reservation of a lost transaction.

-- (Here the store sends the SQL for the record from section "begin".)

-- (Here the store sends the SQL for the record from section "find".)

DELETE FROM public.iceberg_idempotency_key_meta
WHERE
  idempotency_key = '01900000-0000-7000-8000-000000000000'
  AND owner = 'lost-token'
  AND http_status IS NULL
  AND attempt = 0
RETURNING set_config('synchronous_commit', 'off', true);

-- (Here the store sends the SQL for the record from section "begin".)


-- =====================================================================================================================
-- Durable responses
-- =====================================================================================================================

-- name: confirm
-- Before the replay of a record that a failover might still lose.

SELECT CASE current_setting('synchronous_commit') WHEN 'off' THEN set_config('synchronous_commit', 'on', true) END
FROM public.iceberg_idempotency_key_meta
WHERE
  idempotency_key = '01900000-0000-7000-8000-000000000000'
  AND owner = 'own-token'
  AND http_status IS NOT NULL
  AND txid_snapshot_xmin(txid_current_snapshot()) >= 3
FOR SHARE;


-- name: barrier
-- In AwaitDurable, before a success is reported that only a read has shown.

INSERT INTO public.iceberg_idempotency_key_meta (
  idempotency_key, operation_binding, principal_hash, request_hash, owner, attempt, lease_expires_at, audit_info,
  created_at, expires_at
)
SELECT
  'barrier', '', '0000000000000000000000000000000000000000000000000000000000000000',
  '0000000000000000000000000000000000000000000000000000000000000000', 'none',
  CASE WHEN TRUE THEN 0 END,
  CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT) + 0,
  'RANDOM',
  CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT),
  CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT)
WHERE current_setting('synchronous_standby_names') <> ''
ON CONFLICT (idempotency_key)
DO UPDATE SET
  lease_expires_at = CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT) + 0,
  audit_info = 'RANDOM',
  expires_at = CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT) + 0
RETURNING CASE current_setting('synchronous_commit') WHEN 'off' THEN set_config('synchronous_commit', 'on', true) END;


-- =====================================================================================================================
-- After a handler has changed the settings of its session
-- =====================================================================================================================

-- name: leaveReadOnly, markTwoPhase
-- When a read-only transaction makes the record fail. The UPDATE of attempt uses another connection.

BEGIN;

/* the application */ UPDATE account SET balance = 1;

/* the application */ SET TRANSACTION READ ONLY;

-- (Here the store sends the SQL for the record from section "commit".)

ROLLBACK TO onceberg_writable;

SELECT pg_catalog.set_config(name, 'off', false)
FROM pg_catalog.pg_settings
WHERE name = 'default_transaction_read_only' AND source = 'session';

SELECT pg_catalog.txid_current_if_assigned() IS NOT NULL;

UPDATE public.iceberg_idempotency_key_meta
SET attempt = attempt + 1, lease_expires_at = lease_expires_at + 1
WHERE idempotency_key = '01900000-0000-7000-8000-000000000000' AND owner = 'own-token' AND http_status IS NULL
RETURNING CASE current_setting('synchronous_commit') WHEN 'off' THEN set_config('synchronous_commit', 'on', true) END;

-- These 2 statements share one round trip.
COMMIT;
BEGIN;

-- These 3 statements share one round trip.
SET LOCAL statement_timeout = '29s';
SELECT
  set_config('onceberg.user', session_user, true),
  set_config('onceberg.role', current_setting('role'), true),
  set_config('onceberg.path', current_setting('search_path'), true),
  CASE WHEN session_user <> 'onceberg' THEN set_config('session_authorization', 'onceberg', true) END,
  set_config('role', 'none', true),
  set_config('search_path', '"$user", public', true);
INSERT INTO public.iceberg_idempotency_key_meta AS r (
  idempotency_key, operation_binding, principal_hash, request_hash, owner, attempt, audit_info, created_at, expires_at
)
VALUES (
  '01900000-0000-7000-8000-000000000000', '', '', '', '', 0, '',
  CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT),
  0
)
ON CONFLICT (idempotency_key)
DO UPDATE SET
  attempt = r.attempt + 1,
  audit_info = 'audit-info',
  http_status = 200,
  response_headers = '{}',
  response_encoding = 'body',
  response_summary = decode('7b7d', 'hex'),
  lease_expires_at = NULL,
  finalized_at = EXCLUDED.created_at,
  expires_at = CASE
    WHEN
      (
        CASE
          WHEN 1717986918400 > EXCLUDED.created_at AND 1717986918400 < EXCLUDED.created_at + 86400000
          THEN 1717986918400
          ELSE EXCLUDED.created_at
        END + 1800000
      ) - r.expires_at BETWEEN 0 AND CASE WHEN 1800000 < 1000000 THEN 1800000 / 1000 ELSE 1000 END
    THEN r.expires_at
    ELSE CASE
      WHEN 1717986918400 > EXCLUDED.created_at AND 1717986918400 < EXCLUDED.created_at + 86400000
      THEN 1717986918400
      ELSE EXCLUDED.created_at
    END + 1800000
  END
WHERE
  r.owner = 'own-token'
  AND r.http_status IS NULL
  AND r.audit_info = 'transaction 0 of heartbeat-RANDOM monitored=true'
  AND set_config('idle_in_transaction_session_timeout', '6s', true) <> ''
RETURNING
  1 / length(owner),
  CASE current_setting('synchronous_commit') WHEN 'off' THEN set_config('synchronous_commit', 'on', true) END,
  CASE
    WHEN session_user <> current_setting('onceberg.user')
    THEN set_config('session_authorization', current_setting('onceberg.user'), true)
  END,
  set_config('role', current_setting('onceberg.role'), true),
  set_config('search_path', current_setting('onceberg.path'), true);

COMMIT;


-- name: send
-- When a statement fails because of a setting that an earlier handler has left on the connection.

-- (Here the store sends the SQL for the record from section "reserve".)

SELECT pg_catalog.set_config(name, 'off', false)
FROM pg_catalog.pg_settings
WHERE name = 'default_transaction_read_only' AND source = 'session';

BEGIN;

-- These 2 statements share one round trip.
SET LOCAL statement_timeout = '29s';
SELECT
  set_config('onceberg.user', session_user, true),
  set_config('onceberg.role', current_setting('role'), true),
  set_config('onceberg.path', current_setting('search_path'), true),
  CASE WHEN session_user <> 'onceberg' THEN set_config('session_authorization', 'onceberg', true) END,
  set_config('role', 'none', true),
  set_config('search_path', '"$user", public', true);

-- (Here the store sends the SQL for the record from section "reserve".)

COMMIT;
