-- While ALTER TABLE waits for a long reader such as a backup, all queries of the running nodes wait behind it. So it gives up soon.
SET LOCAL lock_timeout = '1s';
--bun:split
ALTER TABLE iceberg_claims ADD COLUMN check_result VARCHAR(16) NOT NULL DEFAULT '';
