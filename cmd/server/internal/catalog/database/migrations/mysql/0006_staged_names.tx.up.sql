CREATE TABLE IF NOT EXISTS iceberg_staged_names (
	id VARCHAR(36) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
	name_hash VARCHAR(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
	expires_at BIGINT NOT NULL,
	PRIMARY KEY (id),
	KEY iceberg_staged_names_name_hash (name_hash),
	KEY iceberg_staged_names_expires_at (expires_at)
) ENGINE = InnoDB ROW_FORMAT = DYNAMIC;
