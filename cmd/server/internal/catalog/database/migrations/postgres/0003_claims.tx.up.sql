CREATE TABLE IF NOT EXISTS iceberg_claims (
	id VARCHAR(36) NOT NULL PRIMARY KEY,
	owner_id VARCHAR(36) NOT NULL,
	kind VARCHAR(16) NOT NULL,
	state VARCHAR(16) NOT NULL,
	purpose VARCHAR(16) NOT NULL,
	path_key BYTEA NOT NULL,
	path BYTEA NOT NULL,
	location BYTEA NOT NULL,
	namespace BYTEA NOT NULL,
	name BYTEA NOT NULL,
	uuid BYTEA NOT NULL,
	principal BYTEA NOT NULL,
	version BIGINT NOT NULL,
	review_at BIGINT NOT NULL
);
--bun:split
CREATE INDEX IF NOT EXISTS iceberg_claims_path_key ON iceberg_claims (path_key);
--bun:split
CREATE INDEX IF NOT EXISTS iceberg_claims_owner_id ON iceberg_claims (owner_id);
--bun:split
CREATE INDEX IF NOT EXISTS iceberg_claims_review_at ON iceberg_claims (review_at);
--bun:split
CREATE TABLE IF NOT EXISTS iceberg_claim_lock (
	id BIGINT NOT NULL PRIMARY KEY,
	changes BIGINT NOT NULL
);
--bun:split
INSERT INTO iceberg_claim_lock (id, changes) VALUES (1, 0) ON CONFLICT DO NOTHING;
