-- The SQL that package bunstore sends to PostgreSQL through pgx.
-- After a connection's first commit, a small record has parameters in place of the literals in the section "commit".
-- On the application's own pgx pool, the section "commit" has the form in postgres-pgdriver.sql.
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
  CAST($1 AS TEXT),
  CAST($2 AS TEXT),
  CAST($3 AS TEXT),
  CAST($4 AS TEXT),
  CAST($5 AS TEXT),
  CASE WHEN TRUE THEN CAST($6 AS BIGINT) END,
  CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT) + CAST($7 AS BIGINT),
  CAST($8 AS TEXT),
  CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT),
  CASE
    WHEN
      CAST($9 AS BIGINT) > CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT)
      AND CAST($9 AS BIGINT) < CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT) + 86400000
    THEN CAST($9 AS BIGINT)
    ELSE CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT)
  END + CAST($10 AS BIGINT)
)
ON CONFLICT DO NOTHING
RETURNING CASE current_setting('synchronous_commit') WHEN 'off' THEN set_config('synchronous_commit', 'on', true) END;
-- $1='01900000-0000-7000-8000-000000000000' $2='createTable sales' $3='hash-of-principal' $4='hash-of-request'
-- $5='own-token' $6=1 $7=30000 $8='audit-info' $9=1717986918400 $10=1800000


-- name: renewRow
-- While the handler runs, to extend the lease.

UPDATE public.iceberg_idempotency_key_meta
SET
  expires_at = expires_at + CASE
    WHEN CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT) + CAST($1 AS BIGINT) > lease_expires_at
    THEN CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT) + CAST($1 AS BIGINT) - lease_expires_at
    ELSE 0
  END,
  lease_expires_at = CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT) + CAST($1 AS BIGINT)
WHERE
  idempotency_key = CAST($2 AS TEXT)
  AND (CAST($3 AS BOOLEAN) OR (SELECT count(*) FROM generate_series(1, 100000)) > 0)
  AND owner = CAST($4 AS TEXT)
  AND http_status IS NULL
RETURNING CASE current_setting('synchronous_commit') WHEN 'off' THEN set_config('synchronous_commit', 'on', true) END;
-- $1=30000 $2='01900000-0000-7000-8000-000000000000' $3=true $4='own-token'


-- name: finalize
-- After the handler, to store its response.

INSERT INTO public.iceberg_idempotency_key_meta AS r (
  idempotency_key, operation_binding, principal_hash, request_hash, owner, attempt, audit_info, created_at, expires_at
)
VALUES (CAST($1 AS TEXT), '', '', '', '', 0, '', CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT), 0)
ON CONFLICT (idempotency_key)
DO UPDATE SET
  http_status = CAST($2 AS BIGINT),
  response_headers = CAST($3 AS TEXT),
  response_encoding = CAST($4 AS TEXT),
  response_summary = CAST($5 AS BYTEA),
  lease_expires_at = NULL,
  finalized_at = EXCLUDED.created_at,
  expires_at = CASE
    WHEN CAST($6 AS BIGINT) > EXCLUDED.created_at AND CAST($6 AS BIGINT) < EXCLUDED.created_at + 86400000
    THEN CAST($6 AS BIGINT)
    ELSE EXCLUDED.created_at
  END + CAST($7 AS BIGINT)
WHERE r.owner = CAST($8 AS TEXT) AND r.http_status IS NULL
RETURNING
  CASE current_setting('synchronous_commit') WHEN 'off' THEN set_config('synchronous_commit', 'on', true) END,
  1 / length(owner);
-- $1='01900000-0000-7000-8000-000000000000' $2=200 $3='{}' $4='body' $5='{}' $6=1717986918400 $7=1800000 $8='own-token'


-- name: releaseRow
-- After an attempt that was not applied, to free its key.

DELETE FROM public.iceberg_idempotency_key_meta
WHERE
  idempotency_key = CAST($1 AS TEXT)
  AND (CAST($2 AS BOOLEAN) OR (SELECT count(*) FROM generate_series(1, 100000)) > 0)
  AND owner = CAST($3 AS TEXT)
  AND http_status IS NULL
