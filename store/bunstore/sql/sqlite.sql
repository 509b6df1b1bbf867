-- The SQL that package bunstore sends to SQLite.
-- The driver chooses the text of BEGIN, COMMIT and ROLLBACK. It sends BEGIN as BEGIN IMMEDIATE.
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
-- Two-phase mode
-- =====================================================================================================================

-- name: reserve
-- The reservation of two-phase mode. It is committed before the handler runs.

INSERT INTO iceberg_idempotency_key_meta (
  idempotency_key, operation_binding, principal_hash, request_hash, owner, attempt, lease_expires_at, audit_info,
  created_at, expires_at
)
VALUES (
  ?1,
  ?2,
  ?3,
  ?4,
  ?5,
  CASE WHEN TRUE THEN ?6 END,
  CAST((julianday('now') - 2440587.5) * 86400000 + 0.5 AS INTEGER) + ?7,
  ?8,
  CAST((julianday('now') - 2440587.5) * 86400000 + 0.5 AS INTEGER),
  CASE
    WHEN
      ?9 > CAST((julianday('now') - 2440587.5) * 86400000 + 0.5 AS INTEGER)
      AND ?9 < CAST((julianday('now') - 2440587.5) * 86400000 + 0.5 AS INTEGER) + 86400000
    THEN ?9
    ELSE CAST((julianday('now') - 2440587.5) * 86400000 + 0.5 AS INTEGER)
  END + ?10
)
ON CONFLICT DO NOTHING;
-- ?1='01900000-0000-7000-8000-000000000000' ?2='createTable sales' ?3='hash-of-principal' ?4='hash-of-request'
-- ?5='own-token' ?6=1 ?7=30000 ?8='audit-info' ?9=1717986918400 ?10=1800000


-- name: renewRow
-- While the handler runs, to extend the lease.

UPDATE iceberg_idempotency_key_meta
SET
  expires_at = expires_at + CASE
    WHEN CAST((julianday('now') - 2440587.5) * 86400000 + 0.5 AS INTEGER) + ?1 > lease_expires_at
    THEN CAST((julianday('now') - 2440587.5) * 86400000 + 0.5 AS INTEGER) + ?1 - lease_expires_at
    ELSE 0
  END,
  lease_expires_at = CAST((julianday('now') - 2440587.5) * 86400000 + 0.5 AS INTEGER) + ?1
WHERE idempotency_key = ?2 AND owner = ?3 AND http_status IS NULL;
-- ?1=30000 ?2='01900000-0000-7000-8000-000000000000' ?3='own-token'


-- name: finalize
-- After the handler, to store its response.

UPDATE iceberg_idempotency_key_meta AS r
SET
  http_status = ?1,
  response_headers = ?2,
  response_encoding = ?3,
  response_summary = ?4,
  lease_expires_at = NULL,
  finalized_at = CAST((julianday('now') - 2440587.5) * 86400000 + 0.5 AS INTEGER),
  expires_at = CASE
    WHEN
      ?5 > CAST((julianday('now') - 2440587.5) * 86400000 + 0.5 AS INTEGER)
      AND ?5 < CAST((julianday('now') - 2440587.5) * 86400000 + 0.5 AS INTEGER) + 86400000
    THEN ?5
    ELSE CAST((julianday('now') - 2440587.5) * 86400000 + 0.5 AS INTEGER)
  END + ?6
WHERE r.idempotency_key = ?7 AND r.owner = ?8 AND r.http_status IS NULL;
-- ?1=200 ?2='{}' ?3='body' ?4='{}' ?5=1717986918400 ?6=1800000 ?7='01900000-0000-7000-8000-000000000000' ?8='own-token'


-- name: releaseRow
-- After an attempt that was not applied, to free its key.

DELETE FROM iceberg_idempotency_key_meta WHERE idempotency_key = ?1 AND owner = ?2 AND http_status IS NULL;
-- ?1='01900000-0000-7000-8000-000000000000' ?2='own-token'


-- =====================================================================================================================
-- Transactional mode
-- =====================================================================================================================

-- name: begin
-- The reservation of transactional mode. It is committed before the handler runs. The query is findOwner.

SELECT owner FROM iceberg_idempotency_key_meta WHERE idempotency_key = ?1;
-- ?1='01900000-0000-7000-8000-000000000000'

PRAGMA journal_mode;

PRAGMA synchronous;

PRAGMA synchronous = 1;

BEGIN;

