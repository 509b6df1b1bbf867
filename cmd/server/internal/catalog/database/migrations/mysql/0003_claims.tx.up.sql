CREATE TABLE IF NOT EXISTS iceberg_claims (
	id VARCHAR(36) CHARACTER SET ascii COLLATE ascii_bin NOT NULL PRIMARY KEY,
	owner_id VARCHAR(36) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
	kind VARCHAR(16) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
	state VARCHAR(16) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
	purpose VARCHAR(16) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
	path_key VARBINARY(1024) NOT NULL,
	path MEDIUMBLOB NOT NULL,
	location MEDIUMBLOB NOT NULL,
	namespace MEDIUMBLOB NOT NULL,
	name MEDIUMBLOB NOT NULL,
	uuid MEDIUMBLOB NOT NULL,
	principal MEDIUMBLOB NOT NULL,
	version BIGINT NOT NULL,
	review_at BIGINT NOT NULL,
	KEY iceberg_claims_path_key (path_key),
	KEY iceberg_claims_owner_id (owner_id),
	KEY iceberg_claims_review_at (review_at)
) ENGINE = InnoDB ROW_FORMAT = DYNAMIC;
--bun:split
CREATE TABLE IF NOT EXISTS iceberg_claim_lock (
	id BIGINT NOT NULL PRIMARY KEY,
	changes BIGINT NOT NULL
) ENGINE = InnoDB;
--bun:split
INSERT IGNORE INTO iceberg_claim_lock (id, changes) VALUES (1, 0);
