CREATE TABLE IF NOT EXISTS iceberg_folders (
	entry_id VARCHAR(36) NOT NULL PRIMARY KEY,
	location TEXT NOT NULL,
	metadata_folder TEXT NOT NULL
);
--bun:split
CREATE INDEX IF NOT EXISTS iceberg_folders_location ON iceberg_folders USING hash (location);
--bun:split
CREATE INDEX IF NOT EXISTS iceberg_folders_metadata_folder ON iceberg_folders USING hash (metadata_folder);
