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
			-- Retention starts at the key's timestamp if the database clock is behind it. Otherwise,
			-- correcting the clock would expire the record. A timestamp more than a day ahead is
			-- wrong, and is ignored.
			CASE
				WHEN ?key_time > ?now AND ?key_time < ?now + 86400000 THEN ?key_time
				ELSE ?now
			END + ?retain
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
			-- Restart the retention, allowing for a slow clock as in reserve.
			expires_at = CASE
				WHEN ?key_time > ?now AND ?key_time < ?now + 86400000 THEN ?key_time
				ELSE ?now
			END + ?retain
		WHERE r.idempotency_key = ?key AND r.owner = ?owner AND r.http_status IS NULL`),

	commit: compact(`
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
				WHEN (
					CASE
						WHEN ?key_time > ?now AND ?key_time < ?now + 86400000 THEN ?key_time
						ELSE ?now
					END + ?retain
				) - r.expires_at
					BETWEEN 0 AND CASE WHEN ?retain < 1000000 THEN ?retain / 1000 ELSE 1000 END
				THEN r.expires_at
				ELSE CASE
					WHEN ?key_time > ?now AND ?key_time < ?now + 86400000 THEN ?key_time
					ELSE ?now
				END + ?retain
			END
		WHERE r.idempotency_key = ?key AND r.owner = ?owner AND r.http_status IS NULL
			-- probeCommit changes the marker to fence off a commit that arrives late.
			AND r.audit_info = ?marker`),

	// The same as commit, but runs in its own transaction.
	reject: compact(`
		UPDATE ?table AS r SET
			attempt = r.attempt + 1,
			audit_info = ?audit,
			http_status = ?status,
			response_headers = ?header,
			response_encoding = ?encoding,
			response_summary = ?payload,
			lease_expires_at = NULL,
			finalized_at = ?now,
			expires_at = CASE
				WHEN (
					CASE
						WHEN ?key_time > ?now AND ?key_time < ?now + 86400000 THEN ?key_time
						ELSE ?now
					END + ?retain
				) - r.expires_at
					BETWEEN 0 AND CASE WHEN ?retain < 1000000 THEN ?retain / 1000 ELSE 1000 END
				THEN r.expires_at
				ELSE CASE
					WHEN ?key_time > ?now AND ?key_time < ?now + 86400000 THEN ?key_time
					ELSE ?now
				END + ?retain
			END
		WHERE r.idempotency_key = ?key AND r.owner = ?owner AND r.http_status IS NULL
			AND r.audit_info = ?marker`),

	renewRow: compact(`
		UPDATE ?table SET
			-- Extend the retention by as much as the lease, and never shorten it.
			expires_at = expires_at + CASE
				WHEN ?now + ?lease > lease_expires_at THEN ?now + ?lease - lease_expires_at
				ELSE 0
			END,
			lease_expires_at = ?now + ?lease
		WHERE ?by_key AND owner = ?owner AND http_status IS NULL
		?durably`),

	releaseRow: compact(`
		DELETE FROM ?table
		WHERE ?by_key AND owner = ?owner AND http_status IS NULL
		?durably`),

	releaseAfterRollback: compact(`
		DELETE FROM ?table
		WHERE ?by_key AND owner = ?owner AND http_status IS NULL
		?quickly`),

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
