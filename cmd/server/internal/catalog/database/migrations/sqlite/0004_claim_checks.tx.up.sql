ALTER TABLE iceberg_claims ADD COLUMN check_result TEXT NOT NULL DEFAULT '';
