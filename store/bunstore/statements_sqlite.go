package bunstore

// sqliteStatements are the statements for SQLite, where ?durably and ?quickly are empty.
var sqliteStatements = &statements{
	reserve: compact(`
		INSERT INTO ?table (
			idempotency_key, operation_binding, principal_hash, request_hash, owner,
			attempt,
			lease_expires_at, audit_info, created_at,
			expires_at
		) VALUES (
			?key, ?operation, ?principal, ?request, ?owner,
			-- ?checked is always TRUE here; only MySQL checks its session.
			CASE WHEN ?checked THEN ?attempt END,
			?now + ?lease, ?audit, ?now,
			?expiry
		)
		ON CONFLICT DO NOTHING`),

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
		)
		ON CONFLICT DO NOTHING`),

	finalize: compact(`
		UPDATE ?table AS r SET
			http_status = ?status,
			response_headers = ?header,
			response_encoding = ?encoding,
			response_summary = ?payload,
			lease_expires_at = NULL,
			finalized_at = ?now,
			expires_at = ?expiry -- restarts the retention
		WHERE r.idempotency_key = ?key AND r.owner = ?owner AND r.http_status IS NULL`),

	commit: sqliteCommit,
	reject: sqliteCommit, // in its own transaction

	heartbeat: compact(`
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
		ON CONFLICT (idempotency_key) DO UPDATE SET
			lease_expires_at = ?now + ?lease,
			audit_info = ?audit,
			expires_at = ?now + ?retain`),

	find: findSQL(`FALSE, 0, 0`),
}

var sqliteCommit = compact(`
	UPDATE ?table AS r SET
		attempt = r.attempt + 1,
		audit_info = ?audit,
		http_status = ?status,
		response_headers = ?header,
		response_encoding = ?encoding,
		response_summary = ?payload,
		lease_expires_at = NULL,
		finalized_at = ?now,
		-- Restart the retention as in finalize, unless the old expiry falls short by at most
		-- 0.1% of the retention, capped at one second.
		expires_at = CASE
			WHEN (?expiry) - r.expires_at
				BETWEEN 0 AND CASE WHEN ?retain < 1000000 THEN ?retain / 1000 ELSE 1000 END
			THEN r.expires_at
			ELSE ?expiry
		END
	WHERE r.idempotency_key = ?key AND r.owner = ?owner AND r.http_status IS NULL
		-- probeCommit changes the marker to fence off a commit that arrives late.
		AND r.audit_info = ?marker`)
