package bunstore

// mysqlStatements are the statements for MySQL and MariaDB, where ?durably and ?quickly are empty
// and ?by_key includes ?checked.
var mysqlStatements = &statements{
	// If the key has a row, reserve and begin fail with a duplicate key error, which Store.change
	// reports as no change.
	reserve: compact(`
		INSERT INTO ?table (
			idempotency_key, operation_binding, principal_hash, request_hash, owner,
			attempt,
			lease_expires_at, audit_info, created_at,
			expires_at
		) VALUES (
			?key, ?operation, ?principal, ?request, ?owner,
			-- VALUES has no WHERE clause, so the session check is part of a value.
			CASE WHEN ?checked THEN ?attempt END,
			?now + ?lease, ?audit, ?now,
			?expiry
		)
		?durably`),

	begin: compact(`
		INSERT INTO ?table (
			idempotency_key, operation_binding, principal_hash, request_hash, owner,
			attempt,
			lease_expires_at, audit_info, created_at,
			expires_at
		) VALUES (
			?key, ?operation, ?principal, ?request, ?owner,
			CASE WHEN ?checked THEN ?attempt END,
			?now + ?lease, ?audit, ?now,
			?now + ?retain
		)`),

	finalize: compact(`
		UPDATE ?table AS r SET
			http_status = ?status,
			response_headers = ?header,
			response_encoding = ?encoding,
			response_summary = ?payload,
			lease_expires_at = NULL,
			finalized_at = ?now,
			expires_at = ?expiry -- restarts the retention
		WHERE r.idempotency_key = ?key AND r.owner = ?owner AND r.http_status IS NULL
			AND ?checked
		?durably`),

	commit: compact(mysqlOutcome + `
			-- The sum overflows if the handler has stopped the session's clock, so that repair can
			-- reset it. The rest of ?checked only matters outside a transaction.
			AND 0 < 18446744073709551615 + ?stopped_clock`),

	// Makes the same change as commit, but in its own transaction, so it ends like finalize.
	reject: compact(mysqlOutcome + `
			AND ?checked
		?durably`),

	heartbeat: mysqlHeartbeat,
	barrier:   mysqlHeartbeat,

	find: findSQL(`?clean_read, 0, 0`),

	confirm: compact(`
		UPDATE ?table SET
			-- Any write will do, and attempt has no meaning in a final record.
			attempt = attempt % 1000000 + 1
		WHERE ?by_key AND owner = ?owner AND http_status IS NOT NULL`),

	neighbours: compact(`
		(
			SELECT idempotency_key, owner, finalized_at FROM ?table
			WHERE idempotency_key < ?key AND ?clean_read
			ORDER BY idempotency_key DESC LIMIT ?limit
		) UNION ALL (
			SELECT idempotency_key, owner, finalized_at FROM ?table
			WHERE idempotency_key >= ?key AND ?clean_read
			ORDER BY idempotency_key LIMIT ?limit
		) LIMIT 1000`),
}

// mysqlHeartbeat doubles as the barrier, because every write on MySQL waits for the standby.
var mysqlHeartbeat = compact(`
	INSERT INTO ?table (
		idempotency_key, operation_binding, principal_hash, request_hash, owner,
		attempt,
		lease_expires_at, audit_info, created_at,
		expires_at
	) VALUES (
		?key, ?operation, ?principal, ?request, ?owner,
		CASE WHEN ?checked THEN ?attempt END,
		?now + ?lease, ?audit, ?now,
		?now + ?retain
	)
	ON DUPLICATE KEY UPDATE
		lease_expires_at = ?now + ?lease,
		audit_info = ?audit,
		expires_at = ?now + ?retain`)

// mysqlOutcome is the change that commit and reject both make.
const mysqlOutcome = `
	UPDATE ?table AS r SET
		attempt = r.attempt + 1,
		audit_info = ?audit,
		http_status = ?status,
		response_headers = ?header,
		response_encoding = ?encoding,
		response_summary = ?payload,
		lease_expires_at = NULL,
		finalized_at = ?now,
		expires_at = ?expiry -- restarts the retention
	WHERE r.idempotency_key = ?key AND r.owner = ?owner AND r.http_status IS NULL
		-- probeCommit changes the marker to fence off a commit that arrives late.
		AND r.audit_info = ?marker`