RETURNING CASE current_setting('synchronous_commit') WHEN 'off' THEN set_config('synchronous_commit', 'on', true) END;
-- $1='01900000-0000-7000-8000-000000000000' $2=true $3='own-token'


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
  CAST($1 AS TEXT),
  CAST($2 AS TEXT),
  CAST($3 AS TEXT),
  CAST($4 AS TEXT),
  CAST($5 AS TEXT),
  CASE WHEN TRUE THEN CAST($6 AS BIGINT) END,
  CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT) + CAST($7 AS BIGINT),
  CAST($8 AS TEXT),
  CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT),
  CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT) + CAST($9 AS BIGINT)
)
ON CONFLICT DO NOTHING
RETURNING set_config('synchronous_commit', 'off', true);
-- $1='01900000-0000-7000-8000-000000000000' $2='createTable sales' $3='hash-of-principal' $4='hash-of-request'
-- $5='own-token' $6=0 $7=30000 $8='transaction 0 of heartbeat-RANDOM monitored=true' $9=1800000


-- name: commit
-- The handler's transaction. Its last change stores the response.

begin;

/* the application */ UPDATE account SET balance = 1;

-- These 8 statements share one round trip.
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
WITH
  one AS (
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
    RETURNING
      1 / length(owner),
      CASE current_setting('synchronous_commit') WHEN 'off' THEN set_config('synchronous_commit', 'on', true) END,
      CASE
        WHEN session_user <> current_setting('onceberg.user')
        THEN set_config('session_authorization', current_setting('onceberg.user'), true)
      END,
      set_config('role', current_setting('onceberg.role'), true),
      set_config('search_path', current_setting('onceberg.path'), true)
  )
SELECT 1 / count(*)
FROM one;
SET LOCAL client_min_messages = warning;
COMMIT;


-- name: commit, alone
-- After a handler that has not used its transaction.

INSERT INTO public.iceberg_idempotency_key_meta AS r (
  idempotency_key, operation_binding, principal_hash, request_hash, owner, attempt, audit_info, created_at, expires_at
)
VALUES (CAST($1 AS TEXT), '', '', '', '', 0, '', CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT), 0)
ON CONFLICT (idempotency_key)
DO UPDATE SET
  attempt = r.attempt + 1,
  audit_info = CAST($2 AS TEXT),
  http_status = CAST($3 AS BIGINT),
  response_headers = CAST($4 AS TEXT),
  response_encoding = CAST($5 AS TEXT),
  response_summary = CAST($6 AS BYTEA),
  lease_expires_at = NULL,
  finalized_at = EXCLUDED.created_at,
  expires_at = CASE
    WHEN
      (
        CASE
          WHEN CAST($7 AS BIGINT) > EXCLUDED.created_at AND CAST($7 AS BIGINT) < EXCLUDED.created_at + 86400000
          THEN CAST($7 AS BIGINT)
          ELSE EXCLUDED.created_at
        END + CAST($8 AS BIGINT)
      ) - r.expires_at BETWEEN 0 AND CASE WHEN CAST($8 AS BIGINT) < 1000000 THEN CAST($8 AS BIGINT) / 1000 ELSE 1000 END
    THEN r.expires_at
    ELSE CASE
      WHEN CAST($7 AS BIGINT) > EXCLUDED.created_at AND CAST($7 AS BIGINT) < EXCLUDED.created_at + 86400000
      THEN CAST($7 AS BIGINT)
      ELSE EXCLUDED.created_at
    END + CAST($8 AS BIGINT)
  END
WHERE
  r.owner = CAST($9 AS TEXT)
  AND r.http_status IS NULL
  AND r.audit_info = CAST($10 AS TEXT)
  AND set_config('idle_in_transaction_session_timeout', '6s', true) <> ''
RETURNING
  1 / length(owner),
  CASE current_setting('synchronous_commit') WHEN 'off' THEN set_config('synchronous_commit', 'on', true) END;
-- $1='01900000-0000-7000-8000-000000000000' $2='audit-info' $3=200 $4='{}' $5='body' $6='{}' $7=1717986918400
-- $8=1800000 $9='own-token' $10='transaction 0 of heartbeat-RANDOM monitored=true'


-- name: commit, with a deferred change
-- After a handler of the catalog server whose only change is a compare-and-swap.