INSERT INTO iceberg_idempotency_key_meta (
  idempotency_key, operation_binding, principal_hash, request_hash, owner, attempt, lease_expires_at, audit_info,
  created_at, expires_at
)
VALUES (
  ?1,
  ?2,
  ?3,
  ?4,
  ?5,
  CASE WHEN TRUE THEN ?6 END,
  CAST((julianday('now') - 2440587.5) * 86400000 + 0.5 AS INTEGER) + ?7,
  ?8,
  CAST((julianday('now') - 2440587.5) * 86400000 + 0.5 AS INTEGER),
  CAST((julianday('now') - 2440587.5) * 86400000 + 0.5 AS INTEGER) + ?9
)
ON CONFLICT DO NOTHING;
-- ?1='01900000-0000-7000-8000-000000000000' ?2='createTable sales' ?3='hash-of-principal' ?4='hash-of-request'
-- ?5='own-token' ?6=0 ?7=30000 ?8='transaction 0 of heartbeat-RANDOM monitored=true' ?9=1800000

COMMIT;

PRAGMA synchronous = 2;


-- name: commit
-- The handler's transaction. Its last change stores the response.

BEGIN;

SAVEPOINT onceberg_intact;

/* the application */ UPDATE account SET balance = 1;

RELEASE SAVEPOINT onceberg_intact;

UPDATE iceberg_idempotency_key_meta AS r
SET
  attempt = r.attempt + 1,
  audit_info = ?1,
  http_status = ?2,
  response_headers = ?3,
  response_encoding = ?4,
  response_summary = ?5,
  lease_expires_at = NULL,
  finalized_at = CAST((julianday('now') - 2440587.5) * 86400000 + 0.5 AS INTEGER),
  expires_at = CASE
    WHEN
      (
        CASE
          WHEN
            ?6 > CAST((julianday('now') - 2440587.5) * 86400000 + 0.5 AS INTEGER)
            AND ?6 < CAST((julianday('now') - 2440587.5) * 86400000 + 0.5 AS INTEGER) + 86400000
          THEN ?6
          ELSE CAST((julianday('now') - 2440587.5) * 86400000 + 0.5 AS INTEGER)
        END + ?7
      ) - r.expires_at BETWEEN 0 AND CASE WHEN ?7 < 1000000 THEN ?7 / 1000 ELSE 1000 END
    THEN r.expires_at
    ELSE CASE
      WHEN
        ?6 > CAST((julianday('now') - 2440587.5) * 86400000 + 0.5 AS INTEGER)
        AND ?6 < CAST((julianday('now') - 2440587.5) * 86400000 + 0.5 AS INTEGER) + 86400000
      THEN ?6
      ELSE CAST((julianday('now') - 2440587.5) * 86400000 + 0.5 AS INTEGER)
    END + ?7
  END
WHERE r.idempotency_key = ?8 AND r.owner = ?9 AND r.http_status IS NULL AND r.audit_info = ?10;
-- ?1='audit-info' ?2=200 ?3='{}' ?4='body' ?5='{}' ?6=1717986918400 ?7=1800000
-- ?8='01900000-0000-7000-8000-000000000000' ?9='own-token' ?10='transaction 0 of heartbeat-RANDOM monitored=true'

COMMIT;


-- name: commit, alone
-- After a handler that has not used its transaction.

BEGIN;

-- (Here the store sends the SQL for the record from section "commit".)

COMMIT;


-- name: commit, with a deferred change
-- After a handler of the catalog server whose only change is a compare-and-swap.

BEGIN;

UPDATE account SET balance = balance + 1 WHERE name = 'a' AND balance = ?1;
-- ?1=1

-- (Here the store sends the SQL for the record from section "commit".)

COMMIT;


-- name: reject
-- After a handler that has rejected the request, to undo its changes and store the rejection.

ROLLBACK;

