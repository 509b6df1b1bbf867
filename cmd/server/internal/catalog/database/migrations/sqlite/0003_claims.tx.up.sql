CREATE TABLE IF NOT EXISTS iceberg_claims (
	id TEXT NOT NULL PRIMARY KEY,
	owner_id TEXT NOT NULL,
	kind TEXT NOT NULL,
	state TEXT NOT NULL,
	purpose TEXT NOT NULL,
	path_key BLOB NOT NULL,
	path BLOB NOT NULL,
	location BLOB NOT NULL,
	namespace BLOB NOT NULL,
	name BLOB NOT NULL,
	uuid BLOB NOT NULL,
	principal BLOB NOT NULL,
	version INTEGER NOT NULL,
	review_at INTEGER NOT NULL
) STRICT;
--bun:split
CREATE INDEX IF NOT EXISTS iceberg_claims_path_key ON iceberg_claims (path_key);
--bun:split
CREATE INDEX IF NOT EXISTS iceberg_claims_owner_id ON iceberg_claims (owner_id);
--bun:split
CREATE INDEX IF NOT EXISTS iceberg_claims_review_at ON iceberg_claims (review_at);
--bun:split
CREATE TABLE IF NOT EXISTS iceberg_claim_lock (
	id INTEGER NOT NULL PRIMARY KEY,
	changes INTEGER NOT NULL
) STRICT;
--bun:split
INSERT OR IGNORE INTO iceberg_claim_lock (id, changes) VALUES (1, 0);