WITH
  one AS (UPDATE account SET balance = balance + 1 WHERE name = 'a' AND balance = CAST($1 AS BIGINT) RETURNING 1),
  two AS (
    INSERT INTO public.iceberg_idempotency_key_meta AS r (
      idempotency_key, operation_binding, principal_hash, request_hash, owner, attempt, audit_info, created_at,
      expires_at
    )
    VALUES (CAST($2 AS TEXT), '', '', '', '', 0, '', CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT), 0)
    ON CONFLICT (idempotency_key)
    DO UPDATE SET
      attempt = r.attempt + 1,
      audit_info = CAST($3 AS TEXT),
      http_status = CAST($4 AS BIGINT),
      response_headers = CAST($5 AS TEXT),
      response_encoding = CAST($6 AS TEXT),
      response_summary = CAST($7 AS BYTEA),
      lease_expires_at = NULL,
      finalized_at = EXCLUDED.created_at,
      expires_at = CASE
        WHEN
          (
            CASE
              WHEN CAST($8 AS BIGINT) > EXCLUDED.created_at AND CAST($8 AS BIGINT) < EXCLUDED.created_at + 86400000
              THEN CAST($8 AS BIGINT)
              ELSE EXCLUDED.created_at
            END + CAST($9 AS BIGINT)
          ) - r.expires_at BETWEEN 0 AND CASE
            WHEN CAST($9 AS BIGINT) < 1000000 THEN CAST($9 AS BIGINT) / 1000 ELSE 1000
          END
        THEN r.expires_at
        ELSE CASE
          WHEN CAST($8 AS BIGINT) > EXCLUDED.created_at AND CAST($8 AS BIGINT) < EXCLUDED.created_at + 86400000
          THEN CAST($8 AS BIGINT)
          ELSE EXCLUDED.created_at
        END + CAST($9 AS BIGINT)
      END
    WHERE
      r.owner = CAST($10 AS TEXT)
      AND r.http_status IS NULL
      AND r.audit_info = CAST($11 AS TEXT)
      AND set_config('idle_in_transaction_session_timeout', '6s', true) <> ''
      AND EXISTS (SELECT FROM one)
    RETURNING
      1 / length(owner),
      CASE current_setting('synchronous_commit') WHEN 'off' THEN set_config('synchronous_commit', 'on', true) END
  )
SELECT 1 / (SELECT count(*) FROM two)
FROM one;
-- $1=1 $2='01900000-0000-7000-8000-000000000000' $3='audit-info' $4=200 $5='{}' $6='body' $7='{}' $8=1717986918400
-- $9=1800000 $10='own-token' $11='transaction 0 of heartbeat-RANDOM monitored=true'


-- name: reject
-- After a handler that has rejected the request, to undo its changes and store the rejection.

rollback;

INSERT INTO public.iceberg_idempotency_key_meta AS r (
  idempotency_key, operation_binding, principal_hash, request_hash, owner, attempt, audit_info, created_at, expires_at
)
VALUES (CAST($1 AS TEXT), '', '', '', '', 0, '', CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT), 0)
ON CONFLICT (idempotency_key)
DO UPDATE SET
  attempt = r.attempt + 1,
  audit_info = CAST($2 AS TEXT),
  http_status = CAST($3 AS BIGINT),
  response_headers = CAST($4 AS TEXT),
  response_encoding = CAST($5 AS TEXT),
  response_summary = CAST($6 AS BYTEA),
  lease_expires_at = NULL,
  finalized_at = EXCLUDED.created_at,
  expires_at = CASE
    WHEN
      (
        CASE
          WHEN CAST($7 AS BIGINT) > EXCLUDED.created_at AND CAST($7 AS BIGINT) < EXCLUDED.created_at + 86400000
          THEN CAST($7 AS BIGINT)
          ELSE EXCLUDED.created_at
        END + CAST($8 AS BIGINT)
      ) - r.expires_at BETWEEN 0 AND CASE WHEN CAST($8 AS BIGINT) < 1000000 THEN CAST($8 AS BIGINT) / 1000 ELSE 1000 END
    THEN r.expires_at
    ELSE CASE
      WHEN CAST($7 AS BIGINT) > EXCLUDED.created_at AND CAST($7 AS BIGINT) < EXCLUDED.created_at + 86400000
      THEN CAST($7 AS BIGINT)
      ELSE EXCLUDED.created_at
    END + CAST($8 AS BIGINT)
  END
WHERE r.owner = CAST($9 AS TEXT) AND r.http_status IS NULL AND r.audit_info = CAST($10 AS TEXT)
RETURNING
  CASE current_setting('synchronous_commit') WHEN 'off' THEN set_config('synchronous_commit', 'on', true) END,
  1 / length(owner);
