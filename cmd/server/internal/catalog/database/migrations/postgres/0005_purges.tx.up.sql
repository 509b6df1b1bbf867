CREATE TABLE IF NOT EXISTS iceberg_purges (
	id VARCHAR(36) NOT NULL PRIMARY KEY,
	table_uuid VARCHAR(36) NOT NULL,
	folder TEXT NOT NULL,
	begun_at BIGINT NOT NULL,
	failed_attempt INT NOT NULL
);
--bun:split
CREATE INDEX IF NOT EXISTS iceberg_purges_table_uuid ON iceberg_purges (table_uuid);
--bun:split
CREATE INDEX IF NOT EXISTS iceberg_purges_folder ON iceberg_purges USING hash (folder);