UPDATE iceberg_idempotency_key_meta AS r
SET
  attempt = r.attempt + 1,
  audit_info = ?1,
  http_status = ?2,
  response_headers = ?3,
  response_encoding = ?4,
  response_summary = ?5,
  lease_expires_at = NULL,
  finalized_at = CAST((julianday('now') - 2440587.5) * 86400000 + 0.5 AS INTEGER),
  expires_at = CASE
    WHEN
      (
        CASE
          WHEN
            ?6 > CAST((julianday('now') - 2440587.5) * 86400000 + 0.5 AS INTEGER)
            AND ?6 < CAST((julianday('now') - 2440587.5) * 86400000 + 0.5 AS INTEGER) + 86400000
          THEN ?6
          ELSE CAST((julianday('now') - 2440587.5) * 86400000 + 0.5 AS INTEGER)
        END + ?7
      ) - r.expires_at BETWEEN 0 AND CASE WHEN ?7 < 1000000 THEN ?7 / 1000 ELSE 1000 END
    THEN r.expires_at
    ELSE CASE
      WHEN
        ?6 > CAST((julianday('now') - 2440587.5) * 86400000 + 0.5 AS INTEGER)
        AND ?6 < CAST((julianday('now') - 2440587.5) * 86400000 + 0.5 AS INTEGER) + 86400000
      THEN ?6
      ELSE CAST((julianday('now') - 2440587.5) * 86400000 + 0.5 AS INTEGER)
    END + ?7
  END
WHERE r.idempotency_key = ?8 AND r.owner = ?9 AND r.http_status IS NULL AND r.audit_info = ?10;
-- ?1='audit-info' ?2=409 ?3='{}' ?4='body' ?5='{}' ?6=1717986918400 ?7=1800000
-- ?8='01900000-0000-7000-8000-000000000000' ?9='own-token' ?10='transaction 0 of heartbeat-RANDOM monitored=true'


-- name: heartbeat
-- Periodically while a slow handler runs, and before this mode sends takeOverRow.

INSERT INTO iceberg_idempotency_key_meta (
  idempotency_key, operation_binding, principal_hash, request_hash, owner, attempt, lease_expires_at, audit_info,
  created_at, expires_at
)
VALUES (
  ?1,
  ?2,
  ?3,
  ?4,
  ?5,
  CASE WHEN TRUE THEN ?6 END,
  CAST((julianday('now') - 2440587.5) * 86400000 + 0.5 AS INTEGER) + ?7,
  ?8,
  CAST((julianday('now') - 2440587.5) * 86400000 + 0.5 AS INTEGER),
  CAST((julianday('now') - 2440587.5) * 86400000 + 0.5 AS INTEGER) + ?9
)
ON CONFLICT (idempotency_key)
DO UPDATE SET
  lease_expires_at = CAST((julianday('now') - 2440587.5) * 86400000 + 0.5 AS INTEGER) + ?7,
  audit_info = ?8,
  expires_at = CAST((julianday('now') - 2440587.5) * 86400000 + 0.5 AS INTEGER) + ?9;
-- ?1='heartbeat-RANDOM' ?2='' ?3='0000000000000000000000000000000000000000000000000000000000000000'
-- ?4='0000000000000000000000000000000000000000000000000000000000000000' ?5='none' ?6=0 ?7=3000 ?8='own-token' ?9=60000


-- name: markRow
-- After a commit without a response. If this changes the row, the commit was not applied.

UPDATE iceberg_idempotency_key_meta
SET audit_info = ?1
WHERE idempotency_key = ?2 AND owner = ?3 AND http_status IS NULL;
-- ?1='transaction 1 of heartbeat-RANDOM monitored=false' ?2='01900000-0000-7000-8000-000000000000' ?3='own-token'


-- name: releaseRow, after a rollback
-- After a handler that has failed, to free its key.

ROLLBACK;

DELETE FROM iceberg_idempotency_key_meta WHERE idempotency_key = ?1 AND owner = ?2 AND http_status IS NULL;
-- ?1='01900000-0000-7000-8000-000000000000' ?2='own-token'


-- name: RunInTransaction
-- For a request without a key.

BEGIN;

SAVEPOINT onceberg_intact;

/* the application */ UPDATE account SET balance = 1;

RELEASE SAVEPOINT onceberg_intact;

COMMIT;


-- =====================================================================================================================
-- Retries and expiry, in both modes
-- =====================================================================================================================

-- name: find
-- Whenever the store reads a record or a heartbeat, such as for a retry whose key already has a row.

SELECT
  idempotency_key, operation_binding, principal_hash, request_hash, owner, attempt, lease_expires_at, http_status,
  response_headers, response_encoding, response_summary, audit_info, created_at, finalized_at, expires_at,
  CAST((julianday('now') - 2440587.5) * 86400000 + 0.5 AS INTEGER),
  FALSE, 0, 0
FROM iceberg_idempotency_key_meta
WHERE idempotency_key = ?1
LIMIT 1;
-- ?1='01900000-0000-7000-8000-000000000000'