-- $1='01900000-0000-7000-8000-000000000000' $2='audit-info' $3=409 $4='{}' $5='body' $6='{}' $7=1717986918400
-- $8=1800000 $9='own-token' $10='transaction 0 of heartbeat-RANDOM monitored=true'


-- name: heartbeat
-- Periodically while a slow handler runs, and before this mode sends takeOverRow.

INSERT INTO public.iceberg_idempotency_key_meta (
  idempotency_key, operation_binding, principal_hash, request_hash, owner, attempt, lease_expires_at, audit_info,
  created_at, expires_at
)
VALUES (
  CAST($1 AS TEXT),
  CAST($2 AS TEXT),
  CAST($3 AS TEXT),
  CAST($4 AS TEXT),
  CAST($5 AS TEXT),
  CASE WHEN TRUE THEN CAST($6 AS BIGINT) END,
  CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT) + CAST($7 AS BIGINT),
  CAST($8 AS TEXT),
  CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT),
  CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT) + CAST($9 AS BIGINT)
)
ON CONFLICT (idempotency_key)
DO UPDATE SET
  lease_expires_at = CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT) + CAST($7 AS BIGINT),
  audit_info = CAST($8 AS TEXT),
  expires_at = CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT) + CAST($9 AS BIGINT)
RETURNING set_config('synchronous_commit', 'off', true);
-- $1='heartbeat-RANDOM' $2='' $3='0000000000000000000000000000000000000000000000000000000000000000'
-- $4='0000000000000000000000000000000000000000000000000000000000000000' $5='none' $6=0 $7=3000 $8='own-token' $9=60000


-- name: markRow
-- After a commit without a response. If this changes the row, the commit was not applied.

UPDATE public.iceberg_idempotency_key_meta
SET audit_info = CAST($1 AS TEXT)
WHERE
  idempotency_key = CAST($2 AS TEXT)
  AND (CAST($3 AS BOOLEAN) OR (SELECT count(*) FROM generate_series(1, 100000)) > 0)
  AND owner = CAST($4 AS TEXT)
  AND http_status IS NULL
RETURNING CASE current_setting('synchronous_commit') WHEN 'off' THEN set_config('synchronous_commit', 'on', true) END;
-- $1='transaction 1 of heartbeat-RANDOM monitored=false' $2='01900000-0000-7000-8000-000000000000' $3=true
-- $4='own-token'


-- name: releaseRow, after a rollback
-- After a handler that has failed, to free its key.

rollback;

DELETE FROM public.iceberg_idempotency_key_meta
WHERE
  idempotency_key = CAST($1 AS TEXT)
  AND (CAST($2 AS BOOLEAN) OR (SELECT count(*) FROM generate_series(1, 100000)) > 0)
  AND owner = CAST($3 AS TEXT)
  AND http_status IS NULL
RETURNING set_config('synchronous_commit', 'off', true);
-- $1='01900000-0000-7000-8000-000000000000' $2=true $3='own-token'


-- name: RunInTransaction
-- For a request without a key.

begin;

/* the application */ UPDATE account SET balance = 1;

-- These 2 statements share one round trip.
SET LOCAL client_min_messages = warning;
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
FROM public.iceberg_idempotency_key_meta, pg_catalog.generate_series(1, (SELECT 1))
WHERE idempotency_key = ANY (ARRAY[CAST($1 AS TEXT)])
ORDER BY idempotency_key
LIMIT 1;
-- $1='01900000-0000-7000-8000-000000000000'


-- name: deleteExpiredRow
-- When a request finds an expired record under its key.

-- (Here the store sends the SQL for the record from section "reserve".)

-- (Here the store sends the SQL for the record from section "find".)

DELETE FROM public.iceberg_idempotency_key_meta
WHERE
  idempotency_key = CAST($1 AS TEXT)
  AND (CAST($2 AS BOOLEAN) OR (SELECT count(*) FROM generate_series(1, 100000)) > 0)
  AND expires_at <= CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT)
