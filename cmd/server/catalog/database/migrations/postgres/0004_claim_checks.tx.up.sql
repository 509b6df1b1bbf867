ALTER TABLE iceberg_claims ADD COLUMN check_result VARCHAR(16) NOT NULL DEFAULT '';
