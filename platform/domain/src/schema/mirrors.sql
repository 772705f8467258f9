ALTER TABLE repositories ADD COLUMN original_url TEXT NOT NULL DEFAULT '';
ALTER TABLE repositories ADD COLUMN mirror_interval BIGINT;
ALTER TABLE repositories ADD COLUMN mirror_prunes BIGINT NOT NULL DEFAULT 1;
ALTER TABLE repositories ADD COLUMN mirror_updated BIGINT;
ALTER TABLE removed_repositories ADD COLUMN original_url TEXT NOT NULL DEFAULT '';
ALTER TABLE removed_repositories ADD COLUMN mirror_interval BIGINT;
ALTER TABLE removed_repositories ADD COLUMN mirror_prunes BIGINT NOT NULL DEFAULT 1;
ALTER TABLE removed_repositories ADD COLUMN mirror_updated BIGINT