RETURNING set_config('synchronous_commit', 'off', true);
-- $1='01900000-0000-7000-8000-000000000000' $2=true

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
LIMIT CAST($1 AS BIGINT);
-- $1=500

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
  operation_binding = CAST($1 AS TEXT),
  attempt = attempt + CAST($2 AS BIGINT),
  lease_expires_at = CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT) + CAST($3 AS BIGINT),
  audit_info = CAST($4 AS TEXT),
  owner = CAST($5 AS TEXT),
  expires_at = CASE
    WHEN
      CAST($6 AS BIGINT) > CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT)
      AND CAST($6 AS BIGINT) < CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT) + 86400000
    THEN CAST($6 AS BIGINT)
    ELSE CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT)
  END + CAST($7 AS BIGINT)
WHERE
  lease_expires_at = CAST($8 AS BIGINT)
  AND idempotency_key = CAST($9 AS TEXT)
  AND (CAST($10 AS BOOLEAN) OR (SELECT count(*) FROM generate_series(1, 100000)) > 0)
  AND owner = CAST($11 AS TEXT)
  AND http_status IS NULL
RETURNING CASE current_setting('synchronous_commit') WHEN 'off' THEN set_config('synchronous_commit', 'on', true) END;
-- $1='createTable sales' $2=1 $3=30000 $4='audit-info' $5='own-token' $6=1717986918400 $7=1800000 $8=1718000030000
-- $9='01900000-0000-7000-8000-000000000000' $10=true $11='lost-token'


-- name: restoreRow
-- When a retry in transactional mode is rolled back after takeOverRow.

UPDATE public.iceberg_idempotency_key_meta
SET
  owner = CAST($1 AS TEXT),
  lease_expires_at = CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT),
  audit_info = CAST($2 AS TEXT)
WHERE
  idempotency_key = CAST($3 AS TEXT)
  AND (CAST($4 AS BOOLEAN) OR (SELECT count(*) FROM generate_series(1, 100000)) > 0)
  AND owner = CAST($5 AS TEXT)
  AND http_status IS NULL
RETURNING CASE current_setting('synchronous_commit') WHEN 'off' THEN set_config('synchronous_commit', 'on', true) END;
-- $1='lost-token' $2='audit-info' $3='01900000-0000-7000-8000-000000000000' $4=true $5='own-token'


-- name: deleteLostRow
-- When a retry in transactional mode finds the reservation of a lost transaction.

-- (Here the store sends the SQL for the record from section "begin".)

-- (Here the store sends the SQL for the record from section "find".)

DELETE FROM public.iceberg_idempotency_key_meta
WHERE
  idempotency_key = CAST($1 AS TEXT)
  AND (CAST($2 AS BOOLEAN) OR (SELECT count(*) FROM generate_series(1, 100000)) > 0)
  AND owner = CAST($3 AS TEXT)
  AND http_status IS NULL
  AND attempt = 0
RETURNING set_config('synchronous_commit', 'off', true);
-- $1='01900000-0000-7000-8000-000000000000' $2=true $3='lost-token'

-- (Here the store sends the SQL for the record from section "begin".)


-- =====================================================================================================================
-- Durable responses
-- =====================================================================================================================

-- name: confirm
-- Before the replay of a record that a failover might still lose.

SELECT CASE current_setting('synchronous_commit') WHEN 'off' THEN set_config('synchronous_commit', 'on', true) END
FROM public.iceberg_idempotency_key_meta
WHERE
  idempotency_key = CAST($1 AS TEXT)
  AND (CAST($2 AS BOOLEAN) OR (SELECT count(*) FROM generate_series(1, 100000)) > 0)
  AND owner = CAST($3 AS TEXT)
  AND http_status IS NOT NULL
  AND txid_snapshot_xmin(txid_current_snapshot()) >= CAST($4 AS BIGINT)
FOR SHARE;
-- $1='01900000-0000-7000-8000-000000000000' $2=true $3='own-token' $4=3


-- name: barrier
-- In AwaitDurable, before a success is reported that only a read has shown.

INSERT INTO public.iceberg_idempotency_key_meta (
  idempotency_key, operation_binding, principal_hash, request_hash, owner, attempt, lease_expires_at, audit_info,
  created_at, expires_at
)
SELECT
  CAST($1 AS TEXT),
  CAST($2 AS TEXT),
  CAST($3 AS TEXT),
  CAST($4 AS TEXT),
  CAST($5 AS TEXT),
  CASE WHEN TRUE THEN CAST($6 AS BIGINT) END,
  CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT) + CAST($7 AS BIGINT),
  CAST($8 AS TEXT),
  CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT),
  CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT)
