-- While ALTER TABLE waits for a long reader such as a backup, all queries of the running nodes wait behind it. So it gives up soon.
SET @onceberg_lock_wait = @@lock_wait_timeout, lock_wait_timeout = 1;
--bun:split
-- MySQL commits ALTER TABLE at once and has no ADD COLUMN IF NOT EXISTS. This form can run again after a crash.
SET @onceberg_migration = IF(EXISTS (
	SELECT 1 FROM information_schema.columns WHERE table_schema = DATABASE() AND table_name = 'iceberg_claims' AND column_name = 'check_result'
), 'DO 0', 'ALTER TABLE iceberg_claims ADD COLUMN check_result VARCHAR(16) CHARACTER SET ascii COLLATE ascii_bin NOT NULL DEFAULT ''''');
--bun:split
PREPARE onceberg_migration FROM @onceberg_migration;
--bun:split
EXECUTE onceberg_migration;
--bun:split
DEALLOCATE PREPARE onceberg_migration;
--bun:split
SET lock_wait_timeout = @onceberg_lock_wait;
