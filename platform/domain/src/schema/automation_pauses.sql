ALTER TABLE automations ADD COLUMN is_restored BIGINT NOT NULL DEFAULT 0;
ALTER TABLE automations ADD COLUMN is_unattributed BIGINT NOT NULL DEFAULT 0;
UPDATE automations SET responsible_id = creator_id WHERE responsible_id IS NULL AND creator_id IS NOT NULL;
UPDATE automations SET is_unattributed = 1 WHERE responsible_id IS NULL;
CREATE INDEX automations_restored ON automations (is_restored, created, id);
CREATE TABLE restores (created BIGINT NOT NULL PRIMARY KEY)
