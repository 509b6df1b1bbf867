CREATE TABLE IF NOT EXISTS iceberg_purges (
	id TEXT NOT NULL PRIMARY KEY,
	table_uuid TEXT NOT NULL,
	folder TEXT NOT NULL,
	begun_at INTEGER NOT NULL,
	failed_attempt INTEGER NOT NULL
) STRICT;
--bun:split
CREATE INDEX IF NOT EXISTS iceberg_purges_table_uuid ON iceberg_purges (table_uuid);
--bun:split
CREATE INDEX IF NOT EXISTS iceberg_purges_folder ON iceberg_purges (folder);
