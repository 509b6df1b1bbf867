package bunstore

// postgresStatements are the statements for PostgreSQL, where ?durably and ?quickly are RETURNING
// clauses that set synchronous_commit for the statement's own transaction.
var postgresStatements = &statements{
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
		ON CONFLICT DO NOTHING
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
		)
		ON CONFLICT DO NOTHING
		-- No need to wait for the disk: if a crash loses the row, the attempt cannot commit.
		?quickly`),

	finalize: compact(`
		-- This is an update written as an upsert. An UPDATE planned while the table was empty
		-- would scan every row, whereas ON CONFLICT always uses the index.
		INSERT INTO ?table AS r (
			idempotency_key, operation_binding, principal_hash, request_hash, owner,
			attempt, audit_info, created_at, expires_at
		) VALUES (
			?key, '', '', '', '',
			-- Each use of the clock is slow to plan, so read it once, as EXCLUDED.created_at.
			0, '', ?now, 0
		)
		ON CONFLICT (idempotency_key) DO UPDATE SET
			http_status = ?status,
			response_headers = ?header,
			response_encoding = ?encoding,
			response_summary = ?payload,
			lease_expires_at = NULL,
			finalized_at = EXCLUDED.created_at,
			expires_at = ?upsert_expiry -- restarts the retention
		WHERE r.owner = ?owner AND r.http_status IS NULL
		-- If the reservation is gone, the upsert has inserted a row with an empty owner.
		-- Dividing by zero in the RETURNING clause undoes that.
		?durably, 1 / length(owner)`),

	// An upsert, like finalize. It must end with its WHERE clause, which sqlpool may extend before
	// appending commitReturning.
	commit: compact(postgresOutcome + `
			-- Always true. If the node freezes before COMMIT, the timeout unlocks the record.
			AND set_config('idle_in_transaction_session_timeout', '6s', true) <> ''`),

	// Makes the same change as commit, but in its own transaction, so it ends like finalize.
	reject: compact(postgresOutcome + `
		?durably, 1 / length(owner)`),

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
			expires_at = ?now + ?retain
		?quickly`),

	find: findSQL(`
		-- The first term is always true. The drivers can only read bytea in hex format.
		set_config('bytea_output', 'hex', true) <> ''
			AND current_setting('synchronous_standby_names') <> '',
		CAST(CAST(xmin AS TEXT) AS BIGINT),
		-- The horizon: every transaction with a lower ID has ended.
		txid_snapshot_xmin(txid_current_snapshot())`),

	barrier: compact(`
		INSERT INTO ?table (
			idempotency_key, operation_binding, principal_hash, request_hash, owner,
			attempt,
			lease_expires_at, audit_info, created_at,
			expires_at
		) SELECT
			?key, ?operation, ?principal, ?request, ?owner,
			CASE WHEN ?checked THEN ?attempt END,
			?now + ?lease, ?audit, ?now,
			?now
		-- Without a synchronous standby, there is nothing to wait for.
		WHERE current_setting('synchronous_standby_names') <> ''
		ON CONFLICT (idempotency_key) DO UPDATE SET
			lease_expires_at = ?now + ?lease,
			audit_info = ?audit,
			expires_at = ?now + ?retain
		?durably`),

	confirm: compact(`
		SELECT ` + raiseSync + `
		FROM ?table
		WHERE ?by_key AND owner = ?owner AND http_status IS NOT NULL
			-- After a failover, the horizon can be lower than the one that find returned.
			AND txid_snapshot_xmin(txid_current_snapshot()) >= ?horizon
		-- The lock is written to the log, but leaves the row unchanged.
		FOR SHARE`),
}

const (
	// commitReturning is the RETURNING list of commit. As in finalize, the division undoes the
	// upsert if the reservation is gone.
	commitReturning = `1 / length(owner), ` + raiseSync
	// raiseSync makes a commit wait for the disk and the standby if it would wait for neither.
	raiseSync = `CASE current_setting('synchronous_commit') WHEN 'off' THEN set_config('synchronous_commit', 'on', true) END`
)

// postgresOutcome is the change that commit and reject both make.
const postgresOutcome = `
	INSERT INTO ?table AS r (
		idempotency_key, operation_binding, principal_hash, request_hash, owner,
		attempt, audit_info, created_at, expires_at
	) VALUES (
		?key, '', '', '', '',
		0, '', ?now, 0
	)
	ON CONFLICT (idempotency_key) DO UPDATE SET
		attempt = r.attempt + 1,
		audit_info = ?audit,
		http_status = ?status,
		response_headers = ?header,
		response_encoding = ?encoding,
		response_summary = ?payload,
		lease_expires_at = NULL,
		finalized_at = EXCLUDED.created_at,
		-- Restart the retention as in finalize, unless the old expiry falls short by at most
		-- 0.1% of the retention, capped at one second. Keeping it saves an index update.
		expires_at = CASE
			WHEN (?upsert_expiry) - r.expires_at
				BETWEEN 0 AND CASE WHEN ?retain < 1000000 THEN ?retain / 1000 ELSE 1000 END
			THEN r.expires_at
			ELSE ?upsert_expiry
		END
	WHERE r.owner = ?owner AND r.http_status IS NULL
		-- probeCommit changes the marker to fence off a commit that arrives late.
		AND r.audit_info = ?marker`
