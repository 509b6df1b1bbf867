CREATE TABLE IF NOT EXISTS iceberg_folders (
	entry_id TEXT NOT NULL PRIMARY KEY,
	location TEXT NOT NULL,
	metadata_folder TEXT NOT NULL
) STRICT;
--bun:split
CREATE INDEX IF NOT EXISTS iceberg_folders_location ON iceberg_folders (location);
--bun:split
CREATE INDEX IF NOT EXISTS iceberg_folders_metadata_folder ON iceberg_folders (metadata_folder);
