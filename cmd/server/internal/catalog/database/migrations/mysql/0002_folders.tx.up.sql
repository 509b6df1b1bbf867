CREATE TABLE IF NOT EXISTS iceberg_folders (
	entry_id VARCHAR(36) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
	location MEDIUMTEXT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
	metadata_folder MEDIUMTEXT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
	PRIMARY KEY (entry_id),
	KEY iceberg_folders_location (location(255)),
	KEY iceberg_folders_metadata_folder (metadata_folder(255))
) ENGINE = InnoDB ROW_FORMAT = DYNAMIC;