-- name: deleteExpiredRow
-- When a request finds an expired record under its key.

-- (Here the store sends the SQL for the record from section "reserve".)

-- (Here the store sends the SQL for the record from section "find".)

DELETE FROM iceberg_idempotency_key_meta
WHERE idempotency_key = ?1 AND expires_at <= CAST((julianday('now') - 2440587.5) * 86400000 + 0.5 AS INTEGER);
-- ?1='01900000-0000-7000-8000-000000000000'

-- (Here the store sends the SQL for the record from section "reserve".)


-- name: purgeableKeysSQL, purgeSQL
-- In the background, to delete expired records.

SELECT idempotency_key
FROM iceberg_idempotency_key_meta
WHERE
  expires_at <= (SELECT CAST((julianday('now') - 2440587.5) * 86400000 + 0.5 AS INTEGER))
  AND (http_status IS NOT NULL OR lease_expires_at <= CAST((julianday('now') - 2440587.5) * 86400000 + 0.5 AS INTEGER))
  AND TRUE
ORDER BY expires_at
LIMIT ?1;
-- ?1=500

DELETE FROM iceberg_idempotency_key_meta
WHERE
  idempotency_key IN ('01900000-0000-7000-8000-000000000000')
  AND expires_at <= (SELECT CAST((julianday('now') - 2440587.5) * 86400000 + 0.5 AS INTEGER))
  AND (http_status IS NOT NULL OR lease_expires_at <= CAST((julianday('now') - 2440587.5) * 86400000 + 0.5 AS INTEGER))
  AND TRUE;


-- =====================================================================================================================
-- Lost attempts
-- =====================================================================================================================

-- name: takeOverRow
-- When a retry finds a reservation of two-phase mode whose lease has ended.

-- (Here the store sends the SQL for the record from section "reserve".)

-- (Here the store sends the SQL for the record from section "find".)

UPDATE iceberg_idempotency_key_meta
SET
  operation_binding = ?1,
  attempt = attempt + ?2,
  lease_expires_at = CAST((julianday('now') - 2440587.5) * 86400000 + 0.5 AS INTEGER) + ?3,
  audit_info = ?4,
  owner = ?5,
  expires_at = CASE
    WHEN
      ?6 > CAST((julianday('now') - 2440587.5) * 86400000 + 0.5 AS INTEGER)
      AND ?6 < CAST((julianday('now') - 2440587.5) * 86400000 + 0.5 AS INTEGER) + 86400000
    THEN ?6
    ELSE CAST((julianday('now') - 2440587.5) * 86400000 + 0.5 AS INTEGER)
  END + ?7
WHERE lease_expires_at = ?8 AND idempotency_key = ?9 AND owner = ?10 AND http_status IS NULL;
-- ?1='createTable sales' ?2=1 ?3=30000 ?4='audit-info' ?5='own-token' ?6=1717986918400 ?7=1800000 ?8=1718000030000
-- ?9='01900000-0000-7000-8000-000000000000' ?10='lost-token'


-- name: restoreRow
-- When a retry in transactional mode is rolled back after takeOverRow.

UPDATE iceberg_idempotency_key_meta
SET owner = ?1, lease_expires_at = CAST((julianday('now') - 2440587.5) * 86400000 + 0.5 AS INTEGER), audit_info = ?2
WHERE idempotency_key = ?3 AND owner = ?4 AND http_status IS NULL;
-- ?1='lost-token' ?2='audit-info' ?3='01900000-0000-7000-8000-000000000000' ?4='own-token'


-- name: deleteLostRow
-- When a retry in transactional mode finds the reservation of a lost transaction.

SELECT owner FROM iceberg_idempotency_key_meta WHERE idempotency_key = ?1;
-- ?1='01900000-0000-7000-8000-000000000000'

-- (Here the store sends the SQL for the record from section "find".)

DELETE FROM iceberg_idempotency_key_meta
WHERE idempotency_key = ?1 AND owner = ?2 AND http_status IS NULL AND attempt = 0;
-- ?1='01900000-0000-7000-8000-000000000000' ?2='lost-token'

SELECT owner FROM iceberg_idempotency_key_meta WHERE idempotency_key = ?1;
-- ?1='01900000-0000-7000-8000-000000000000'

PRAGMA journal_mode;

PRAGMA synchronous;

PRAGMA synchronous = 1;

BEGIN;

-- (Here the store sends the SQL for the record from section "begin".)

COMMIT;

PRAGMA synchronous = 2;