WHERE current_setting('synchronous_standby_names') <> ''
ON CONFLICT (idempotency_key)
DO UPDATE SET
  lease_expires_at = CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT) + CAST($7 AS BIGINT),
  audit_info = CAST($8 AS TEXT),
  expires_at = CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT) + CAST($9 AS BIGINT)
RETURNING CASE current_setting('synchronous_commit') WHEN 'off' THEN set_config('synchronous_commit', 'on', true) END;
-- $1='barrier' $2='' $3='0000000000000000000000000000000000000000000000000000000000000000'
-- $4='0000000000000000000000000000000000000000000000000000000000000000' $5='none' $6=0 $7=0 $8='RANDOM' $9=0


-- =====================================================================================================================
-- After a handler has changed the settings of its session
-- =====================================================================================================================

-- name: leaveReadOnly, markTwoPhase
-- When a read-only transaction makes the record fail. The UPDATE of attempt uses another connection.

begin;

/* the application */ UPDATE account SET balance = 1;

/* the application */ SET TRANSACTION READ ONLY;

-- These 8 statements share one round trip.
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
WITH
  one AS (
    INSERT INTO public.iceberg_idempotency_key_meta AS r (
      idempotency_key, operation_binding, principal_hash, request_hash, owner, attempt, audit_info, created_at,
      expires_at
    )
    VALUES (CAST($1 AS TEXT), '', '', '', '', 0, '', CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT), 0)
    ON CONFLICT (idempotency_key)
    DO UPDATE SET
      attempt = r.attempt + 1,
      audit_info = CAST($2 AS TEXT),
      http_status = CAST($3 AS BIGINT),
      response_headers = CAST($4 AS TEXT),
      response_encoding = CAST($5 AS TEXT),
      response_summary = CAST($6 AS BYTEA),
      lease_expires_at = NULL,
      finalized_at = EXCLUDED.created_at,
      expires_at = CASE
        WHEN
          (
            CASE
              WHEN CAST($7 AS BIGINT) > EXCLUDED.created_at AND CAST($7 AS BIGINT) < EXCLUDED.created_at + 86400000
              THEN CAST($7 AS BIGINT)
              ELSE EXCLUDED.created_at
            END + CAST($8 AS BIGINT)
          ) - r.expires_at BETWEEN 0 AND CASE
            WHEN CAST($8 AS BIGINT) < 1000000 THEN CAST($8 AS BIGINT) / 1000 ELSE 1000
          END
        THEN r.expires_at
        ELSE CASE
          WHEN CAST($7 AS BIGINT) > EXCLUDED.created_at AND CAST($7 AS BIGINT) < EXCLUDED.created_at + 86400000
          THEN CAST($7 AS BIGINT)
          ELSE EXCLUDED.created_at
        END + CAST($8 AS BIGINT)
      END
    WHERE
      r.owner = CAST($9 AS TEXT)
      AND r.http_status IS NULL
      AND r.audit_info = CAST($10 AS TEXT)
      AND set_config('idle_in_transaction_session_timeout', '6s', true) <> ''
    RETURNING
      1 / length(owner),
      CASE current_setting('synchronous_commit') WHEN 'off' THEN set_config('synchronous_commit', 'on', true) END,
      CASE
        WHEN session_user <> current_setting('onceberg.user')
        THEN set_config('session_authorization', current_setting('onceberg.user'), true)
      END,
      set_config('role', current_setting('onceberg.role'), true),
      set_config('search_path', current_setting('onceberg.path'), true)
  )
SELECT 1 / count(*)
FROM one;
SET LOCAL client_min_messages = warning;
COMMIT;
-- $1='01900000-0000-7000-8000-000000000000' $2='audit-info' $3=200 $4='{}' $5='body' $6='{}' $7=1717986918400
-- $8=1800000 $9='own-token' $10='transaction 0 of heartbeat-RANDOM monitored=true'

ROLLBACK TO onceberg_writable;

SELECT pg_catalog.set_config(name, 'off', false)
FROM pg_catalog.pg_settings
WHERE name = 'default_transaction_read_only' AND source = 'session';

SELECT pg_catalog.txid_current_if_assigned() IS NOT NULL;

