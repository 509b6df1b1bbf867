CREATE TABLE IF NOT EXISTS iceberg_purges (
	id VARCHAR(36) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
	table_uuid VARCHAR(36) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
	folder MEDIUMTEXT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
	begun_at BIGINT NOT NULL,
	failed_attempt INT NOT NULL,
	PRIMARY KEY (id),
	KEY iceberg_purges_table_uuid (table_uuid),
	KEY iceberg_purges_folder (folder(255))
) ENGINE = InnoDB ROW_FORMAT = DYNAMIC;
