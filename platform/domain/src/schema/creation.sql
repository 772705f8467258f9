ALTER TABLE repositories ADD COLUMN is_initializing BIGINT NOT NULL DEFAULT 0;
ALTER TABLE organizations ADD COLUMN creator_id BIGINT;
CREATE INDEX organizations_creator ON organizations (creator_id, id)