UPDATE public.iceberg_idempotency_key_meta
SET attempt = attempt + 1, lease_expires_at = lease_expires_at + 1
WHERE
  idempotency_key = CAST($1 AS TEXT)
  AND (CAST($2 AS BOOLEAN) OR (SELECT count(*) FROM generate_series(1, 100000)) > 0)
  AND owner = CAST($3 AS TEXT)
  AND http_status IS NULL
RETURNING CASE current_setting('synchronous_commit') WHEN 'off' THEN set_config('synchronous_commit', 'on', true) END;
-- $1='01900000-0000-7000-8000-000000000000' $2=true $3='own-token'

-- These 2 statements share one round trip.
COMMIT;
BEGIN;

-- These 5 statements share one round trip.
SET LOCAL statement_timeout = '29s';
SELECT
  set_config('onceberg.user', session_user, true),
  set_config('onceberg.role', current_setting('role'), true),
  set_config('onceberg.path', current_setting('search_path'), true),
  CASE WHEN session_user <> 'onceberg' THEN set_config('session_authorization', 'onceberg', true) END,
  set_config('role', 'none', true),
  set_config('search_path', '"$user", public', true);
WITH
  one AS (
    INSERT INTO public.iceberg_idempotency_key_meta AS r (
      idempotency_key, operation_binding, principal_hash, request_hash, owner, attempt, audit_info, created_at,
      expires_at
    )
    VALUES (CAST($1 AS TEXT), '', '', '', '', 0, '', CAST(date_part('epoch', clock_timestamp()) * 1000 AS BIGINT), 0)
    ON CONFLICT (idempotency_key)
    DO UPDATE SET
      attempt = r.attempt + 1,
      audit_info = CAST($2 AS TEXT),
      http_status = CAST($3 AS BIGINT),
      response_headers = CAST($4 AS TEXT),
      response_encoding = CAST($5 AS TEXT),
      response_summary = CAST($6 AS BYTEA),
      lease_expires_at = NULL,
      finalized_at = EXCLUDED.created_at,
      expires_at = CASE
        WHEN
          (
            CASE
              WHEN CAST($7 AS BIGINT) > EXCLUDED.created_at AND CAST($7 AS BIGINT) < EXCLUDED.created_at + 86400000
              THEN CAST($7 AS BIGINT)
              ELSE EXCLUDED.created_at
            END + CAST($8 AS BIGINT)
          ) - r.expires_at BETWEEN 0 AND CASE
            WHEN CAST($8 AS BIGINT) < 1000000 THEN CAST($8 AS BIGINT) / 1000 ELSE 1000
          END
        THEN r.expires_at
        ELSE CASE
          WHEN CAST($7 AS BIGINT) > EXCLUDED.created_at AND CAST($7 AS BIGINT) < EXCLUDED.created_at + 86400000
          THEN CAST($7 AS BIGINT)
          ELSE EXCLUDED.created_at
        END + CAST($8 AS BIGINT)
      END
    WHERE
      r.owner = CAST($9 AS TEXT)
      AND r.http_status IS NULL
      AND r.audit_info = CAST($10 AS TEXT)
      AND set_config('idle_in_transaction_session_timeout', '6s', true) <> ''
    RETURNING
      1 / length(owner),
      CASE current_setting('synchronous_commit') WHEN 'off' THEN set_config('synchronous_commit', 'on', true) END,
      CASE
        WHEN session_user <> current_setting('onceberg.user')
        THEN set_config('session_authorization', current_setting('onceberg.user'), true)
      END,
      set_config('role', current_setting('onceberg.role'), true),
      set_config('search_path', current_setting('onceberg.path'), true)
  )
SELECT 1 / count(*)
FROM one;
SET LOCAL client_min_messages = warning;
COMMIT;
-- $1='01900000-0000-7000-8000-000000000000' $2='audit-info' $3=200 $4='{}' $5='body' $6='{}' $7=1717986918400
-- $8=1800000 $9='own-token' $10='transaction 0 of heartbeat-RANDOM monitored=true'


-- name: send
-- When a statement fails because of a setting that an earlier handler has left on the connection.

-- (Here the store sends the SQL for the record from section "reserve".)

SELECT pg_catalog.set_config(name, 'off', false)
FROM pg_catalog.pg_settings
WHERE name = 'default_transaction_read_only' AND source = 'session';

begin;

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

-- These 2 statements share one round trip.
SET LOCAL client_min_messages = warning;
COMMIT;
