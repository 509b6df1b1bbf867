CREATE TABLE IF NOT EXISTS iceberg_staged_names (
	id VARCHAR(36) NOT NULL PRIMARY KEY,
	name_hash VARCHAR(64) NOT NULL,
	expires_at BIGINT NOT NULL
);
--bun:split
CREATE INDEX IF NOT EXISTS iceberg_staged_names_name_hash ON iceberg_staged_names (name_hash);
--bun:split
CREATE INDEX IF NOT EXISTS iceberg_staged_names_expires_at ON iceberg_staged_names (expires_at);
