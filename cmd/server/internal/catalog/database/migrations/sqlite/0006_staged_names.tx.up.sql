CREATE TABLE IF NOT EXISTS iceberg_staged_names (
	id TEXT NOT NULL PRIMARY KEY,
	name_hash TEXT NOT NULL,
	expires_at INTEGER NOT NULL
) STRICT;
--bun:split
CREATE INDEX IF NOT EXISTS iceberg_staged_names_name_hash ON iceberg_staged_names (name_hash);
--bun:split
CREATE INDEX IF NOT EXISTS iceberg_staged_names_expires_at ON iceberg_staged_names (expires_at);
