ALTER TABLE teams ADD COLUMN default_rights BIGINT;
ALTER TABLE teams ADD COLUMN floor_rights BIGINT
